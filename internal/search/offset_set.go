package search

import (
	"math"
	"slices"
)

// An offsetSet needs about two bytes for each of its offsets, or one bit for each offset in their range if that is less. A
// compacted log can have billions of offsets and few records.
type offsetSet struct {
	pages map[int64]*offsetPage
	// All offsets are from first up to end.
	first, end int64
}

const pageOffsets = 1 << 16

// An offsetPage has the lower 16 bits of some offsets in a list, or in a bitmap if the list would be larger.
type offsetPage struct {
	list []uint16
	bits *[pageOffsets / 8]byte
}

func newOffsetSet() *offsetSet {
	return &offsetSet{pages: map[int64]*offsetPage{}, first: math.MaxInt64}
}

func (s *offsetSet) add(offset int64) {
	s.first, s.end = min(s.first, offset), max(s.end, offset+1)
	p := s.pages[offset/pageOffsets]
	if p == nil {
		p = new(offsetPage)
		s.pages[offset/pageOffsets] = p
	}
	if p.bits != nil {
		p.set(uint16(offset))
	} else if p.list = append(p.list, uint16(offset)); 2*len(p.list) >= len(p.bits) {
		p.bits = new([pageOffsets / 8]byte)
		for _, n := range p.list {
			p.set(n)
		}
		p.list = nil
	}
}

func (p *offsetPage) set(n uint16) { p.bits[n/8] |= 1 << (n % 8) }

// sort must be called between add and has.
func (s *offsetSet) sort() {
	for _, p := range s.pages {
		slices.Sort(p.list)
	}
}

// has is safe for concurrent use.
func (s *offsetSet) has(offset int64) bool {
	p, n := s.pages[offset/pageOffsets], uint16(offset)
	switch {
	case p == nil:
		return false
	case p.bits != nil:
		return p.bits[n/8]&(1<<(n%8)) != 0
	}
	_, found := slices.BinarySearch(p.list, n)
	return found
}

// countBetween returns how many offsets are from one up to another. It is safe for concurrent use.
func (s *offsetSet) countBetween(from, to int64) (n int) {
	for start := from - from%pageOffsets; start < to; start += pageOffsets {
		p, low, high := s.pages[start/pageOffsets], max(from-start, 0), min(to-start, pageOffsets)
		switch {
		case p == nil:
		case p.bits == nil:
			for _, i := range p.list {
				if int64(i) >= low && int64(i) < high {
					n++
				}
			}
		default:
			for i := low; i < high; i++ {
				n += int(p.bits[i/8] >> (i % 8) & 1)
			}
		}
	}
	return n
}
