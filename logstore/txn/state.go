package txn

import (
	"math"
	"slices"
	"sort"
	"sync/atomic"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/locks"
	"klogfs/logstore/segment"
)

// State says what became of the transactions in a log, up to some offset. Only one goroutine at a
// time may add batches, while others read the state: for an own log, the goroutine that holds the
// lock for appends; for a broker's log, the one that holds Transactions.reading.
type State struct {
	mu locks.RWMutex[locks.TransactionStateMu] // guards the maps
	// Open has the first offsets of the transactions without an end, by producer.
	Open map[int64]int64
	// begun has these transactions by first offset. Behind the first one, it may have some that have ended.
	begun []begunTxn
	// ended has the transactions that were not committed, by producer, in the order of the log.
	// Those that ended below the offset since are missing.
	ended map[int64][]endedTxn
	since atomic.Int64
	// byOffset has the same transactions as ended.
	byOffset endedIndex

	// The position from which read continues, and the offset of the next batch there. pos is stored before
	// seg and loaded after it, so that unread never returns too little.
	seg  atomic.Pointer[segment.Segment]
	pos  atomic.Int64
	next int64
	// followed is the offset up to which the state has a broker's log.
	followed atomic.Int64
	// inUse is set once the state has seen a transaction, or a producer that has had one.
	inUse atomic.Bool

	// If Open comes from a summary, summarized is its end, and ended lacks the transactions from indexed on.
	summarized, indexed atomic.Int64
	// scanned is the state by the markers of a log in a bucket, if a transaction index is lost.
	scanned *State
}

// endedTxn is a transaction that was aborted or, if doubt is set, one whose end is damaged.
type endedTxn struct {
	index.AbortedTxn
	doubt error
}

// newState returns the state from a snapshot at an offset.
func newState(entries []index.ProducerEntry, offset int64) *State {
	st := &State{ended: map[int64][]endedTxn{}, next: offset}
	st.since.Store(offset)
	open := map[int64]int64{}
	for _, e := range entries {
		if first := e.CurrentTxnFirstOffset; first >= 0 {
			open[e.ProducerID] = first
		}
		if e.CurrentTxnFirstOffset >= 0 || e.CoordinatorEpoch >= 0 {
			st.inUse.Store(true)
		}
	}
	st.setOpen(open)
	return st
}

// add updates the state with the next batch of the log. marker is nil for data, and for a control
// batch that ends no transaction. If the batch aborts a transaction, add returns its entry for the
// transaction index.
func (st *State) add(h *batch.Header, marker *Marker) (index.AbortedTxn, bool) {
	switch _, open := st.Open[h.ProducerID]; {
	case open && marker != nil && marker.kind == batch.ControlAbort:
		return st.end(h.ProducerID, h.LastOffset(), nil), true
	case open && marker != nil:
		st.commit(h.ProducerID)
	case !open && h.Attributes.Transactional() && !h.Attributes.Control():
		st.mu.Lock()
		defer st.mu.Unlock()
		st.addOpen(h.ProducerID, h.BaseOffset)
		st.inUse.Store(true)
	}
	return index.AbortedTxn{}, false
}

func (st *State) commit(producer int64) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.removeOpen(producer)
}

// end ends the open transaction of a producer that was aborted or, if doubt is not nil, may have
// been.
func (st *State) end(producer, last int64, doubt error) index.AbortedTxn {
	st.mu.Lock()
	defer st.mu.Unlock()
	txn := index.AbortedTxn{ProducerID: producer, FirstOffset: st.Open[producer], LastOffset: last}
	st.removeOpen(producer)
	txn.LastStableOffset = st.stable(last + 1)
	st.ended[producer] = append(st.ended[producer], endedTxn{txn, doubt})
	st.byOffset.add(endedTxn{txn, doubt})
	return txn
}

// Forget removes the transactions that ended below an offset: the start of the log's first segment.
func (st *State) Forget(first int64) {
	if first <= st.since.Load() {
		return
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	st.since.Store(first)
	for producer, ended := range st.ended {
		if i := endedFrom(ended, first); i == len(ended) {
			delete(st.ended, producer)
		} else if i > 0 {
			st.ended[producer] = slices.Clone(ended[i:])
		}
	}
	st.byOffset = endedIndex{}
	st.byOffset.addAll(st.ended)
}

// endedFrom returns the index of the first transaction whose marker is at or after an offset.
func endedFrom(ended []endedTxn, offset int64) int {
	return sort.Search(len(ended), func(i int) bool { return ended[i].LastOffset >= offset })
}

// AbortedIn returns the transactions that were aborted by a marker at an offset from from up to to,
// by the offset of the marker. They are the entries of a transaction index.
func (st *State) AbortedIn(from, to int64) map[int64]index.AbortedTxn {
	st.mu.RLock()
	defer st.mu.RUnlock()
	found := map[int64]index.AbortedTxn{}
	for _, ended := range st.ended {
		for _, e := range ended[endedFrom(ended, from):] {
			if e.LastOffset < to && e.doubt == nil {
				found[e.LastOffset] = e.AbortedTxn
			}
		}
	}
	return found
}

// readEarlier adds the transactions that ended before the state began, unless it has them. It reads
// the log from its first segment on.
func (st *State) readEarlier(log Log) error {
	segs, since := log.LiveSegments(), st.since.Load()
	if hasIndexes(segs) {
		return st.readAborted(log, segs)
	}
	if len(segs) == 0 || since <= segs[0].Base {
		return nil
	}
	earlier := newState(nil, segs[0].Base)
	for _, s := range segs {
		if s.Base >= since {
			break
		}
		if err := earlier.read(log, s, since, earlier.add); err != nil {
			return err
		}
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	st.addEarlier(earlier.ended)
	st.since.Store(segs[0].Base)
	return nil
}

// read passes the batches of a segment that were not read yet to add, up to the offset to. Damage
// changes the state, too.
func (st *State) read(log Log, s *segment.Segment, to int64, add func(*batch.Header, *Marker) (index.AbortedTxn, bool)) error {
	if s != st.seg.Load() {
		st.continueAt(s, 0)
	}
	pos, end := st.pos.Load(), s.Size()
	if pos >= end {
		return nil
	}
	w := s.WalkTo(pos, end, math.MaxInt64)
	defer w.Close()
	if pos > 0 {
		w.ContinueAt(st.next)
	}
	d := batch.NewDecoding()
	defer d.Release()
	for w.Next() && w.Before < to && (w.Err != nil || w.Header.BaseOffset < to) {
		marker := st.verify(w, d)
		if w.IOErr != nil {
			break
		}
		if w.Err == nil {
			add(&w.Header, marker)
		} else if err := st.damaged(log, w); err != nil {
			return err
		}
		st.next = max(st.next, w.NextOffset)
		st.pos.Store(w.Stop)
	}
	return w.IOErr
}

// continueAt sets the position from which read continues.
func (st *State) continueAt(s *segment.Segment, pos int64) {
	st.pos.Store(pos)
	st.seg.Store(s)
}

// hasFollowed reports whether the state has read a broker's log beyond an offset, and the log wasn't truncated since.
func (st *State) hasFollowed(offset int64) bool {
	last := st.seg.Load()
	return st.followed.Load() > offset && last != nil && !last.Gone()
}

// unread returns how many bytes of a log are after the position from which read continues. If the segment
// there is gone, it returns the size of the log and false.
func (st *State) unread(segs []*segment.Segment) (bytes int64, ok bool) {
	last := st.seg.Load()
	pos := st.pos.Load()
	for _, s := range slices.Backward(segs) {
		bytes += s.Size()
		if s == last {
			return bytes - pos, true
		}
	}
	return bytes, false
}

// unreadEarlier returns how many bytes readEarlier reads.
func (st *State) unreadEarlier(segs []*segment.Segment) (bytes int64) {
	since := st.since.Load()
	for _, s := range segs {
		if s.Base >= since {
			break
		}
		bytes += s.Size()
	}
	return bytes
}

// verify checks the checksum of the present batch if it may begin or end a transaction, and returns
// its marker. A wrong header could keep the last stable offset from rising, or hide records. Errors
// are in w.Err and w.IOErr.
func (st *State) verify(w *segment.Walker, d *batch.Decoding) *Marker {
	h := &w.Header
	_, open := st.Open[h.ProducerID]
	begins := h.Attributes.Transactional() && !open
	if w.Err != nil || h.Magic < batch.Magic || h.Size() > maxMarkerSize && !begins {
		return nil
	}
	if _, w.IOErr = w.Verify(); w.IOErr != nil || w.Err != nil {
		return nil
	}
	return ReadMarker(w, d)
}
