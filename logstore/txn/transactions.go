package txn

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"sort"
	"sync/atomic"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/config"
	"klogfs/logstore/locks"
	"klogfs/logstore/segment"
)

// Isolation says which records of transactions can be read
// (org.apache.kafka.common.IsolationLevel).
type Isolation int8

// The isolation levels.
const (
	// ReadCommitted returns no record of a transaction that is aborted or open. While the transaction can
	// still end, it returns none from the last stable offset on.
	ReadCommitted Isolation = iota
	// ReadUncommitted returns all records, whatever became of their transactions.
	ReadUncommitted
)

var isolationNames = [...]string{"read_committed", "read_uncommitted"}

// String returns the name of the level in Kafka's configuration.
func (i Isolation) String() string { return isolationNames[i] }

// ParseIsolation returns the level with a name. It returns ErrInvalidConfig for an unknown name.
func ParseIsolation(name string) (Isolation, error) {
	for i, n := range isolationNames {
		if n == name {
			return Isolation(i), nil
		}
	}
	return 0, config.Invalidf("isolation %q is not one of read_committed, read_uncommitted", name)
}

// Log is a log whose transactions are tracked.
type Log interface {
	// Writable reports whether it is an own log, whose appends update the state.
	Writable() bool
	// LiveSegments leaves out the segments below the log start offset.
	LiveSegments() []*segment.Segment
	LogStartOffset() int64
	EndOffset() int64
	// NewestSnapshot returns the newest snapshot of the producers that a broker made at the start
	// of one of these segments, and the index of that segment. It returns 0 if there is none.
	NewestSnapshot(segs []*segment.Segment) ([]index.ProducerEntry, int)
	// SnapshotAtEnd returns the snapshot that a clean shutdown has left at the end of the last of these segments,
	// with its offset and position. ok is false if that segment has no such snapshot.
	SnapshotAtEnd(segs []*segment.Segment) (_ []index.ProducerEntry, offset, pos int64, ok bool)
	CountCorruption(err error)
}

// Transactions answers what became of the transactions of a log. It is safe for concurrent use.
type Transactions struct {
	Log   Log
	state atomic.Pointer[State]
	// following is the state that follow updates. It replaces state when it has the whole log.
	following atomic.Pointer[State]
	// reading is held while the log is read. Appends don't need it.
	reading locks.Mutex[locks.TransactionsMu]
	// inUse is set once a transaction was seen, and hasIndex once a transaction index was.
	inUse, hasIndex atomic.Bool
	// snapshot is the last result of PlainSnapshot.
	snapshot atomic.Pointer[plainSnapshot]
}

// plainSnapshot is an offset, and the base offset of the segment that was the last one when it was found.
type plainSnapshot struct{ offset, lastBase int64 }

// PlainSnapshot returns the offset of the newest snapshot of a broker's log, unless that shows a sign of transactions. None
// is open below the result.
func (t *Transactions) PlainSnapshot() int64 {
	segs := t.Log.LiveSegments()
	if len(segs) == 0 {
		return 0
	}
	lastBase := segs[len(segs)-1].Base
	if known := t.snapshot.Load(); known != nil && known.lastBase == lastBase {
		return known.offset
	}
	st, _ := t.newestState(segs)
	if st.inUse.Load() {
		t.NoteBatch()
		return 0
	}
	t.snapshot.Store(&plainSnapshot{st.next, lastBase})
	return st.next
}

// NoteBatch is called if the log has a batch of a transaction.
func (t *Transactions) NoteBatch() { t.inUse.Store(true) }

// NoteIndex is called if the log has a transaction index with entries.
func (t *Transactions) NoteIndex() { t.hasIndex.Store(true) }

// InUse reports whether the log shows signs of transactions. It reads nothing. Without a sign, readers needn't look for
// transactions until they meet a batch of one. Looking in a bucket costs nothing, so that always counts.
func (t *Transactions) InUse() bool {
	return t.inUse.Load() || t.hasIndex.Load() || t.state.Load().inUse.Load() || hasIndexes(t.Log.LiveSegments())
}

// HasAborted reports whether the log is known to have an aborted transaction. It reads nothing.
func (t *Transactions) HasAborted() bool {
	st := t.state.Load()
	st.mu.RLock()
	defer st.mu.RUnlock()
	return len(st.ended) > 0 || t.hasIndex.Load()
}

// HasOpen reports whether Open would return a transaction.
func (t *Transactions) HasOpen() bool {
	st := t.state.Load()
	st.mu.RLock()
	defer st.mu.RUnlock()
	return len(st.Open) > 0
}

// Track replaces the state by that of producers, which appends update from now on.
func (t *Transactions) Track(ps *Producers) {
	t.state.Store(ps.State)
	t.following.Store(ps.State)
}

// StableOffset returns the last stable offset: no reader of committed records gets those at or after
// it. Of an own log it reads nothing.
func (t *Transactions) StableOffset() (int64, error) {
	open, err := t.FirstOpen()
	if err != nil {
		return 0, err
	}
	// If the first open transaction began below the log start, the log start is the last stable
	// offset (UnifiedLog.maybeIncrementFirstUnstableOffset).
	return min(max(open, t.Log.LogStartOffset()), t.Log.EndOffset()), nil
}

// IsStableBehind reports whether StableOffset must read more than some bytes of a broker's log first. It
// doesn't wait for another goroutine that reads them.
func (t *Transactions) IsStableBehind(bytes int64) bool {
	if t.Log.Writable() {
		return false
	}
	segs := t.Log.LiveSegments()
	if summaryOf(segs) != nil {
		return false
	}
	unread, begun := t.following.Load().unread(segs)
	if begun || unread <= bytes {
		return unread > bytes
	}
	first := len(segs) // the first segment that could be read
	for ; segs[first-1].Size() <= bytes; first-- {
		bytes -= segs[first-1].Size()
	}
	_, newest := t.Log.NewestSnapshot(segs[first-1:])
	return newest == 0
}

// IsBehind reports whether StableOffset and Refresh must read more than some bytes of the log first. It
// doesn't wait for another goroutine that reads them.
func (t *Transactions) IsBehind(bytes int64) bool {
	segs, st := t.Log.LiveSegments(), t.following.Load()
	if hasIndexes(segs) {
		return false
	}
	unread := int64(0)
	if !t.Log.Writable() {
		var begun bool
		if unread, begun = st.unread(segs); !begun {
			return unread > bytes
		}
	}
	return unread+st.unreadEarlier(segs) > bytes
}

// FirstOpen returns the offset at which the first open transaction began, or the end of the log.
// Every transaction that has records below it has ended.
func (t *Transactions) FirstOpen() (int64, error) {
	// The state may be newer than this end, but not older. Otherwise records of a transaction that
	// has just begun could be below the result.
	end := t.Log.EndOffset()
	if !t.Log.Writable() {
		t.reading.Lock()
		err := t.follow()
		t.reading.Unlock()
		if err != nil {
			return 0, err
		}
	}
	st := t.state.Load()
	if segs := t.Log.LiveSegments(); len(segs) > 0 {
		st.Forget(segs[0].Base)
	}
	st.mu.RLock()
	defer st.mu.RUnlock()
	return st.stable(end), nil
}

// Open returns the first offset of each open transaction by its producer, as of the last call of FirstOpen or later.
func (t *Transactions) Open() map[int64]int64 {
	st := t.state.Load()
	st.mu.RLock()
	defer st.mu.RUnlock()
	return maps.Clone(st.Open)
}

// Refresh reads what is needed to know all transactions that ended, up to the end of the log.
func (t *Transactions) Refresh() error {
	_, err := t.refresh()
	return err
}

// refresh is like Refresh, and returns the state that has these transactions. The caller must retry if
// a segment was deleted or replaced meanwhile.
func (t *Transactions) refresh() (*State, error) {
	t.reading.Lock()
	defer t.reading.Unlock()
	if !t.Log.Writable() {
		if err := t.follow(); err != nil {
			return nil, err
		}
	}
	st := t.state.Load()
	return st, st.readEarlier(t.Log)
}

// follow reads what a broker has appended to its log. If the segment that was read last is gone, it
// starts again at the newest snapshot. The caller must hold reading.
func (t *Transactions) follow() error {
	st, end := t.following.Load(), t.Log.EndOffset() // before the segments, so that they have all below it
	segs := t.Log.LiveSegments()
	if summary := summaryOf(segs); summary != nil {
		t.followSummary(segs, summary)
		return nil
	}
	i := slices.Index(segs, st.seg.Load())
	if i < 0 && len(segs) > 0 {
		st, i = t.newestState(segs)
		t.following.Store(st)
	}
	for ; i >= 0 && i < len(segs); i++ {
		if err := st.read(t.Log, segs[i], math.MaxInt64, st.add); err != nil {
			return err
		}
	}
	st.next = max(st.next, end) // the last batches may be damaged
	st.followed.Store(st.next)
	t.state.Store(st)
	if st.inUse.Load() {
		t.NoteBatch() // a later state may begin after all transactions
	}
	return nil
}

// newestState returns the state from the newest snapshot, and the index of the segment in which it goes on.
func (t *Transactions) newestState(segs []*segment.Segment) (*State, int) {
	if entries, offset, pos, ok := t.Log.SnapshotAtEnd(segs); ok {
		st := newState(entries, offset)
		st.continueAt(segs[len(segs)-1], pos)
		return st, len(segs) - 1
	}
	entries, i := t.Log.NewestSnapshot(segs)
	return newState(entries, segs[i].Base), i
}

// Outcome is what has become of the transaction of a batch.
type Outcome int8

// The outcomes. A batch outside a transaction counts as committed.
const (
	Committed Outcome = iota
	Aborted
	Undecided
)

// Outcome returns what has become of the transaction of a batch. If damage hides its end, Outcome returns Aborted and
// an error.
func (t *Transactions) Outcome(h *batch.Header) (Outcome, error) {
	if !h.Attributes.Transactional() || h.Attributes.Control() {
		return Committed, nil
	}
	return t.OutcomeAt(h.ProducerID, h.BaseOffset)
}

// OutcomeAt is like Outcome, for the transaction that a producer has at an offset.
func (t *Transactions) OutcomeAt(producer, offset int64) (Outcome, error) {
	st := t.state.Load()
	if st.since.Load() > offset || st.lacksAborted() || !t.Log.Writable() && !st.hasFollowed(offset) {
		t.NoteBatch()
		var err error
		if st, err = t.refresh(); err != nil {
			return Aborted, err
		}
	}
	st.mu.RLock()
	defer st.mu.RUnlock()
	if first, isOpen := st.Open[producer]; isOpen && first <= offset {
		return Undecided, nil
	}
	all := st.ended[producer]
	i := endedFrom(all, offset)
	if i == len(all) || all[i].FirstOffset > offset {
		return Committed, nil
	}
	if all[i].doubt != nil {
		return Aborted, fmt.Errorf("offset %d: %w: %w", offset, ErrInDoubt, all[i].doubt)
	}
	return Aborted, nil
}

// Hides reports whether the Outcome of a batch is Aborted.
func (t *Transactions) Hides(h *batch.Header) (bool, error) {
	outcome, err := t.Outcome(h)
	return outcome == Aborted, err
}

// AbortedIn is State.AbortedIn. It is complete up to the end of the log at the last Refresh.
func (t *Transactions) AbortedIn(from, to int64) map[int64]index.AbortedTxn {
	return t.state.Load().AbortedIn(from, to)
}

// AbortedBetween returns the aborted transactions that have records or markers at the offsets from
// from up to to, in the order of their first offsets. If damage hides the end of a transaction
// there, it returns the damage as an error.
func (t *Transactions) AbortedBetween(from, to int64) ([]index.AbortedTxn, error) {
	st, err := t.refresh()
	if err != nil {
		return nil, err
	}
	st.mu.RLock()
	defer st.mu.RUnlock()
	var all []index.AbortedTxn
	for _, e := range st.byOffset.find(func(s span) bool { return s.last >= from && s.first < to }) {
		if e.doubt != nil {
			return nil, e.doubt
		}
		all = append(all, e.AbortedTxn)
	}
	sort.Slice(all, func(i, j int) bool { return all[i].FirstOffset < all[j].FirstOffset })
	return all, nil
}
