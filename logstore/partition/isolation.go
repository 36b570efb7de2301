package partition

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sort"

	"klogfs/batch"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// ReadsCommitted reports whether readers get only committed records.
func (p *Log) ReadsCommitted() bool { return p.Shared.Isolation == txn.ReadCommitted }

// StableOffset returns the last stable offset. For our own log, it reads nothing. For a broker's,
// it reads the newest snapshot of the producers and the batches after it.
func (p *Log) StableOffset() (int64, error) {
	if p.Env.Bucket != nil && !p.Env.Own { // a log that couldn't be opened must not look empty
		if err := p.CheckOpen(); err != nil {
			return 0, err
		}
	}
	return p.Txns.StableOffset()
}

// LastStableOffset is like StableOffset, but when it returns, Txns knows the outcome of all batches below the offset.
func (p *Log) LastStableOffset() (int64, error) {
	return Retry(p, func() (int64, error) {
		stable, err := p.StableOffset()
		if err != nil {
			return 0, err
		}
		return stable, p.Txns.Refresh()
	})
}

// ReadableEnd returns the end of the records that can be read. For readers of committed records, that is the last
// stable offset, unless they pass the open transactions: see Passed.
//
// Finding the last stable offset of another process's log means reading its last segment. If that is long, and the log shows
// no sign of transactions, ReadableEnd returns the end of the log. It falls when a reader meets an open transaction.
func (p *Log) ReadableEnd() (int64, error) { return p.EndFor(false) }

// EndFor is like ReadableEnd. A stable reader can't go back, so it passes no open transaction.
func (p *Log) EndFor(stable bool) (int64, error) {
	if err := p.CheckOpen(); err != nil {
		return 0, err
	}
	if !p.ReadsCommitted() {
		return p.EndOffset(), nil
	}
	end, err := Retry(p, func() (int64, error) { return p.decidedEnd(stable) })
	return min(max(end, p.LogStartOffset()), p.EndOffset()), err
}

// StableEnd is like EndFor for a stable reader, but never falls.
func (p *Log) StableEnd() (int64, error) {
	if err := p.CheckOpen(); err != nil || !p.ReadsCommitted() {
		return p.EndOffset(), err
	}
	return Retry(p, p.StableOffset)
}

// decidedEnd is like EndFor for readers of committed records, but may be below the log start offset.
func (p *Log) decidedEnd(stable bool) (int64, error) {
	end := p.EndOffset()
	if p.assumesPlain() {
		return end, nil
	}
	open, err := p.Txns.FirstOpen()
	if err == nil && p.Txns.InUse() {
		err = p.Txns.Refresh()
	}
	if err != nil || stable || !p.MayPass() {
		return open, err
	}
	return p.passOpen(open, end)
}

// assumesPlain reports whether ReadableEnd doesn't look for open transactions.
func (p *Log) assumesPlain() bool {
	const oneRead = 128 << 10
	if p.Env.Own || p.Txns.InUse() || !p.Txns.IsStableBehind(oneRead) {
		return false
	}
	p.Txns.PlainSnapshot() // it may show a sign
	return !p.Txns.InUse()
}

// DecidedSize returns how many bytes of a segment are below the StableEnd.
func (p *Log) DecidedSize(s *segment.Segment) (int64, error) {
	if !p.ReadsCommitted() || p.assumesPlain() && s.Sealed() && s.Next() <= p.Txns.PlainSnapshot() {
		return s.Size(), nil
	}
	end, err := p.Txns.FirstOpen()
	if err != nil {
		return 0, err
	}
	return positionOf(s, end)
}

// IsBehind reports whether readers must read more than some bytes of the log to know which records are committed.
func (p *Log) IsBehind(bytes int64) bool {
	return p.ReadsCommitted() && p.Txns.InUse() && p.Txns.IsBehind(bytes)
}

// AwaitTransactions reads what readers of committed records must know of a log with transactions. The other methods
// then have little to read. Unlike these, it can be canceled.
func (p *Log) AwaitTransactions(ctx context.Context) error {
	if !p.IsBehind(0) {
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

// TimestampAt returns the timestamp of the first batch from an offset on, whatever became of its transaction, or nil if that is unknown.
func (p *Log) TimestampAt(offset int64) *int64 {
	c := Cursor{Log: p, Offset: offset, End: p.EndOffset()}
	defer c.Close()
	if !c.nextBatch() || c.w.Header.MaxTimestamp < 0 {
		return nil
	}
	return new(c.w.Header.MaxTimestamp)
}

// Lag returns the number of offsets from an offset up to the end of the log.
func (p *Log) Lag(offset int64) (int64, error) {
	if err := errors.Join(p.AwaitReady(context.Background()), p.Refresh()); err != nil {
		return 0, err
	}
	return max(0, p.EndOffset()-offset), nil
}

// errUndecided is returned for a batch of an open transaction. The reader must ask for the ReadableEnd again.
var errUndecided = errors.New("the transaction is open")

// Hidden reports whether a batch below the readable end has no records for readers, because it is a control batch or
// part of an aborted transaction. The caller must first ask for Passed. If damage hides how the transaction ended, or the
// reader must begin again, Hidden returns true and an error.
func (p *Log) Hidden(h *batch.Header) (bool, error) {
	if !p.ReadsCommitted() || h.Attributes.Control() {
		return h.Attributes.Control(), nil
	}
	outcome, err := p.Txns.Outcome(h)
	if outcome == txn.Undecided {
		err = fmt.Errorf("offset %d of %s: %w", h.BaseOffset, p.Name(), errUndecided)
	}
	return outcome != txn.Committed, err
}

// HiddenIn is like Hidden, for a batch from a segment.
func (p *Log) HiddenIn(s *segment.Segment, h *batch.Header) (bool, error) {
	hidden, err := p.Hidden(h)
	if hidden || !p.ReadsCommitted() {
		return hidden, err
	}
	return p.isForgotten(s, h)
}

// hides is like HiddenIn, for a reader that keeps no positions.
func (p *Log) hides(s *segment.Segment, h *batch.Header) (bool, error) {
	if p.Passed(h) != nil {
		return true, nil
	}
	return p.HiddenIn(s, h)
}

// abortedIn is like Txns.Hides, for a batch from a segment.
func (p *Log) abortedIn(s *segment.Segment, h *batch.Header) (bool, error) {
	if hidden, err := p.Txns.Hides(h); hidden {
		return true, err
	}
	return p.isForgotten(s, h)
}

// isForgotten returns true and ErrDeleted for the batch of a transaction if its segment has left the log. A reader may
// still have the batch, but the log has forgotten the transaction.
func (p *Log) isForgotten(s *segment.Segment, h *batch.Header) (bool, error) {
	if !h.Attributes.Transactional() {
		return false, nil
	}
	live := p.LiveSegments()
	i := sort.Search(len(live), func(i int) bool { return live[i].Base >= s.Base })
	if i == len(live) || live[i] != s {
		return true, layout.ErrDeleted
	}
	return false, nil
}

// DecidedStart returns the log start offset, or where the first open transaction began if that is lower. A reader of
// committed records can't tell yet which records from there on will have text. stable is as for EndFor.
func (p *Log) DecidedStart(stable bool) (int64, error) {
	start := p.LogStartOffset()
	if !p.ReadsCommitted() {
		return start, nil
	}
	end, err := p.decidedEnd(stable)
	return min(start, end), err
}

// ReadableSize returns how many bytes of a segment are below EndFor.
func (p *Log) ReadableSize(s *segment.Segment, stable bool) (int64, error) {
	if !p.ReadsCommitted() {
		return s.Size(), nil
	}
	if err := p.CheckOpen(); err != nil {
		return 0, err
	}
	end, err := p.decidedEnd(stable)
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
