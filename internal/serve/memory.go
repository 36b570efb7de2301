package serve

import (
	"context"
	"sync"
	"time"
)

// memory limits what all large requests and responses take. If it is used up, the connection that holds most must give it
// up after a moment. Otherwise clients that stop in the middle of a message would hold up the others.
type memory struct {
	limit int64

	mu      sync.Mutex
	used    int64
	holders map[*conn]*hold
	// freed is closed at the next release. It is nil if nobody waits.
	freed chan struct{}
}

type hold struct {
	bytes int64
	since time.Time
	// endPoll ends a long poll early, which spares its connection. It may be nil.
	endPoll func()
}

// longestHold is how long a connection may keep memory that another one waits for.
const longestHold = time.Second

// take waits until a connection can have more bytes. One connection never needs more than the limit.
func (m *memory) take(c *conn, bytes int64) error {
	for {
		freed, retry := m.tryTake(c, bytes)
		if freed == nil {
			return nil
		}
		select {
		case <-freed:
		case <-time.After(retry):
		case <-c.ctx.Done():
			return context.Cause(c.ctx)
		}
	}
}

// tryTake returns nil if it has taken the bytes. Otherwise it returns what to wait for, and how long at most.
func (m *memory) tryTake(c *conn, bytes int64) (freed <-chan struct{}, retry time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	own := m.holders[c]
	if own == nil {
		own = &hold{since: time.Now()}
	}
	if bytes = min(bytes, m.limit-own.bytes); m.used+bytes <= m.limit {
		if m.holders == nil {
			m.holders = map[*conn]*hold{}
		}
		m.used, own.bytes, m.holders[c], c.holdsMemory = m.used+bytes, own.bytes+bytes, own, true
		return nil, 0
	}
	var largest *conn
	for other, h := range m.holders {
		if other != c && (largest == nil || h.isLarger(m.holders[largest])) {
			largest = other
		}
	}
	h := m.holders[largest]
	switch retry = longestHold - time.Since(h.since); {
	case retry > 0:
	case h.endPoll != nil:
		h.endPoll()
		h.endPoll, h.since = nil, time.Now()
	default:
		largest.cancel(errNoMemory)
		m.drop(largest, 0) // its goroutine may be waiting for a disk
	}
	if m.freed == nil {
		m.freed = make(chan struct{})
	}
	return m.freed, retry
}

func (h *hold) isLarger(other *hold) bool {
	return h.bytes > other.bytes || h.bytes == other.bytes && h.since.Before(other.since)
}

// build builds a response, and takes the memory that it needs. If that isn't free, it drops the response while it waits,
// and builds it again. Otherwise each waiting connection would have a response that doesn't count.
func build[R any](c *conn, response func() (_ R, bytes int)) (R, error) {
	var none R
	r, bytes := response()
	if bytes <= smallMessage {
		return r, nil
	}
	if freed, _ := c.memory.tryTake(c, int64(bytes)); freed == nil {
		return r, nil
	}
	if err := c.memory.take(c, int64(bytes)); err != nil {
		return none, err
	}
	r, _ = response()
	return r, nil
}

// polling sets the function that ends the long poll of a connection. Call it with nil after the poll.
func (m *memory) polling(c *conn, end func()) {
	if !c.holdsMemory {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if h := m.holders[c]; h != nil {
		h.endPoll, h.since = end, time.Now()
	}
}

// release returns what a connection has taken beyond some bytes.
func (m *memory) release(c *conn, keep int64) {
	if !c.holdsMemory {
		return
	}
	c.holdsMemory = keep > 0
	m.mu.Lock()
	defer m.mu.Unlock()
	m.drop(c, keep)
}

func (m *memory) drop(c *conn, keep int64) {
	own := m.holders[c]
	if own == nil || own.bytes <= keep && keep > 0 {
		return
	}
	if m.used, own.bytes = m.used-own.bytes+keep, keep; keep == 0 {
		delete(m.holders, c)
	}
	if m.freed != nil {
		close(m.freed)
		m.freed = nil
	}
}

func (m *memory) inUse() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.used
}
