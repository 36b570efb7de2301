package s3

import (
	"context"
	"fmt"
	"sync"
	"time"
)

const (
	// For afterTimeout after a request has timed out, the others don't wait: each partition would add its own timeout. They get
	// one attempt, until such attempts have failed for mostWasted in all.
	afterTimeout = 3 * time.Second
	mostWasted   = time.Second
)

// A Waiter makes the requests of a command outlast an outage. Several clients may share it.
type Waiter struct {
	// Timeout is how long a request is repeated while no other one succeeds.
	Timeout time.Duration
	// PerRequest ignores the success of other requests. It is for a command that always has some, such as a mount.
	PerRequest bool

	mu                sync.Mutex
	succeeded, warned time.Time
	// failure is the error of the request that has timed out at timedOut, or nil after a success.
	failure  error
	timedOut time.Time
	wasted   time.Duration
}

// WaitWith makes the client use a Waiter, unless that is nil. It must be called before the first request.
func (c *Client) WaitWith(w *Waiter) {
	c.waiter = w
	if w != nil && w.Timeout/2 < stallLimit { // leave time for a second attempt
		c.transport.stallLimit = max(w.Timeout/2, time.Second)
	}
}

type noWaitingKey struct{}

// WithoutWaiting returns a context whose requests ignore the Waiter, and are no progress for it.
func WithoutWaiting(ctx context.Context) context.Context {
	return context.WithValue(ctx, noWaitingKey{}, true)
}

// refusal returns the error for a request that gets no attempt, or nil. w may be nil.
func (w *Waiter) refusal() error {
	if w == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.wasted < mostWasted || time.Since(w.timedOut) > afterTimeout {
		return nil
	}
	return w.failure
}

// progress notes a success. w may be nil.
func (w *Waiter) progress() {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.succeeded = time.Now()
	w.failure = nil
}

// timeLeft returns how long a request that fails since some time may go on, or else its error. took is the time of its last attempt.
func (w *Waiter) timeLeft(f *failure, since time.Time, took time.Duration) (time.Duration, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.failure != nil && since.Sub(w.timedOut) < afterTimeout {
		w.wasted += took
		return 0, w.failure
	}
	if !w.PerRequest && w.succeeded.After(since) {
		since = w.succeeded
	}
	if left := w.Timeout - time.Since(since); left > 0 {
		return left, nil
	}
	w.failure = fmt.Errorf("%w; no progress for %v: try again later, or raise --timeout", f, w.Timeout)
	w.timedOut = time.Now()
	w.wasted = took
	return 0, w.failure
}

// mayWarn returns true at most once a minute.
func (w *Waiter) mayWarn() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.warned) < time.Minute {
		return false
	}
	w.warned = time.Now()
	return true
}
