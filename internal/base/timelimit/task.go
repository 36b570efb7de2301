package timelimit

import (
	"context"
	"sync"
	"time"
)

// A Task refreshes something in the background, one run at a time. Callers share a run, and can give up on a slow one. The
// zero value has never run.
type Task struct {
	mu      sync.Mutex
	begun   time.Time     // of the last run
	running chan struct{} // nil between runs
}

// Await waits for a run that has begun within maxAge before the call, and starts one if necessary. It returns false if the
// context ends, or if a run has taken longer than maxWait, unless that is 0.
func (t *Task) Await(ctx context.Context, maxAge, maxWait time.Duration, run func()) bool {
	for since := time.Now().Add(-maxAge); ; {
		running, begun := t.Start(since, run)
		if running == nil {
			return true
		}
		var late <-chan time.Time
		if maxWait > 0 {
			late = time.After(maxWait - time.Since(begun))
		}
		select {
		case <-running:
			if !begun.Before(since) { // else its result may be too old
				return true
			}
		case <-ctx.Done():
			return false
		case <-late:
			return false
		}
	}
}

// Start starts a run, unless one is running or has begun after a time. It returns a channel that is closed when the current
// run ends, or nil between runs. It also returns when the last run began.
func (t *Task) Start(since time.Time, run func()) (running <-chan struct{}, begun time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.running == nil && !t.begun.After(since) {
		t.begun, t.running = time.Now(), make(chan struct{})
		go func() {
			run()
			t.mu.Lock()
			defer t.mu.Unlock()
			close(t.running)
			t.running = nil
		}()
	}
	return t.running, t.begun
}

// Touch notes a refresh that was made in another way, and began at a time.
func (t *Task) Touch(begun time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.running == nil && begun.After(t.begun) {
		t.begun = begun
	}
}
