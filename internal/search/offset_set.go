package search

import (
	"math"
	"slices"
)

// An OffsetSet needs about two bytes for each of its offsets, or one bit for each offset in their range if that is less. A
// compacted log can have billions of offsets and few records.
type OffsetSet struct {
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

func newOffsetSet() *OffsetSet {
	return &OffsetSet{pages: map[int64]*offsetPage{}, first: math.MaxInt64}
}

func (s *OffsetSet) add(offset int64) {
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

// Bounds returns the first offset, and the one after the last. For an empty set, both are 0.
func (s *OffsetSet) Bounds() (first, end int64) { return min(s.first, s.end), s.end }

// Memory returns about how many bytes the set takes.
func (s *OffsetSet) Memory() int64 {
	const overhead = 64
	bytes := overhead
	for _, p := range s.pages {
		bytes += overhead + 2*cap(p.list)
		if p.bits != nil {
			bytes += len(p.bits)
		}
	}
	return int64(bytes)
}

func (p *offsetPage) set(n uint16) { p.bits[n/8] |= 1 << (n % 8) }

// sort must be called between add and has.
func (s *OffsetSet) sort() {
	for _, p := range s.pages {
		slices.Sort(p.list)
	}
}

// has is safe for concurrent use.
func (s *OffsetSet) has(offset int64) bool {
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
func (s *OffsetSet) countBetween(from, to int64) (n int) {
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
