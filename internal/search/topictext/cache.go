package topictext

import (
	"sync"
	"sync/atomic"

	"klogfs/internal/base/lru"
	"klogfs/internal/base/recycle"
)

// cacheBytes is for all texts of a mount. It holds the text between two checkpoints for each of several readers that jump.
const cacheBytes = 48 << 20

// A piece is some whole lines of one round, in memory. Its last user recycles the memory.
type piece struct {
	pos  int64
	text []byte
	// next has the offsets after a new piece, until the index takes them.
	next offsets
	// users counts the cache and the readers that hold the piece.
	users atomic.Int32
}

func (p *piece) end() int64 { return p.pos + int64(len(p.text)) }

// share adds a user.
func (p *piece) share() *piece {
	p.users.Add(1)
	return p
}

// release removes a user. It accepts nil.
func (p *piece) release() {
	if p != nil && p.users.Add(-1) == 0 {
		recycle.Put(p.text)
	}
}

// cache has the pieces that were used last. Programs such as tac jump back thousands of times, but never far.
type cache struct {
	mu     sync.Mutex
	pieces lru.Cache[pieceKey, *piece]
}

type pieceKey struct {
	text *Text
	pos  int64
}

func newCache() *cache {
	return &cache{pieces: lru.New(cacheBytes, func(_ pieceKey, p *piece) { p.release() })}
}

// add adds a piece that a merge has just made, and returns it. The caller must release it.
func (c *cache) add(t *Text, p *piece) *piece {
	p.users.Store(2)
	c.remove(t, p.pos)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pieces.Add(pieceKey{t, p.pos}, p, int64(cap(p.text)))
	return p
}

// get returns the piece at a position, or nil. The caller must release it.
func (c *cache) get(t *Text, pos int64) *piece {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p, ok := c.pieces.Get(pieceKey{t, pos}); ok {
		return p.share()
	}
	return nil
}

// remove removes a piece, and reports whether the cache had it.
func (c *cache) remove(t *Text, pos int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	p, ok := c.pieces.Get(pieceKey{t, pos})
	c.pieces.Remove(pieceKey{t, pos})
	p.release()
	return ok
}

func (c *cache) removeAll(t *Text) {
	c.mu.Lock()
	keys := c.pieces.Keys()
	c.mu.Unlock()
	for _, key := range keys {
		if key.text == t {
			c.remove(t, key.pos)
		}
	}
}
