package transactions

import (
	"errors"
	"io/fs"
	"log/slog"
	"sync"
	"time"

	"klogfs/internal/base/system"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/txnstate"
)

// producerIDs gives out IDs. If a producer got that of an earlier one, a log would acknowledge its first batches, and drop
// them as duplicates. So IDs are above those in the file and in the logs. They are also at least the time in microseconds,
// in case the store is an older copy. A restore lets its broker go on above them.
type producerIDs struct {
	disk disk.FS

	mu sync.Mutex
	// The IDs from next up to reserved can be given out without a write.
	next, reserved int64
	// sameBoot is set if the page cache has kept all that open transactions have written.
	sameBoot bool
	// distrusted keeps sameBoot from being set again.
	distrusted bool
}

func (ids *producerIDs) read(dirs []string, log *slog.Logger) {
	ids.sameBoot = true
	for _, dir := range dirs {
		f, err := txnstate.ReadProducers(ids.disk, dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			log.Warn("can't read "+layout.ProducersFile+", so new producer IDs follow the clock and the logs", slog.String("log-dir", dir), slog.Any("cause", err))
		}
		ids.passOver(f.NextProducerID - 1)
		ids.sameBoot = ids.sameBoot && f.Boot != "" && f.Boot == system.BootOf(dir)
	}
}

// passOver makes sure that an ID is never given out.
func (ids *producerIDs) passOver(id int64) {
	if id < txnstate.FarID {
		ids.next = max(ids.next, id+1)
	}
}

func (ids *producerIDs) take(store *logstore.Store) (int64, error) {
	const block = 100_000
	ids.mu.Lock()
	defer ids.mu.Unlock()
	if ids.next >= ids.reserved {
		ids.passOver(time.Now().UnixMicro())
		for _, p := range store.Partitions() {
			ids.passOver(p.HighestProducerID(txnstate.FarID))
		}
		if err := txnstate.WriteProducers(ids.disk, store.LogDirs(), ids.next+block, ids.sameBoot); err != nil {
			return -1, err
		}
		ids.reserved = ids.next + block
	}
	ids.next++
	return ids.next - 1, nil
}

// recordBoot lets the transactions that begin from now on outlive the process, but not the page cache.
func (ids *producerIDs) recordBoot(dirs []string) error {
	ids.mu.Lock()
	defer ids.mu.Unlock()
	if ids.sameBoot || ids.distrusted {
		return nil
	}
	err := txnstate.WriteProducers(ids.disk, dirs, max(ids.next, ids.reserved), true)
	ids.sameBoot = err == nil
	return err
}

// distrustBoot undoes recordBoot for the rest of this process.
func (ids *producerIDs) distrustBoot(dirs []string) error {
	ids.mu.Lock()
	defer ids.mu.Unlock()
	recorded := ids.sameBoot
	if ids.sameBoot, ids.distrusted = false, true; !recorded {
		return nil
	}
	return txnstate.WriteProducers(ids.disk, dirs, max(ids.next, ids.reserved), false)
}
