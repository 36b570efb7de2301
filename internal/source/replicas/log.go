//nolint:revive // package source documents these methods
package replicas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// Log is a source.StoredLog.
type Log struct {
	set *Set
	// best is the replica that is read, as the last refresh has found it.
	best atomic.Pointer[replica]

	// known is the last best one without an error, or nil.
	known atomic.Pointer[replica]
	look  look

	mu       sync.Mutex // held during a refresh
	replicas []*replica
	// checked is the time of the last refresh, and changed that of the last one that found another end.
	checked, changed time.Time

	verified verified
	windows  windows
	// compacted is set once it is known that a cleaner may have removed records.
	compacted atomic.Bool
	// epochEnd is the last result of EpochEnd. A mirror asks with each fetch.
	epochEnd atomic.Pointer[knownEpochEnd]
}

// replica is the state of one copy of a log. Nobody changes it.
type replica struct {
	source.LogState
	log *partition.Log
	// elected is the newest epoch of the checkpoint. Unlike Epoch, a flipped bit in a batch doesn't change it.
	elected int32
	// confirmed is like End, but without a last batch whose base offset may be damaged.
	confirmed int64
	// shortened is TimesShortened of the log, or −1 before the first refresh.
	shortened int64
	err       error
}

// recent is the age up to which the state of a log counts as current.
const recent = 10 * time.Millisecond

// setReplicas sets the copies of the log, of which there is at least one.
func (l *Log) setReplicas(parts []*logstore.Partition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if slices.EqualFunc(parts, l.replicas, func(p *logstore.Partition, r *replica) bool { return p.Log == r.log }) {
		return
	}
	l.replicas, l.checked = make([]*replica, len(parts)), time.Time{}
	for i, p := range parts {
		l.replicas[i] = &replica{log: p.Log, shortened: -1}
	}
	l.best.CompareAndSwap(nil, l.replicas[0])
}

// files returns the replica that is read.
func (l *Log) files() *partition.Log { return l.best.Load().log }

// refresh returns the best replica. Unless it was found within maxAge, it first looks for changes.
func (l *Log) refresh(maxAge time.Duration) (*replica, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	old, now := l.best.Load(), time.Now()
	if now.Sub(l.checked) < maxAge && !old.log.Writable() {
		return old, old.err
	}
	for i, r := range l.replicas {
		l.replicas[i] = r.refreshed()
	}
	best := l.elect()
	if best.err == nil {
		l.known.Store(best)
	} else if old.err == nil && errors.Is(best.err, layout.ErrUnavailable) { // clients get only a code
		l.set.log.Error("partition can't be served until the bucket answers", slog.Any("cause", best.err))
	}
	l.best.Store(best)
	l.checked = now
	if best.End != old.End {
		if old.shortened >= 0 { // the first look doesn't tell when the log grew
			l.changed = now
		}
		l.set.poller.notify()
	}
	return best, best.err
}

// others returns the usable replicas beside one.
func (l *Log) others(r *replica) []*replica {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.replicas), func(other *replica) bool { return other.log == r.log || other.err != nil })
}

// sharedEnd returns the offset up to which another replica has the same records as this one, from an offset on. One
// leader writes all records of an epoch, so two replicas agree as long as both are in the same epoch.
func (r *replica) sharedEnd(other *replica, offset int64) int64 {
	ours, err := r.log.ReadEpochs()
	theirs, otherErr := other.log.ReadEpochs()
	if err != nil || otherErr != nil || offset < other.Start || partition.EpochAt(ours, offset) != partition.EpochAt(theirs, offset) {
		return offset
	}
	end := min(r.End, other.confirmed)
	for _, e := range slices.Concat(ours, theirs) {
		if e.StartOffset > offset {
			end = min(end, e.StartOffset)
		}
	}
	return end
}

// elect returns the best replica. The caller must hold mu.
func (l *Log) elect() *replica {
	if len(l.replicas) == 1 {
		return l.replicas[0]
	}
	all := make([]partition.Candidate, len(l.replicas))
	for i, r := range l.replicas {
		all[i] = partition.Candidate{Log: r.log, Usable: r.err == nil, Start: r.Start, End: r.End, Confirmed: r.confirmed, Elected: r.elected}
	}
	return l.replicas[partition.BestCandidate(all)]
}

// refreshed returns the current state of the replica.
func (r *replica) refreshed() *replica {
	log := r.log
	poll := log.Poll
	if log.Dir.Checkpoints().LogStarts[log.TopicPartition()] > r.Start && r.Start < r.End {
		poll = log.Refresh // deleting records changes only the checkpoint
	}
	now := replica{log: log, err: cmp.Or(poll(), log.CheckUsable())}
	now.shortened = log.TimesShortened()
	now.Start, now.End, now.Epoch, now.elected = log.LogStartOffset(), log.EndOffset(), r.Epoch, r.elected
	now.confirmed = min(log.ConfirmedEnd(), now.End)
	if now.err == nil && (now.End != r.End || now.shortened != r.shortened || r.err != nil) {
		var epoch int32
		epoch, now.err = log.LeaderEpoch() // after the end, so that it covers all batches below
		now.Epoch = max(now.Epoch, epoch)  // clients ignore metadata with a lower one
		now.elected = partition.ElectedEpoch(log, epoch, now.confirmed)
	}
	if now.err != nil {
		now.err = fmt.Errorf("%s: %w: %w", log.Name(), partition.ErrOffline, now.err)
	} else if r.err == nil && now.LogState == r.LogState && now.confirmed == r.confirmed && now.shortened == r.shortened {
		return r
	}
	return &now
}

func (l *Log) State(fresh bool) (source.LogState, error) {
	if !fresh && l.set.patience != nil {
		return l.lastState()
	}
	maxAge := recent
	if fresh {
		maxAge = 0
	}
	r, err := l.refresh(maxAge)
	return r.LogState, err
}

func (l *Log) StableOffset() (int64, error) { return l.best.Load().stableOffset() }

func (r *replica) stableOffset() (int64, error) {
	stable, err := partition.Retry(r.log, r.log.StableOffset)
	return min(stable, r.End), err
}

func (l *Log) OffsetForTime(at int64) (offset, timestamp int64, err error) {
	found, err := l.files().AnyOffsetForTime(at)
	if l.set.skipCorrupt && found.Offset < 0 {
		return 0, 0, layout.ErrNoRecord
	}
	if l.set.skipCorrupt && found.Offset > 0 && batch.IsCorruption(err) {
		err = nil
	}
	return found.Offset, found.Timestamp, err
}

func (l *Log) MaxTimestamp() (int64, error) {
	log := l.files()
	return partition.Retry(log, func() (int64, error) {
		latest := int64(-1)
		for _, s := range log.LiveSegments() {
			t, err := s.MaxTimestamp()
			if err != nil {
				return 0, err
			}
			latest = max(latest, t)
		}
		return latest, nil
	})
}

func (l *Log) EpochAt(offset int64) int32 {
	r := l.best.Load()
	if r.Epoch == 0 || offset >= r.End {
		return r.Epoch
	}
	epochs, _ := r.log.ReadEpochs() // without them, the epoch is unknown
	return min(partition.EpochAt(epochs, offset), r.Epoch)
}

type knownEpochEnd struct {
	of    *replica
	epoch int32
	end   partition.EpochEnd
}

func (l *Log) EpochEnd(epoch int32) (partition.EpochEnd, error) {
	r := l.best.Load()
	if epoch == r.Epoch {
		return partition.EpochEnd{LeaderEpoch: epoch, EndOffset: r.End}, nil
	}
	if known := l.epochEnd.Load(); known != nil && known.of == r && known.epoch == epoch {
		return known.end, nil
	}
	end, err := r.log.FindEpochEnd(epoch)
	if err != nil {
		return partition.UnknownEpochEnd, err
	}
	if end == partition.UnknownEpochEnd && epoch >= 0 && epoch < r.Epoch {
		// The log has nothing of a later epoch. A store writes its epoch with the first record.
		end = partition.EpochEnd{LeaderEpoch: epoch, EndOffset: r.End}
	}
	l.epochEnd.Store(&knownEpochEnd{r, epoch, end})
	return end, nil
}

func (l *Log) Producers(ctx context.Context) ([]index.ProducerEntry, error) {
	r, err := l.refresh(0)
	if err != nil {
		return nil, err
	}
	return r.log.ActiveProducers(ctx)
}

func (l *Log) Usage() source.LogUsage {
	log := l.files()
	return source.LogUsage{LogDir: log.LogDir(), Bytes: log.Bytes(), CorruptBatches: log.CorruptBatches(), Offline: log.Offline() != nil}
}
