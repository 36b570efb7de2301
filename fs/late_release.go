package fs

import (
	"sync"
	"time"
)

// releaseWait is how long a request waits for a Release that may be on its way.
const releaseWait = 100 * time.Millisecond

// lateRelease lets requests wait for the Release of a file that may have been closed for the last time. close(2) queues
// that request, but doesn't wait for it, so the program's next request can overtake it in another goroutine.
type lateRelease struct {
	mu sync.Mutex
	// decided is nil unless a Release is expected. It is closed when that has ended, or is no longer expected.
	decided chan struct{}
	begun   bool
	// misses counts the waits in vain. Each halves the next one, so that a file that stays open slows nobody for long.
	misses int
}

// expect notes a close.
func (r *lateRelease) expect() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.decided == nil {
		r.decided = make(chan struct{})
	}
}

// begin notes that the Release has arrived. From then on, waits have no time limit.
func (r *lateRelease) begin() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.begun = true
}

// end ends all waits, because the file was released or is still in use.
func (r *lateRelease) end() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.decided != nil {
		close(r.decided)
		r.decided = nil
	}
}

// await waits for an expected Release.
func (r *lateRelease) await(cancel <-chan struct{}, limit time.Duration) {
	const mostHalvings = 4
	r.mu.Lock()
	decided := r.decided
	limit >>= min(r.misses, mostHalvings)
	r.mu.Unlock()
	if decided == nil {
		return
	}
	select {
	case <-decided:
	case <-time.After(limit):
		r.giveUp(decided)
	}
	select {
	case <-decided:
	case <-cancel:
	}
}

func (r *lateRelease) giveUp(decided chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.decided == decided && !r.begun {
		r.misses++
		close(decided)
		r.decided = nil
	}
}

func (r *lateRelease) isExpected() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.decided != nil
}
