package fs

import (
	"sync"
	"time"
)

// recentEvents remembers when the last few thousand events have happened. The zero value is empty.
type recentEvents[E comparable] struct {
	mu sync.Mutex
	// now gets new events. When it is full, it replaces before.
	now, before map[E]time.Time
}

func (r *recentEvents[E]) add(event E) {
	const most = 8192
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.now == nil || len(r.now) >= most {
		r.before = r.now
		r.now = map[E]time.Time{}
	}
	r.now[event] = time.Now()
}

func (r *recentEvents[E]) remove(event E) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.now, event)
	delete(r.before, event)
}

// at returns when an event has last happened, or the zero time.
func (r *recentEvents[E]) at(event E) time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	if at, ok := r.now[event]; ok {
		return at
	}
	return r.before[event]
}

// isEmpty reports whether no event is remembered.
func (r *recentEvents[E]) isEmpty() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.now)+len(r.before) == 0
}
