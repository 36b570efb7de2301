//nolint:revive // Cache documents these methods
package lru

import "sync"

// overhead is the estimated size in bytes of an entry without its value.
const overhead = 256

type shared[K comparable, V any] struct {
	limit int64

	mu     sync.Mutex
	values Cache[K, V]
}

// NewShared returns an empty cache for up to limit bytes that is safe for concurrent use. It doesn't keep a value that is
// over the limit. Callers must not change the values that it returns.
func NewShared[K comparable, V any](limit int64) Cache[K, V] {
	return &shared[K, V]{limit: limit, values: New[K, V](limit, nil)}
}

func (c *shared[K, V]) Get(key K) (V, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.values.Get(key)
}

func (c *shared[K, V]) Add(key K, value V, size int64) {
	size += overhead
	c.mu.Lock()
	defer c.mu.Unlock()
	if size > c.limit {
		c.values.Remove(key)
		return
	}
	c.values.Add(key, value, size)
}

func (c *shared[K, V]) Remove(key K) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.values.Remove(key)
}

func (c *shared[K, V]) Keys() []K {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.values.Keys()
}

func (c *shared[K, V]) Size() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.values.Size()
}
