package remote

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"klogfs/logstore/produce"
	"klogfs/logstore/segment"
)

// Requests of up to smallBytes share a batch of up to sharedBytes.
const smallBytes, sharedBytes = 16 << 10, 64 << 10

// producer appends to one partition. It sends one request at a time, so their order never changes. Requests that arrive
// meanwhile wait, and share the next batch: batches grow with the load, and a single writer never waits.
type producer struct {
	p *Partition
	// sequence is used only by the goroutine that sends.
	sequence sequence

	mu      sync.Mutex
	queue   []*request
	sending bool
	// cause is the error of the last attempt, for requests whose time ends.
	cause error
}

// request has the batches of one write.
type request struct {
	batches [][]byte
	size    int
	now     int64 // when they were encoded
	// again is set if the leader may have the batches already.
	again bool
	// done is closed when stored and err are set.
	done   chan struct{}
	stored int
	err    error

	// These are guarded by producer.mu.
	flight    *flight // nil while it is in the queue
	alone     bool    // whether it must not share a batch
	abandoned bool    // whether the writer has stopped waiting
}

func newRequest(data []byte, batches []segment.Batch, now int64) *request {
	r := &request{size: len(data), now: now, done: make(chan struct{}), alone: len(batches) > 1 || len(data) > smallBytes}
	if !r.alone { // leave waits for the end of a flight only if no other request is in it
		data = bytes.Clone(data)
	}
	for _, b := range batches {
		r.batches, data = append(r.batches, data[:b.Size]), data[b.Size:]
	}
	return r
}

// store appends the batches of a request, and returns how many were stored.
func (w *producer) store(ctx context.Context, r *request) (int, error) {
	ctx, cancel := w.p.s.limit(ctx)
	defer cancel()
	w.mu.Lock()
	w.queue = append(w.queue, r)
	if !w.sending {
		w.sending = true
		go w.send()
	}
	w.mu.Unlock()
	select {
	case <-r.done:
		return r.stored, r.err
	case <-ctx.Done():
		return w.leave(ctx, r)
	}
}

// leave ends the wait for a request whose context has ended. It isn't sent again, unless others share its batch.
func (w *producer) leave(ctx context.Context, r *request) (int, error) {
	w.mu.Lock()
	f, err := r.flight, w.p.s.ended(ctx, w.cause)
	r.abandoned = true
	w.queue = slices.DeleteFunc(w.queue, func(other *request) bool { return other == r })
	shared := f != nil && slices.ContainsFunc(f.requests, func(other *request) bool { return !other.abandoned })
	w.mu.Unlock()
	switch {
	case f == nil:
		return 0, err
	case shared:
		return 0, unconfirmed(err)
	}
	f.cancel()
	<-r.done
	switch {
	case !errors.Is(r.err, context.Canceled):
		return r.stored, r.err
	case errors.Is(r.err, produce.ErrUnconfirmed):
		return r.stored, unconfirmed(err)
	}
	return r.stored, err
}

func unconfirmed(cause error) error { return fmt.Errorf("%w; %w", cause, produce.ErrUnconfirmed) }

// send sends requests until the queue is empty.
func (w *producer) send() {
	for f := w.next(); f != nil; f = w.next() {
		stored, err := f.run()
		f.cancel()
		w.finish(f, stored, err)
	}
}

// next takes the next requests from the queue. It returns nil if there are none.
func (w *producer) next() *flight {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.sending = len(w.queue) > 0; !w.sending {
		w.cause = nil
		return nil
	}
	n, size := 1, w.queue[0].size
	for ; !w.queue[0].alone && n < len(w.queue) && !w.queue[n].alone && size+w.queue[n].size <= sharedBytes; n++ {
		size += w.queue[n].size
	}
	f := &flight{w: w, requests: slices.Clone(w.queue[:n])}
	f.ctx, f.cancel = context.WithCancel(w.p.s.ctx)
	w.queue = slices.Delete(w.queue, 0, n)
	for _, r := range f.requests {
		r.flight = f
	}
	return f
}

// finish passes the result of a flight to its requests. If they have shared a batch that wasn't stored, they try again
// one by one: only one of them may be at fault, and each has its own time to wait.
func (w *producer) finish(f *flight, stored int, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var again []*request
	for _, r := range f.requests {
		if errors.Is(err, errSeparate) && !r.abandoned {
			r.flight, r.alone, again = nil, true, append(again, r)
			continue
		}
		if r.stored, r.err = stored, err; errors.Is(err, errSeparate) {
			r.err = context.Canceled
		}
		close(r.done)
	}
	w.queue = slices.Insert(w.queue, 0, again...)
}

func (w *producer) setCause(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cause = err
}
