package registry

import (
	"sync"
	"time"
)

// A task runs in the background, one run at a time. Callers share a run. The zero value is ready to use.
type task struct {
	mu   sync.Mutex
	last *taskRun
}

type taskRun struct {
	begun time.Time
	done  chan struct{}
}

// await waits for a run that has begun within maxAge before the call, and starts one if necessary. It gives up on a run
// that has taken longer than patience, unless that is 0. Then it returns false.
func (t *task) await(maxAge, patience time.Duration, run func()) bool {
	for since := time.Now().Add(-maxAge); ; {
		r := t.join(since, run)
		var late <-chan time.Time
		if patience > 0 {
			late = time.After(patience - time.Since(r.begun))
		}
		select {
		case <-r.done:
		case <-late:
		}
		if ended := r.hasEnded(); !ended || !r.begun.Before(since) {
			return ended
		}
	}
}

// join returns the last run, or a new one if that has ended and is too old.
func (t *task) join(since time.Time, run func()) *taskRun {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.last == nil || t.last.hasEnded() && t.last.begun.Before(since) {
		r := &taskRun{time.Now(), make(chan struct{})}
		t.last = r
		go func() {
			defer close(r.done)
			run()
		}()
	}
	return t.last
}

func (r *taskRun) hasEnded() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}
