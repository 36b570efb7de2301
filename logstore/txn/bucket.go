package txn

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"slices"

	"klogfs/index"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// Reading a log in a bucket for its transactions would download all of it. Its summary has the open transactions, and
// the transaction indexes have the aborted ones.

// summaryOf returns the summary of a log that another process writes to a bucket, or nil.
func summaryOf(segs []*segment.Segment) *inbucket.Summary {
	if len(segs) == 0 {
		return nil
	}
	return segs[len(segs)-1].Summary()
}

// hasIndexes reports whether the aborted transactions of a log come from its transaction indexes.
func hasIndexes(segs []*segment.Segment) bool {
	return summaryOf(segs) != nil || len(segs) > 0 && segs[0].Env.Own && segs[0].Env.Bucket != nil
}

// followSummary is like follow, but reads nothing. The caller must hold reading.
func (t *Transactions) followSummary(segs []*segment.Segment, summary *inbucket.Summary) {
	st := t.following.Load()
	if !slices.Contains(segs, st.seg.Load()) {
		st = newState(nil, summary.Active.Next)
		st.indexed.Store(summary.Active.Next)
	} else if st.next == summary.Active.Next {
		st.continueAt(segs[len(segs)-1], summary.Active.Size) // the log may have been rolled
		return
	}
	open := make(map[int64]int64, len(summary.Open))
	for _, txn := range summary.Open {
		open[txn.ProducerID] = txn.FirstOffset
	}
	st.next = summary.Active.Next
	st.summarized.Store(st.next) // before Open, so that Hides never misses a transaction
	st.mu.Lock()
	st.setOpen(open)
	st.mu.Unlock()
	st.continueAt(segs[len(segs)-1], summary.Active.Size)
	st.followed.Store(st.next)
	t.following.Store(st)
	t.state.Store(st)
}

// lacksAborted reports whether transactions may have been aborted since readIndexes was called.
func (st *State) lacksAborted() bool { return st.indexed.Load() < st.summarized.Load() }

// readAborted calls readIndexes. If an index is lost, it reads the markers instead, as on a disk.
func (st *State) readAborted(log Log, segs []*segment.Segment) error {
	if st.scanned == nil {
		err := st.readIndexes(segs)
		if inbucket.Lost(segs[0].Env.Disk, err) == 0 {
			return err
		}
	} else if !st.lacksAborted() && st.since.Load() <= segs[0].Base {
		return nil
	}
	if st.scanned == nil || !slices.Contains(segs, st.scanned.seg.Load()) {
		st.scanned = newState(nil, segs[0].Base)
	}
	for _, s := range segs[max(slices.Index(segs, st.scanned.seg.Load()), 0):] {
		if err := st.scanned.read(log, s, math.MaxInt64, st.scanned.add); err != nil {
			return err
		}
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	st.ended = maps.Clone(st.scanned.ended)
	st.byOffset = endedIndex{}
	st.byOffset.addAll(st.ended)
	st.since.Store(segs[0].Base)
	st.indexed.Store(st.summarized.Load())
	return nil
}

// readIndexes is like readEarlier. It also adds the transactions that followSummary has passed.
func (st *State) readIndexes(segs []*segment.Segment) error {
	if first, since := segs[0].Base, st.since.Load(); first < since {
		earlier, err := abortedIn(segs, first, since)
		if err != nil {
			return err
		}
		st.mu.Lock()
		st.addEarlier(earlier)
		st.since.Store(first)
		st.mu.Unlock()
	}
	if !st.lacksAborted() {
		return nil
	}
	to := st.summarized.Load()
	later, err := abortedIn(segs, max(st.indexed.Load(), st.since.Load()), to)
	if err != nil {
		return err
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	st.addLater(later)
	st.indexed.Store(to)
	return nil
}

// abortedIn returns the transactions that were aborted at the offsets from from up to to, by producer.
func abortedIn(segs []*segment.Segment, from, to int64) (map[int64][]endedTxn, error) {
	found := map[int64][]endedTxn{}
	for _, s := range segs {
		if s.Next() <= from || s.Base >= to {
			continue
		}
		file, err := readIndex(s)
		if err != nil {
			return nil, err
		}
		for entry := range slices.Chunk(file, index.AbortedTxnSize) {
			txn, err := index.ParseAbortedTxn(entry)
			if err != nil {
				return nil, fmt.Errorf("read %s: %w", s.Path(layout.SuffixTxn), err)
			}
			if txn.LastOffset >= from && txn.LastOffset < to {
				found[txn.ProducerID] = append(found[txn.ProducerID], endedTxn{AbortedTxn: txn})
			}
		}
	}
	return found, nil
}

// readIndex returns the transaction index of a segment. It returns layout.ErrDeleted if the file may be that of
// another segment by now.
func readIndex(s *segment.Segment) ([]byte, error) {
	summary := s.Summary()
	file, err := inbucket.ReadRange(s.Env.Disk, s.Path(layout.SuffixTxn), 0, math.MaxInt64)
	if err = layout.IgnoreMissing(err); err != nil {
		return nil, fmt.Errorf("read %s: %w", s.Path(layout.SuffixTxn), err)
	}
	if s.Gone() || summary != nil && int64(len(file)) < summary.Active.TxnBytes {
		return nil, layout.ErrDeleted
	}
	if s.Env.Own {
		return file, nil
	}
	info, err := s.Env.Disk.Stat(s.Path(layout.SuffixLog))
	if errors.Is(err, fs.ErrNotExist) || err == nil && (s.WasReplaced(info) || info.Size < s.Size()) {
		return nil, layout.ErrDeleted
	}
	return file, err
}
