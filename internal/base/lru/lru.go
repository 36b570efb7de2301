// Package lru has a cache that drops what was used least recently.
package lru

import "container/list"

// Cache keeps values up to a total size. It always keeps the newest value, even if that is larger. The caller must
// synchronize all calls.
type Cache[K comparable, V any] struct {
	limit, size int64
	dropped     func(K, V)
	order       list.List // the most recently used first
	elements    map[K]*list.Element
}

type entry[K comparable, V any] struct {
	key   K
	value V
	size  int64
}

// New returns an empty cache. dropped, unless it is nil, is called for each value that has to make room.
func New[K comparable, V any](limit int64, dropped func(K, V)) *Cache[K, V] {
	return &Cache[K, V]{limit: limit, dropped: dropped, elements: map[K]*list.Element{}}
}

// Get returns the value of a key, and counts that as a use.
func (c *Cache[K, V]) Get(key K) (value V, found bool) {
	element := c.elements[key]
	if element == nil {
		return value, false
	}
	c.order.MoveToFront(element)
	return element.Value.(*entry[K, V]).value, true
}

// Add sets the value of a key.
func (c *Cache[K, V]) Add(key K, value V, size int64) {
	if old := c.elements[key]; old != nil {
		c.remove(old)
	}
	c.elements[key] = c.order.PushFront(&entry[K, V]{key, value, size})
	c.size += size
	for c.size > c.limit && c.order.Len() > 1 {
		oldest := c.remove(c.order.Back())
		if c.dropped != nil {
			c.dropped(oldest.key, oldest.value)
		}
	}
}

func (c *Cache[K, V]) remove(element *list.Element) *entry[K, V] {
	e := c.order.Remove(element).(*entry[K, V])
	delete(c.elements, e.key)
	c.size -= e.size
	return e
}
