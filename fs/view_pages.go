package fs

import (
	"slices"
	"sync"
)

// pagesPastEnd has the last reads with which the kernel has wanted pages after the end of a text, as it does for sendfile(2) while
// it has unknownSize. It takes the first short answer for the end of the file, and may get the answers in any order. So reading
// ahead past the end must fail, which does no harm. If a program itself reads there, the kernel asks again for that page.
type pagesPastEnd struct {
	mu      sync.Mutex
	refused []byteRange
}

type byteRange struct{ from, to int64 }

// refuses notes a read, and reports whether it must fail.
func (p *pagesPastEnd) refuses(off int64, size int) bool {
	const kept = 64
	p.mu.Lock()
	defer p.mu.Unlock()
	if slices.ContainsFunc(p.refused, func(r byteRange) bool { return off >= r.from && off < r.to }) {
		return false
	}
	p.refused = append(p.refused[max(len(p.refused)-kept, 0):], byteRange{off, off + int64(size)})
	return true
}
