package remote

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"klogfs/internal/base/timelimit"
	"klogfs/logstore/produce"
	"klogfs/logstore/segment"
)

// request has the batches of one write.
type request struct {
	w       *producer
	batches [][]byte
	size    int
	now     int64 // when they were encoded
	// again is set if the leader may have the batches already.
	again bool
	// done is closed when stored and err are final.
	done   chan struct{}
	stored int
	err    error

	// These are guarded by producer.mu.
	after     *request // which must be stored first; nil once this one has left the queue
	flight    *flight  // nil while it is in the queue
	alone     bool     // whether it must not share a batch
	abandoned bool     // whether the writer has stopped waiting
	inDoubt   bool     // whether the writer has left it in a batch that others wait for
	finished  bool     // whether done is closed
}

func (w *producer) newRequest(data []byte, batches []segment.Batch, now int64) *request {
	r := &request{w: w, size: len(data), now: now, done: make(chan struct{}), alone: len(batches) > 1 || len(data) > smallBytes}
	if !r.alone { // leave waits for the end of a flight only if no other request is in it
		data = bytes.Clone(data)
	}
	for _, b := range batches {
		r.batches = append(r.batches, data[:b.Size])
		data = data[b.Size:]
	}
	return r
}

// Wait returns how many batches were stored. The timeout begins with the call.
func (r *request) Wait(ctx context.Context) (int, error) {
	ctx, cancel := r.w.p.s.limit(timelimit.WithClock(ctx, &r.w.clock))
	defer cancel()
	select {
	case <-r.done:
	case <-ctx.Done():
		if err := r.w.leave(ctx, r); err != nil {
			return 0, err
		}
		<-r.done
	}
	return r.stored, r.err
}

// leave ends the wait for a request whose context has ended. It isn't sent again, unless others share its batch. Then leave
// returns an error, and otherwise the request is soon done.
func (w *producer) leave(ctx context.Context, r *request) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	err := w.p.s.ended(ctx, w.cause)
	r.abandoned = true
	switch f := r.flight; {
	case r.finished:
	case f == nil:
		w.queue = slices.DeleteFunc(w.queue, func(other *request) bool { return other == r })
		r.finish(err)
	case f.shared && slices.ContainsFunc(f.requests, func(other *request) bool { return !other.abandoned }):
		r.inDoubt = true
		return unconfirmed(err)
	default:
		f.givenUp = err
		f.cancel()
	}
	return nil
}

func unconfirmed(cause error) error { return fmt.Errorf("%w; %w", cause, produce.ErrUnconfirmed) }

// finish ends a request. The caller must hold producer.mu, once the request was in the queue.
func (r *request) finish(err error) {
	r.err = err
	r.finished = true
	r.batches = nil
	r.after = nil
	r.flight = nil
	close(r.done)
}

// followsFailure reports whether the writer of the request before it has got an error. The caller must hold producer.mu.
func (r *request) followsFailure() bool {
	return r.after != nil && (r.after.err != nil || r.after.inDoubt)
}
