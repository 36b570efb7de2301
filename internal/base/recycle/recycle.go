// Package recycle keeps buffers of any size for their next user. New memory is slow, because the kernel must clear it. The
// garbage collector frees the buffers that nobody asks for. All functions are safe for concurrent use.
package recycle

import (
	"math/bits"
	"sync"
	"weak"
)

const (
	// Only buffers from leastBytes up to mostBytes are kept.
	leastBytes, mostBytes = 4 << 10, 32 << 20
	// steps is the number of size classes from one power of two to the next.
	stepBits = 3
	steps    = 1 << stepBits
)

// A pool has the buffers of one class. Their capacity is at least the size of the class. A sync.Pool would hide one buffer for
// each processor from the others, and would let the heap grow by what it keeps.
type pool struct {
	mu   sync.Mutex
	free []weak.Pointer[[]byte]
}

var pools [32 * steps]pool

// get returns the newest buffer, or nil.
func (p *pool) get() *[]byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	var newest *[]byte
	for last := len(p.free) - 1; last >= 0 && newest == nil; last-- {
		newest = p.free[last].Value()
		p.free = p.free[:last]
	}
	return newest
}

func (p *pool) put(b []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.free) > 0 && p.free[0].Value() == nil {
		p.free = p.free[1:]
	}
	p.free = append(p.free, weak.Make(&b))
}

// classOf returns the largest class that isn't above a size.
func classOf(size int) int {
	shift := bits.Len(uint(size)) - 1 - stepBits
	return shift*steps + size>>shift - steps
}

func sizeOf(class int) int { return (steps + class%steps) << (class / steps) }

// Get returns a buffer with a length and any content. Its capacity is at most twice that length.
func Get(size int) []byte {
	if size < leastBytes || size > mostBytes {
		return make([]byte, size)
	}
	first := classOf(size-1) + 1
	for class := first; sizeOf(class+1) <= 2*size; class++ {
		if old := pools[class].get(); old != nil {
			return (*old)[:size]
		}
	}
	return make([]byte, size, sizeOf(first))
}

// Put keeps a buffer. Nobody may use any part of it afterwards.
func Put(b []byte) {
	if cap(b) >= leastBytes && cap(b) <= mostBytes {
		pools[classOf(cap(b))].put(b)
	}
}

// Clone returns a copy in a buffer from Get.
func Clone(b []byte) []byte { return append(Get(len(b))[:0], b...) }

// Grow is like slices.Grow, but puts the old buffer back if it needs another one.
func Grow(b []byte, more int) []byte {
	if len(b)+more <= cap(b) {
		return b
	}
	grown := Get(len(b) + max(more, len(b)/2))
	grown = append(grown[:0], b...)
	Put(b)
	return grown
}
