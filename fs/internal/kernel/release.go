package kernel

import (
	"context"
	"sync"
	"time"
)

// ReleaseWait is how long a request waits for a RELEASE that may be on its way.
const ReleaseWait = 100 * time.Millisecond

// A Release lets requests wait for the RELEASE of a file that may have been closed for the last time. close(2) queues
// that request, but doesn't wait for it, so the program's next request can overtake it in another goroutine.
type Release struct {
	mu sync.Mutex
	// decided is nil unless a RELEASE is expected. It is closed when that has ended, or is no longer expected.
	decided chan struct{}
	begun   bool
	// misses counts the waits in vain. Each halves the next one, so that a file that stays open slows nobody for long.
	misses int
}

// expect notes a close.
func (r *Release) expect() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.decided == nil {
		r.decided = make(chan struct{})
	}
}

// Begin notes that the RELEASE has arrived. From then on, waits have no time limit.
func (r *Release) Begin() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.begun = true
}

// end ends all waits, because the file was released or is still in use.
func (r *Release) end() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.decided != nil {
		close(r.decided)
		r.decided = nil
	}
}

// await waits for an expected RELEASE.
func (r *Release) await(cancel <-chan struct{}, limit time.Duration) {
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

func (r *Release) giveUp(decided chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.decided == decided && !r.begun {
		r.misses++
		close(decided)
		r.decided = nil
	}
}

func (r *Release) isExpected() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.decided != nil
}

// Releases has the open files that change a topic at their RELEASE. The zero value is empty.
type Releases struct {
	mu     sync.Mutex
	topics map[*Release]string
}

// Expect notes that a file may have been closed for the last time.
func (all *Releases) Expect(r *Release, topic string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.topics == nil {
		all.topics = map[*Release]string{}
	}
	all.topics[r] = topic
	r.expect()
}

// End ends the waits for a file, because it was released or is still in use.
func (all *Releases) End(r *Release) {
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.topics, r)
	r.end()
}

// AllTopics is a topic for Await.
const AllTopics = ""

// Has reports whether a file of a topic may be waited for.
func (all *Releases) Has(topic string) bool { return len(all.of(topic)) > 0 }

// Await lets the files of a topic finish before the caller uses it. The limit is for those whose RELEASE hasn't arrived.
// It returns an error if the context ends first.
func (all *Releases) Await(ctx context.Context, topic string, limit time.Duration) error {
	files := all.of(topic)
	if len(files) == 0 {
		return nil
	}
	var waits sync.WaitGroup
	for _, r := range files {
		waits.Go(func() { r.await(ctx.Done(), limit) })
	}
	waits.Wait()
	return ctx.Err()
}

func (all *Releases) of(topic string) (files []*Release) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for r, of := range all.topics {
		if (topic == of || topic == AllTopics) && r.isExpected() {
			files = append(files, r)
		}
	}
	return files
}
