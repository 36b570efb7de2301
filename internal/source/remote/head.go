package remote

import (
	"bytes"
	"context"
	"sync"
	"time"
)

// head keeps the extent of a first look for the reader that is about to come. That saves it the way through the cache.
type head struct {
	mu     sync.Mutex
	extent extent
	// version is that of the cached log when the extent was fetched.
	version int
}

// fetchHead is like fetchIntoCache, but also keeps the extent for a moment, and writes the cache in the background.
func (p *Partition) fetchHead(ctx context.Context, offset int64, maxBytes int) (extent, error) {
	c, version, err := p.fetchUncached(ctx, offset, maxBytes, p.modeAt(offset))
	if c.size == 0 {
		return c, err
	}
	c.lease.share()
	p.s.cachingHead.Lock()
	go func(c extent) {
		defer p.s.cachingHead.Unlock()
		defer c.lease.release()
		p.addToCache(version, c)
	}(c)
	p.head.set(c, version)
	time.AfterFunc(endAge, func() { p.head.set(extent{}, 0) })
	c.batches = nil
	return c, nil
}

func (h *head) set(c extent, version int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.extent.lease.release()
	h.extent = c
	h.version = version
}

// headHas reports whether the head has an offset. The caller must hold its mu.
func (p *Partition) headHas(offset int64) bool {
	return p.head.extent.has(offset) && p.head.version == p.s.cache.version(&p.cached)
}

// takeHead removes the head and returns it, if it has an offset.
func (p *Partition) takeHead(offset int64) (extent, bool) {
	p.head.mu.Lock()
	defer p.head.mu.Unlock()
	if !p.headHas(offset) {
		return extent{}, false
	}
	c := p.head.extent
	p.head.extent = extent{}
	return c, true
}

// sampleHead returns a copy of the batch with an offset, if the head has it.
func (p *Partition) sampleHead(offset int64) (extent, bool) {
	p.head.mu.Lock()
	defer p.head.mu.Unlock()
	if !p.headHas(offset) {
		return extent{}, false
	}
	c, rest := p.head.extent.cut(1)
	for !c.has(offset) {
		c, rest = rest.cut(1)
	}
	c.batches = bytes.Clone(c.batches)
	c.lease = nil
	return c, true
}
