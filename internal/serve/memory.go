package serve

import (
	"context"
	"sync"
	"time"
)

// memory limits what all large requests and responses take. If it is used up, the connection that has held some for
// longest is closed after a moment. Otherwise clients that stop in the middle of a message would hold up the others.
type memory struct {
	limit int64

	mu      sync.Mutex
	used    int64
	holders map[*conn]hold
	// freed is closed at the next release. It is nil if nobody waits.
	freed chan struct{}
}

type hold struct {
	bytes int64
	since time.Time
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
	own, holds := m.holders[c]
	if bytes = min(bytes, m.limit-own.bytes); m.used+bytes <= m.limit {
		if !holds {
			own.since = time.Now()
		}
		if m.holders == nil {
			m.holders = map[*conn]hold{}
		}
		m.used, m.holders[c], c.holdsMemory = m.used+bytes, hold{own.bytes + bytes, own.since}, true
		return nil, 0
	}
	var oldest *conn
	for other, h := range m.holders {
		if other != c && (oldest == nil || h.since.Before(m.holders[oldest].since)) {
			oldest = other
		}
	}
	if retry = longestHold - time.Since(m.holders[oldest].since); retry <= 0 {
		oldest.cancel(errNoMemory)
		m.drop(oldest, 0) // its goroutine may be waiting for a disk
		return m.next(), 0
	}
	return m.next(), retry
}

func (m *memory) next() <-chan struct{} {
	if m.freed == nil {
		m.freed = make(chan struct{})
	}
	return m.freed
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
	keep = min(keep, own.bytes)
	if m.used, m.holders[c] = m.used-own.bytes+keep, (hold{keep, own.since}); keep == 0 {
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
