// Package lru has a cache that drops what was used least recently.
package lru

import (
	"math"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// Cache keeps values up to a total size. It always keeps the newest value, even if that is larger. The caller must
// synchronize all calls.
type Cache[K comparable, V any] struct {
	// Entries can be asked for the length, and entries can be removed from it.
	Entries *simplelru.LRU[K, Entry[V]]
	// Size is where the cache counts the size of its values. It may be replaced while the cache is empty.
	Size *int64

	limit   int64
	dropped func(K, V)
}

// Entry is a value with its size.
type Entry[V any] struct {
	value V
	size  int64
}

// New returns an empty cache. dropped, unless it is nil, is called for each value that has to make room.
func New[K comparable, V any](limit int64, dropped func(K, V)) *Cache[K, V] {
	c := &Cache[K, V]{Size: new(int64), limit: limit, dropped: dropped}
	c.Entries, _ = simplelru.NewLRU(math.MaxInt, func(_ K, e Entry[V]) { *c.Size -= e.size }) // it refuses only a length of 0
	return c
}

// Get returns the value of a key, and counts that as a use.
func (c *Cache[K, V]) Get(key K) (value V, found bool) {
	e, found := c.Entries.Get(key)
	return e.value, found
}

// Add sets the value of a key.
func (c *Cache[K, V]) Add(key K, value V, size int64) {
	c.Entries.Remove(key)
	c.Entries.Add(key, Entry[V]{value, size})
	*c.Size += size
	for *c.Size > c.limit && c.Entries.Len() > 1 {
		oldKey, oldest, _ := c.Entries.RemoveOldest()
		if c.dropped != nil {
			c.dropped(oldKey, oldest.value)
		}
	}
}
