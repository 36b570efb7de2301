package timelimit

import (
	"context"
	"sync"
	"time"
)

// A Clock measures the time for timeouts. It can be stopped while waiting is expected, as under a quota. The zero value runs.
type Clock struct {
	mu sync.Mutex
	// until is the end of the last stop, and stopped the length of all stops up to then.
	until   time.Time
	stopped time.Duration
}

// StopUntil stops the clock from now until a time.
func (c *Clock) StopUntil(until time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	added := min(time.Until(until), until.Sub(c.until))
	if added > 0 {
		c.until = until
		c.stopped += added
	}
}

// Now returns a time that advances only while the clock runs.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	return now.Add(max(c.until.Sub(now), 0) - c.stopped)
}

// IsStopped reports whether the clock stands still.
func (c *Clock) IsStopped() bool { return c.stopsFor() > 0 }

func (c *Clock) stopsFor() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return max(time.Until(c.until), 0)
}

type clockKey struct{}

// WithClock returns a context whose later timeouts use a clock.
func WithClock(ctx context.Context, c *Clock) context.Context {
	return context.WithValue(ctx, clockKey{}, c)
}

// StopUntil stops the clock of a context, if it has one.
func StopUntil(ctx context.Context, until time.Time) {
	if c, ok := ctx.Value(clockKey{}).(*Clock); ok {
		c.StopUntil(until)
	}
}

// WithTimeout is like context.WithTimeout, but counts only the time in which the context's clock runs. A context without a
// clock gets a new one.
func WithTimeout(parent context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	clock, ok := parent.Value(clockKey{}).(*Clock)
	if !ok {
		clock = new(Clock)
		parent = WithClock(parent, clock)
	}
	ending, end := context.WithCancelCause(parent)
	t := &timeout{Context: parent, ending: ending, end: end, clock: clock, due: clock.Now().Add(limit)}
	t.check()
	return t, t.cancel
}

// timeout is a context of WithTimeout. It hides ending, so that derived contexts take their error from Err.
type timeout struct {
	context.Context
	ending context.Context
	end    context.CancelCauseFunc
	clock  *Clock
	// due is the time of the clock at which the context ends.
	due time.Time

	mu    sync.Mutex
	timer *time.Timer
}

// check ends the context if its time is over, and otherwise waits for the rest.
func (t *timeout) check() {
	left := t.due.Sub(t.clock.Now())
	if left <= 0 && !t.clock.IsStopped() {
		t.end(context.DeadlineExceeded)
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ending.Err() == nil {
		t.timer = time.AfterFunc(max(left, 0)+t.clock.stopsFor(), t.check)
	}
}

func (t *timeout) cancel() {
	t.end(context.Canceled)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.timer != nil {
		t.timer.Stop()
	}
}

// Done implements context.Context.
func (t *timeout) Done() <-chan struct{} { return t.ending.Done() }

// Err implements context.Context.
func (t *timeout) Err() error {
	err := t.ending.Err()
	if err != nil && context.Cause(t.ending) == context.DeadlineExceeded { //nolint:errorlint // only check sets this very cause
		return context.DeadlineExceeded
	}
	return err
}

// AfterFunc lets derived contexts end without a goroutine that waits.
func (t *timeout) AfterFunc(f func()) (stop func() bool) { return context.AfterFunc(t.ending, f) }
