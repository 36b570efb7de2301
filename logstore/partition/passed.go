package partition

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"syscall"

	"klogfs/batch"
	"klogfs/logstore/locks"
	"klogfs/logstore/txn"
)

// Passed is an open transaction that counts as aborted, because nobody was writing to its log when a reader came. Otherwise
// the transaction would hide all later records. If the writer comes back, those readers go no further than they could before,
// until the transaction ends. If it is committed, what they have read lacks its records.
type Passed struct {
	// First is the offset of its first batch.
	First     int64
	committed atomic.Bool
}

// IsCommitted reports whether the transaction was committed after all.
func (t *Passed) IsCommitted() bool { return t.committed.Load() }

// Check returns an error for a reader that has passed the transaction in a log, if it was committed after all.
func (t *Passed) Check(log string) error {
	if t.IsCommitted() {
		return committedError(log, t.First)
	}
	return nil
}

// CheckCommits is like Passed.Check, for a reader that has read up to an offset since this truncation.
func (t *Truncation) CheckCommits(log string, end int64) error {
	for next := t.Next.Load(); next != nil; next = next.Next.Load() {
		if next.IsCommit && next.End < end {
			return committedError(log, next.End)
		}
	}
	return nil
}

func committedError(log string, first int64) error {
	return fmt.Errorf("%s: the transaction at offset %d was left out while nobody wrote to the log, but is committed now: "+
		"read from the start again: %w", log, first, syscall.ESTALE)
}

// passing is the state of passing open transactions.
type passing struct {
	passMu locks.Mutex[locks.PartitionPassing]
	// passed is nil if no transaction is passed. It is replaced, never changed.
	passed      atomic.Pointer[passedLog]
	hasPassed   atomic.Bool
	lateCommits atomic.Int64
}

// MayPass reports whether readers that aren't stable may ever pass a transaction.
func (p *Log) MayPass() bool {
	return p.ReadsCommitted() && !p.Shared.StopsAtOpen && !p.Env.Own
}

// passedLog is the end that a log had while nobody wrote to it, and the transactions below it that are still open.
type passedLog struct {
	end        int64
	byProducer map[int64]*Passed
}

// Passed returns the transaction of a batch if readers pass it, or else nil.
func (p *Log) Passed(h *batch.Header) *Passed {
	passed := p.passed.Load()
	if passed == nil || !h.Attributes.Transactional() || h.Attributes.Control() || h.BaseOffset >= passed.end {
		return nil
	}
	t := passed.byProducer[h.ProducerID]
	if t == nil || h.BaseOffset < t.First || t.IsCommitted() {
		return nil
	}
	return t
}

// PassedOffsets returns the first offsets of the transactions that readers pass, in order.
func (p *Log) PassedOffsets() (firsts []int64) {
	if passed := p.passed.Load(); passed != nil {
		for _, t := range passed.byProducer {
			firsts = append(firsts, t.First)
		}
	}
	slices.Sort(firsts)
	return firsts
}

// IsResumed reports whether readers pass a transaction although the writer is back. New readers should then stop there, as they
// would if nobody had passed it.
func (p *Log) IsResumed() bool {
	return p.passed.Load() != nil && p.Shared.HasWriter(p.Dir)
}

// HasPassed reports whether readers have ever passed a transaction.
func (p *Log) HasPassed() bool { return p.hasPassed.Load() }

// LateCommits returns how many Passed transactions were committed after all.
func (p *Log) LateCommits() int64 { return p.lateCommits.Load() }

// passOpen returns how far readers get in a log that has an end, and its first open transaction at an offset.
func (p *Log) passOpen(firstOpen, end int64) (int64, error) {
	if firstOpen >= end && p.passed.Load() == nil {
		return firstOpen, nil
	}
	p.passMu.Lock()
	defer p.passMu.Unlock()
	open := p.Txns.Open()
	var old passedLog
	if passed := p.passed.Load(); passed != nil {
		old = *passed
	}
	if err := p.noteCommits(old, open); err != nil {
		return 0, err
	}
	now := passedLog{end: min(old.end, p.EndOffset()), byProducer: map[int64]*Passed{}}
	if firstOpen < end && now.end < end && !p.Shared.HasWriter(p.Dir) {
		now.end = end
	}
	for producer, first := range open {
		if t := old.byProducer[producer]; t != nil && t.First == first {
			now.byProducer[producer] = t
		} else if first < now.end {
			now.byProducer[producer] = &Passed{First: first}
		}
	}
	if len(now.byProducer) == 0 {
		p.passed.Store(nil)
	} else {
		p.hasPassed.Store(true)
		p.passed.Store(&now)
	}
	return max(firstOpen, now.end), nil
}

// reviewPassed finds the passed transactions that were committed, so that new readers get their records.
func (p *Log) reviewPassed() {
	if p.passed.Load() != nil {
		_, _ = p.decidedEnd(false) // the readers get the error
	}
}

// noteCommits marks the passed transactions that are neither open nor known to be aborted. The caller must hold passMu.
func (p *Log) noteCommits(passed passedLog, open map[int64]int64) error {
	for producer, t := range passed.byProducer {
		if first, isOpen := open[producer]; isOpen && first == t.First || t.IsCommitted() {
			continue
		}
		outcome, err := p.Txns.OutcomeAt(producer, t.First)
		if err != nil && !batch.IsCorruption(err) {
			return err
		}
		if outcome == txn.Aborted && err == nil {
			continue
		}
		p.link(&Truncation{End: t.First, IsCommit: true})
		t.committed.Store(true)
		p.lateCommits.Add(1)
	}
	return nil
}

// CountPassed returns how many records of Passed transactions are in the batches from one offset up to another.
func (p *Log) CountPassed(ctx context.Context, from, to int64) (records int64, _ error) {
	firsts := p.PassedOffsets()
	if len(firsts) == 0 {
		return 0, nil
	}
	c := Cursor{Log: p, Offset: max(from, firsts[0]), End: to}
	defer c.Close()
	for ctx.Err() == nil && c.nextBatch() {
		if h := &c.w.Header; p.Passed(h) != nil {
			records += int64(h.Count)
		}
		c.passBatch()
	}
	return records, cmp.Or(c.Err, ctx.Err())
}
