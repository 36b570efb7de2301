// Package cache implements an LRU cache with a limit in bytes.
package cache

import (
	"github.com/hashicorp/golang-lru/v2/simplelru"

	"klogfs/internal/base/lru"
	"klogfs/logstore/locks"
)

// Cache keeps the most recently used values, up to a total size. It is safe for concurrent use.
// Callers must not change the values that it returns.
type Cache[K comparable, V any] struct {
	limit int64

	mu     locks.Mutex[locks.SizedCacheMu]
	values *lru.Cache[K, V]
	// Lru holds the entries. Size is their total size in bytes, with overhead.
	Lru  *simplelru.LRU[K, lru.Entry[V]]
	Size int64
}

// overhead is the estimated size in bytes of an entry without its value.
const overhead = 256

// New returns an empty cache for up to limit bytes.
func New[K comparable, V any](limit int64) *Cache[K, V] {
	c := &Cache[K, V]{limit: limit, values: lru.New[K, V](limit, nil)}
	c.Lru = c.values.Entries
	c.values.Size = &c.Size
	return c
}

// Get returns the value of a key, and whether the cache has it.
func (c *Cache[K, V]) Get(key K) (V, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.values.Get(key)
}

// Add adds a value with its size in bytes, or replaces the key's value. A value that exceeds the
// limit is not kept.
func (c *Cache[K, V]) Add(key K, value V, size int64) {
	size += overhead
	c.mu.Lock()
	defer c.mu.Unlock()
	if size > c.limit {
		c.Lru.Remove(key)
		return
	}
	c.values.Add(key, value, size)
}

// Len returns the number of values.
func (c *Cache[K, V]) Len() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.Lru.Len()
}

// Remove removes the value of a key, if there is one.
func (c *Cache[K, V]) Remove(key K) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Lru.Remove(key)
}
