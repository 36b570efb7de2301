package topictext

import (
	"sync"
	"sync/atomic"

	"klogfs/internal/base/lru"
	"klogfs/internal/base/recycle"
)

// cacheBytes is for all texts of a mount. It holds the text between two marks for each of several readers that jump.
const cacheBytes = 48 << 20

// A buffer has the text of a piece. Its last user recycles the memory.
type buffer struct {
	pos   int64
	text  []byte
	users atomic.Int32
}

func (b *buffer) end() int64 { return b.pos + int64(len(b.text)) }

// share adds a user.
func (b *buffer) share() *buffer {
	b.users.Add(1)
	return b
}

// release removes a user. It accepts nil.
func (b *buffer) release() {
	if b != nil && b.users.Add(-1) == 0 {
		recycle.Put(b.text)
	}
}

// cache has the pieces that were used last. Programs such as tac jump back thousands of times, but never far.
type cache struct {
	mu      sync.Mutex
	buffers lru.Cache[pieceKey, *buffer]
}

type pieceKey struct {
	text *Text
	pos  int64
}

func newCache() *cache {
	return &cache{buffers: lru.New(cacheBytes, func(_ pieceKey, b *buffer) { b.release() })}
}

// add returns a buffer with a text. The caller must release it.
func (c *cache) add(t *Text, pos int64, text []byte) *buffer {
	b := &buffer{pos: pos, text: text}
	b.users.Store(2)
	c.remove(t, pos)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.buffers.Add(pieceKey{t, pos}, b, int64(cap(text)))
	return b
}

// get returns the buffer of the piece at a position, or nil. The caller must release it.
func (c *cache) get(t *Text, pos int64) *buffer {
	c.mu.Lock()
	defer c.mu.Unlock()
	if b, ok := c.buffers.Get(pieceKey{t, pos}); ok {
		return b.share()
	}
	return nil
}

// remove removes a piece, and reports whether the cache had it.
func (c *cache) remove(t *Text, pos int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	b, ok := c.buffers.Get(pieceKey{t, pos})
	c.buffers.Remove(pieceKey{t, pos})
	b.release()
	return ok
}

func (c *cache) removeAll(t *Text) {
	c.mu.Lock()
	keys := c.buffers.Keys()
	c.mu.Unlock()
	for _, key := range keys {
		if key.text == t {
			c.remove(t, key.pos)
		}
	}
}
