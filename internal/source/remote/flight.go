package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/layout"
	"klogfs/logstore/produce"
)

// errSeparate is returned if requests have shared a batch that is certainly not stored.
var errSeparate = errors.New("the shared batch was not stored")

// flight sends several small requests in one batch, or else one request and those that follow it. It ends at the first
// batch that can't be stored.
type flight struct {
	w *producer
	// shared is set if the requests have one batch together.
	shared bool
	// ctx ends when nobody waits any more.
	ctx    context.Context
	cancel context.CancelFunc

	// requests has those that aren't done, and givenUp is the error of a writer that has ended ctx. Changes need producer.mu.
	requests []*request
	givenUp  error

	batches []*outgoing
	window  window
	// partial is set if only some parts of a request's batch are stored.
	partial bool
	// unsendable is the error of the last request, if it has no batches for that reason.
	unsendable error
}

// run sends the batches, and finishes all requests.
func (f *flight) run() {
	defer f.cancel()
	err := f.begin()
	for err == nil && len(f.batches) > 0 {
		err = f.storeFirst()
		if errors.Is(err, produce.ErrTooLarge) && !f.w.sequence.isUnconfirmed() {
			err = f.halveFirst(err)
		}
	}
	err = cmp.Or(err, f.unsendable)
	if err != nil {
		f.fail(err)
	}
}

// begin sets the batches.
func (f *flight) begin() error {
	r, seq := f.requests[0], &f.w.sequence
	batches, err := f.firstBatches()
	switch {
	case err != nil:
		return err
	case !r.again:
		seq.begin(batches, r.now)
	case !seq.awaits(batches, r.now):
		return produce.ErrUnrepeatable
	}
	f.batches = batches
	return nil
}

func (f *flight) firstBatches() ([]*outgoing, error) {
	p := f.w.p
	if !f.shared {
		return p.outgoingOf(f.ctx, f.requests[0])
	}
	var all [][]byte
	for _, r := range f.requests {
		all = append(all, r.batches...)
	}
	one, err := p.rebuild(f.ctx, all, p.topic.settings().Compression, math.MaxInt32)
	if err != nil || len(one[0]) > p.s.client.MaxBatchBytes(p.tp.Topic) {
		return nil, errSeparate
	}
	return []*outgoing{newOutgoing(f.requests[0], one[0])}, nil
}

// takeFollower adds the batches of the next request in the queue, if that follows the last one. It reports whether it did.
func (f *flight) takeFollower() bool {
	if f.unsendable != nil {
		return false
	}
	r := f.w.takeFollower(f)
	if r == nil {
		return false
	}
	batches, err := f.w.p.outgoingOf(f.ctx, r)
	f.batches = append(f.batches, batches...)
	f.unsendable = err
	return err == nil
}

// storeFirst returns when the cluster has stored the first batch, or has refused it.
func (f *flight) storeFirst() error {
	attempt := f.w.p.attempts(f.attempt)
	return f.w.p.s.retry(f.ctx, func(ctx context.Context) error {
		err := attempt(ctx)
		if f.ctx.Err() == nil {
			f.w.setCause(err)
		}
		if err != nil && f.shared && !f.w.sequence.isUnconfirmed() {
			return errSeparate
		}
		return err
	})
}

// halveFirst splits a batch that was refused as too large. That happens if the user may not read the topic's configuration.
func (f *flight) halveFirst(refusal error) error {
	first := f.batches[0]
	if first.Count == 1 {
		return refusal
	}
	f.w.p.topic.batchBytes.Store(int64(len(first.bytes) / 2))
	halves, err := f.w.p.halve(f.ctx, first)
	if err == nil {
		f.batches = slices.Replace(f.batches, 0, 1, halves...)
	}
	return err
}

// confirm notes that a leader has the first batch at an offset, which may be unknown.
func (f *flight) confirm(leader cluster.Replica, offset int64) {
	p, b := f.w.p, f.batches[0]
	f.batches = slices.Delete(f.batches, 0, 1)
	f.w.sequence.confirm(leader, b, offset)
	p.s.producedBatches.Add(1)
	p.update(leader, func(l *logState) { // files that are open see the records at once
		if leader.Committed { // a transaction may be open, so they must ask
			l.asked = time.Time{}
		} else if offset >= 0 {
			l.raiseEnd(offset + int64(b.Count))
		}
	})
	f.partial = b.continued
	if !b.continued {
		f.w.countStored(f)
	}
}

// fail gives an error to the requests that are left.
func (f *flight) fail(cause error) {
	seq := &f.w.sequence
	f.cancel()
	_ = f.drain() // batches are in flight only if the cause is none of theirs
	var doubtful []*request
	for i, b := range f.batches {
		if i < len(seq.unconfirmed) || i == 0 && f.partial {
			doubtful = append(doubtful, b.request)
		}
	}
	if f.partial || isMisplaced(cause) { // a repetition would not line up with the log
		seq.restart()
	}
	f.w.finish(f, func(r *request) error {
		err := cause
		if errors.Is(cause, context.Canceled) && f.givenUp != nil {
			err = f.givenUp
		}
		err = fmt.Errorf("append to %s: %w", f.w.p.Name(), err)
		inDoubt := slices.Contains(doubtful, r) || f.shared && len(doubtful) > 0
		if inDoubt && !errors.Is(cause, layout.ErrDeleted) {
			return unconfirmed(err)
		}
		return err
	})
}
