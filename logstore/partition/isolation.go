package partition

import (
	"context"
	"errors"
	"math"
	"sort"

	"klogfs/batch"
	"klogfs/logstore/internal/inbucket"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// ReadsCommitted reports whether readers get only committed records.
func (p *Log) ReadsCommitted() bool { return p.Shared.Isolation == txn.ReadCommitted }

// StableOffset returns the last stable offset. For our own log, it reads nothing. For a broker's,
// it reads the newest snapshot of the producers and the batches after it.
func (p *Log) StableOffset() (int64, error) {
	if inbucket.Of(p.Env) != nil && !p.Env.Own { // a log that couldn't be opened must not look empty
		if err := p.CheckOpen(); err != nil {
			return 0, err
		}
	}
	return p.Txns.StableOffset()
}

// LastStableOffset is like StableOffset, but for readers of committed records: when it returns,
// Txns.Hides knows all batches below the offset.
func (p *Log) LastStableOffset() (int64, error) {
	return Retry(p, func() (int64, error) {
		stable, err := p.StableOffset()
		if err != nil {
			return 0, err
		}
		return stable, p.Txns.Refresh()
	})
}

// ReadableEnd returns the end of the records that can be read: the last stable offset if readers get
// only committed records, else the end of the log.
func (p *Log) ReadableEnd() (int64, error) {
	if err := p.CheckOpen(); err != nil {
		return 0, err
	}
	if !p.ReadsCommitted() {
		return p.EndOffset(), nil
	}
	return p.LastStableOffset()
}

// AwaitTransactions reads what readers of committed records must know of a broker's log. The other methods
// then have little to read. Unlike these, it can be canceled.
func (p *Log) AwaitTransactions(ctx context.Context) error {
	if !p.ReadsCommitted() || !p.Txns.IsBehind(0) {
		return nil
	}
	done := p.reading.DoChan("", func() (any, error) { return p.LastStableOffset() })
	select {
	case read := <-done:
		return read.Err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Lag returns the number of offsets from an offset up to the readable end.
func (p *Log) Lag(offset int64) (int64, error) {
	if err := errors.Join(p.AwaitReady(context.Background()), p.Refresh()); err != nil {
		return 0, err
	}
	end, err := p.ReadableEnd()
	return max(0, end-offset), err
}

// Hidden reports whether a batch below the readable end has no records for readers, because it is a
// control batch or part of an aborted transaction. If damage hides how the transaction ended,
// Hidden returns true and an error.
func (p *Log) Hidden(h *batch.Header) (bool, error) {
	if !p.ReadsCommitted() || h.Attributes.Control() {
		return h.Attributes.Control(), nil
	}
	return p.Txns.Hides(h)
}

// HiddenIn is like Hidden, for a batch from a segment. It returns true and ErrDeleted if the reader must begin again.
func (p *Log) HiddenIn(s *segment.Segment, h *batch.Header) (bool, error) {
	if !p.ReadsCommitted() || h.Attributes.Control() {
		return h.Attributes.Control(), nil
	}
	return p.abortedIn(s, h)
}

// abortedIn is like Txns.Hides. The log forgets the transactions of segments that have left it, but a reader may still have
// their batches. For those, abortedIn returns true and ErrDeleted.
func (p *Log) abortedIn(s *segment.Segment, h *batch.Header) (bool, error) {
	hidden, err := p.Txns.Hides(h)
	if hidden || !h.Attributes.Transactional() {
		return hidden, err
	}
	live := p.LiveSegments()
	i := sort.Search(len(live), func(i int) bool { return live[i].Base >= s.Base })
	if i == len(live) || live[i] != s {
		return true, layout.ErrDeleted
	}
	return false, nil
}

// DecidedStart returns the log start offset, or where the first open transaction began if that is
// lower. A reader of committed records can't tell yet which records from there on will have text.
func (p *Log) DecidedStart() (int64, error) {
	start := p.LogStartOffset()
	if !p.ReadsCommitted() {
		return start, nil
	}
	open, err := p.Txns.FirstOpen()
	return min(start, open), err
}

// ReadableSize returns how many bytes of a segment have records whose text is known: all, or for
// readers of committed records those before the first open transaction.
func (p *Log) ReadableSize(s *segment.Segment) (int64, error) {
	if !p.ReadsCommitted() {
		return s.Size(), nil
	}
	if err := p.CheckOpen(); err != nil {
		return 0, err
	}
	end, err := p.Txns.FirstOpen()
	if err == nil {
		err = p.Txns.Refresh()
	}
	if err != nil {
		return 0, err
	}
	return positionOf(s, end)
}

// positionOf returns the position of the first batch of a segment at or after an offset, or the size
// of the segment.
func positionOf(s *segment.Segment, offset int64) (int64, error) {
	size := s.Size()
	switch {
	case offset >= s.Next():
		return size, nil
	case offset <= s.Base:
		return 0, nil
	}
	pos, err := s.SeekOffset(offset)
	if err != nil {
		return 0, err
	}
	w := s.WalkTo(pos, size, math.MaxInt64)
	defer w.Close()
	for w.Next() {
		if w.Err == nil && w.Header.BaseOffset >= offset {
			return w.Pos, nil
		}
	}
	return size, w.IOErr
}
