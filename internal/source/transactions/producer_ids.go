package transactions

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// file is the content of layout.ProducersFile.
type file struct {
	// NextProducerID is above all IDs that were given out.
	NextProducerID int64 `json:"nextProducerId"`
	// Boot is the result of bootOf when transactions were last begun.
	Boot string `json:"boot"`
}

func readFile(dir string) (f file, _ error) {
	text, err := layout.ReadFile(disk.OS{}, filepath.Join(dir, layout.ProducersFile))
	if err != nil {
		return f, err
	}
	err = json.Unmarshal(text, &f)
	return f, err
}

// IsCopy reports whether a log directory may be another one than that in which transactions were last begun.
func IsCopy(dir string) bool {
	f, _ := readFile(dir) // then it is unknown
	then, _, _ := strings.Cut(f.Boot, " ")
	now, _, _ := strings.Cut(bootOf(dir), " ")
	return then == "" || then != now
}

// IsUsed reports whether producers have used a store. It may then have transactions to finish.
func IsUsed(store *logstore.Store) bool {
	return slices.ContainsFunc(store.LogDirs(), func(dir string) bool {
		_, err := os.Stat(filepath.Join(dir, layout.ProducersFile))
		return err == nil
	})
}

// NextProducerID returns an ID above all that the store in some log directories has given out.
func NextProducerID(dirs []string, log *slog.Logger) int64 {
	var ids producerIDs
	ids.read(dirs, log)
	return ids.next
}

// producerIDs gives out IDs. If a producer got that of an earlier one, a log would acknowledge its first batches, and drop
// them as duplicates. So IDs are above those in the file and in the logs. They are also at least the time in microseconds,
// in case the store is an older copy. A broker that takes over counts from 0, and never gets there.
type producerIDs struct {
	mu sync.Mutex
	// The IDs from next up to reserved can be given out without a write.
	next, reserved int64
	// sameBoot is set if the page cache has kept all that open transactions have written.
	sameBoot bool
}

// farID is where IDs begin that counting never reaches. Clients can send any ID, and must not be able to use up the rest.
const farID = 1 << 61

func (ids *producerIDs) read(dirs []string, log *slog.Logger) {
	ids.sameBoot = true
	for _, dir := range dirs {
		f, err := readFile(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			log.Warn("can't read "+layout.ProducersFile+", so new producer IDs follow the clock and the logs", slog.String("log-dir", dir), slog.Any("cause", err))
		}
		ids.passOver(f.NextProducerID - 1)
		ids.sameBoot = ids.sameBoot && f.Boot != "" && f.Boot == bootOf(dir)
	}
}

// passOver makes sure that an ID is never given out.
func (ids *producerIDs) passOver(id int64) {
	if id < farID {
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
			ids.passOver(p.Files().HighestProducerID(farID))
		}
		if err := write(store.LogDirs(), ids.next+block, ids.sameBoot); err != nil {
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
	if ids.sameBoot {
		return nil
	}
	err := write(dirs, max(ids.next, ids.reserved), true)
	ids.sameBoot = err == nil
	return err
}

func write(dirs []string, next int64, withBoot bool) error {
	for _, dir := range dirs {
		f := file{NextProducerID: next}
		if withBoot {
			f.Boot = bootOf(dir)
		}
		text, err := json.Marshal(f)
		if err == nil {
			err = layout.ReplaceFile(disk.OS{}, filepath.Join(dir, layout.ProducersFile), append(text, '\n'))
		}
		if err != nil {
			return fmt.Errorf("write %s: %w", layout.ProducersFile, err)
		}
	}
	return nil
}

// bootOf returns a text that changes if a directory may have lost what wasn't synced: when the machine restarts, when its
// disk is attached again, or when it is copied. It begins with the inode number, and is empty if the machine doesn't tell its boot.
func bootOf(dir string) string {
	var st unix.Stat_t
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil || unix.Stat(dir, &st) != nil {
		return ""
	}
	device := fmt.Sprintf("%d:%d", unix.Major(st.Dev), unix.Minor(st.Dev))
	parts := []string{strconv.FormatUint(st.Ino, 10), device, string(bytes.TrimSpace(boot))}
	for _, name := range []string{"/diskseq", "/../diskseq"} { // of a disk, or of the disk around a partition
		if attached, err := os.ReadFile("/sys/dev/block/" + device + name); err == nil {
			parts = append(parts, string(bytes.TrimSpace(attached)))
		}
	}
	return strings.Join(parts, " ")
}
