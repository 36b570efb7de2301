package caller

import (
	"sync"
	"time"
)

// Recent remembers the values of the last few thousand keys. Nothing tells klogfs when a caller has ended, so it forgets
// by number. The zero value is empty. It is safe for concurrent use.
type Recent[K comparable, V any] struct {
	mu sync.Mutex
	// now gets new keys. When it is full, it replaces before.
	now, before map[K]V
}

// Set sets the value of a key.
func (r *Recent[K, V]) Set(key K, value V) {
	const most = 8192
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.now == nil || len(r.now) >= most {
		r.before = r.now
		r.now = map[K]V{}
	}
	r.now[key] = value
}

// Get returns the value of a key, or the zero value.
func (r *Recent[K, V]) Get(key K) V {
	r.mu.Lock()
	defer r.mu.Unlock()
	if value, ok := r.now[key]; ok {
		return value
	}
	return r.before[key]
}

// Remove forgets a key.
func (r *Recent[K, V]) Remove(key K) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.now, key)
	delete(r.before, key)
}

// Events remembers when events have last happened.
type Events[E comparable] struct{ Recent[E, time.Time] }

// Add notes that an event happens now.
func (e *Events[E]) Add(event E) { e.Set(event, time.Now()) }

// Within reports whether an event has happened less than some time ago.
func (e *Events[E]) Within(limit time.Duration, event E) bool {
	return time.Since(e.Get(event)) < limit
}
