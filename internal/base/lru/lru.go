// Package lru has caches that drop what was used least recently.
//
//nolint:revive // Cache documents these methods
package lru

import (
	"math"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// Cache keeps values up to a total size.
//
// It is an interface because Go compiles the methods of a generic struct again in each package that can reach the struct
// through some field. For the caches of the engine, that was a quarter of all compiled functions.
type Cache[K comparable, V any] interface {
	// Get returns the value of a key, and counts that as a use.
	Get(key K) (value V, found bool)
	// Add sets the value of a key.
	Add(key K, value V, size int64)
	// Remove removes the value of a key, if there is one.
	Remove(key K)
	// Keys returns all keys.
	Keys() []K
	// Size returns the total size of the values.
	Size() int64
}

type cache[K comparable, V any] struct {
	entries *simplelru.LRU[K, entry[V]]
	size    int64
	limit   int64
	dropped func(K, V)
}

type entry[V any] struct {
	value V
	size  int64
}

// New returns an empty cache. It always keeps the newest value, even if that is over the limit. The caller must synchronize
// all calls. dropped, unless it is nil, is called for each value that has to make room.
func New[K comparable, V any](limit int64, dropped func(K, V)) Cache[K, V] {
	c := &cache[K, V]{limit: limit, dropped: dropped}
	c.entries, _ = simplelru.NewLRU(math.MaxInt, func(_ K, e entry[V]) { c.size -= e.size }) // it refuses only a length of 0
	return c
}

func (c *cache[K, V]) Get(key K) (V, bool) {
	e, found := c.entries.Get(key)
	return e.value, found
}

func (c *cache[K, V]) Add(key K, value V, size int64) {
	c.entries.Remove(key)
	c.entries.Add(key, entry[V]{value, size})
	c.size += size
	for c.size > c.limit && c.entries.Len() > 1 {
		oldKey, oldest, _ := c.entries.RemoveOldest()
		if c.dropped != nil {
			c.dropped(oldKey, oldest.value)
		}
	}
}

func (c *cache[K, V]) Remove(key K) { c.entries.Remove(key) }

func (c *cache[K, V]) Keys() []K { return c.entries.Keys() }

func (c *cache[K, V]) Size() int64 { return c.size }
