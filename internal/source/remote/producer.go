package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"klogfs/internal/base/timelimit"
)

// Requests of up to smallBytes share a batch of up to sharedBytes.
const smallBytes, sharedBytes = 16 << 10, 64 << 10

// errAfterFailure is returned for a request that follows one that has failed.
var errAfterFailure = errors.New("earlier records have failed")

// producer appends to one partition. It sends requests in the order of their arrival. Those that arrive meanwhile wait, and
// share the next batch: batches grow with the load, and a single writer never waits.
type producer struct {
	p *Partition
	// sequence is used only by the goroutine that sends.
	sequence sequence
	// clock lets the time of all writers stand still while that goroutine waits for a quota.
	clock timelimit.Clock

	mu      sync.Mutex
	queue   []*request
	sending bool
	// arrived tells the goroutine that sends about a new request. It is made by the first one.
	arrived chan struct{}
	// cause is the error of the last attempt, for requests whose time ends.
	cause error
}

// enqueue begins to append the batches of a request.
func (w *producer) enqueue(r *request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if r.after != nil && r.after.finished && !r.followsFailure() {
		r.after = nil
	}
	r.alone = r.alone || r.after != nil
	w.queue = append(w.queue, r)
	if w.arrived == nil {
		w.arrived = make(chan struct{}, 1)
	}
	select {
	case w.arrived <- struct{}{}:
	default:
	}
	if !w.sending {
		w.sending = true
		go w.send()
	}
}

// send sends requests until the queue is empty.
func (w *producer) send() {
	for f := w.next(); f != nil; f = w.next() {
		f.run()
	}
}

// next takes the next requests from the queue. It returns nil if there are none.
func (w *producer) next() *flight {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.queue) > 0 && w.queue[0].followsFailure() {
		w.queue[0].finish(fmt.Errorf("append to %s: %w", w.p.Name(), errAfterFailure))
		w.queue = slices.Delete(w.queue, 0, 1)
	}
	w.sending = len(w.queue) > 0
	if !w.sending {
		w.cause = nil
		return nil
	}
	n := w.sharing()
	f := &flight{w: w, shared: n > 1}
	f.ctx, f.cancel = context.WithCancel(timelimit.WithClock(w.p.s.ctx, &w.clock))
	for range n {
		w.moveFirst(f)
	}
	return f
}

// sharing returns how many requests go into the next flight. The caller must hold mu.
func (w *producer) sharing() int {
	size := 0
	for i, r := range w.queue {
		size += r.size
		if r.alone || size > sharedBytes {
			return max(i, 1)
		}
	}
	return len(w.queue)
}

// moveFirst moves the first request of the queue to a flight. The caller must hold mu.
func (w *producer) moveFirst(f *flight) {
	r := w.queue[0]
	w.queue = slices.Delete(w.queue, 0, 1)
	r.flight = f
	r.after = nil
	f.requests = append(f.requests, r)
}

// takeFollower moves the next request to a flight, if it follows the last one there. It returns that request, or nil.
func (w *producer) takeFollower(f *flight) *request {
	w.mu.Lock()
	defer w.mu.Unlock()
	if f.shared || len(w.queue) == 0 || w.queue[0].after != f.requests[len(f.requests)-1] {
		return nil
	}
	w.moveFirst(f)
	return f.requests[len(f.requests)-1]
}

// countStored notes that the next batch of a flight's first request is stored, or the batch that all of them share.
func (w *producer) countStored(f *flight) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, r := range f.requests {
		if i == 0 || f.shared {
			r.stored++
		}
		if r.stored == len(r.batches) {
			r.finish(nil)
		}
	}
	f.requests = slices.DeleteFunc(f.requests, func(r *request) bool { return r.finished })
}

// finish gives each request of a flight its error. If they have shared a batch that wasn't stored, they try again one by
// one: only one of them may be at fault, and each has its own time to wait.
func (w *producer) finish(f *flight, errorOf func(*request) error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var again []*request
	for _, r := range f.requests {
		switch err := errorOf(r); {
		case !errors.Is(err, errSeparate):
			r.finish(err)
		case r.abandoned:
			r.finish(cmp.Or(f.givenUp, context.Canceled))
		default:
			r.flight = nil
			r.alone = true
			again = append(again, r)
		}
	}
	w.queue = slices.Insert(w.queue, 0, again...)
}

func (w *producer) setCause(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cause = err
}
