package search

import (
	"iter"
	"math/bits"
	"slices"
)

// The key of a run has its rank, and below that its index: the runs of a stretch are counted share by share.
const (
	indexBits = 16
	indexMask = 1<<indexBits - 1
	mostRank  = 1<<(64-indexBits) - 1
	// The index of each run must fit.
	_ uint = indexMask - stretchBytes/uint(runSize)
)

// A sorter has the memory for sorting the runs of a stretch.
type sorter struct {
	keys, spare []uint64
	counts      []uint32
	// sizes has the length of each run's lines, by its index.
	sizes []int
}

// order returns the keys of all runs in the order of the output.
func (s *Stretch) order() []uint64 {
	keys := slices.Grow(s.sorter.keys[:0], s.runs)[:s.runs]
	sizes := slices.Grow(s.sorter.sizes[:0], s.runs)[:s.runs]
	var index, all uint64
	for _, of := range s.shares {
		start := of.start
		for i := range of.runs {
			rank := s.rank(turn{of.runs[i].timestamp, of.stream})
			keys[index] = rank<<indexBits | index
			sizes[index] = of.runs[i].end - start
			start = of.runs[i].end
			all |= rank
			index++
		}
	}
	s.sorter.keys, s.sorter.sizes = keys, sizes
	return s.sorter.sort(bits.Len64(all))
}

// sort sorts the keys by ranks of some bits. It is a radix sort, so runs with the same rank keep their order.
func (s *sorter) sort(rankBits int) []uint64 {
	widest := max(bits.Len(uint(len(s.keys)))+1, 4) // many more counts than keys would cost more than another pass
	passes := max((rankBits+widest-1)/widest, 1)
	digitBits := (rankBits + passes - 1) / passes
	counts := slices.Grow(s.counts[:0], 1<<digitBits)[:1<<digitBits]
	keys, sorted := s.keys, slices.Grow(s.spare[:0], len(s.keys))[:len(s.keys)]
	for pass := range passes {
		sortByDigit(sorted, keys, counts, uint(indexBits+pass*digitBits))
		keys, sorted = sorted, keys
	}
	s.keys = keys
	s.spare = sorted
	s.counts = counts
	return keys
}

// sortByDigit sorts keys by the digit at a bit. counts has room for each value of the digit.
func sortByDigit(sorted, keys []uint64, counts []uint32, shift uint) {
	mask := uint64(len(counts) - 1)
	shift &= 63
	clear(counts)
	for _, key := range keys {
		counts[key>>shift&mask]++
	}
	var before uint32
	for digit, count := range counts {
		counts[digit] = before
		before += count
	}
	for _, key := range keys {
		place := &counts[key>>shift&mask]
		sorted[*place] = key
		*place++
	}
}

// AppendTo appends the text. It copies share by share, because the processor can't foresee the reads of dozens of texts.
func (s *Stretch) AppendTo(dst []byte) []byte {
	if len(s.shares) == 1 {
		return append(dst, s.shares[0].lines()...)
	}
	keys := s.order()
	places := s.sorter.sizes
	end := len(dst)
	for _, key := range keys {
		size := places[key&indexMask]
		places[key&indexMask] = end
		end += size
	}
	dst = slices.Grow(dst, s.bytes)[:end]
	for _, of := range s.shares {
		start := of.start
		for i := range of.runs {
			copy(dst[places[i]:], of.text[start:of.runs[i].end])
			start = of.runs[i].end
		}
		places = places[len(of.runs):]
	}
	return dst
}

// A place says where the lines of a run end in their stream.
type place struct {
	stream int
	next   int64
}

// eachRun iterates over the runs in their order, with the lengths of their lines.
func (s *Stretch) eachRun() iter.Seq2[place, int] {
	places := make([]place, 0, s.runs)
	for _, of := range s.shares {
		for _, r := range of.runs {
			places = append(places, place{of.stream, r.next})
		}
	}
	return func(yield func(place, int) bool) {
		for _, key := range s.order() {
			if !yield(places[key&indexMask], s.sorter.sizes[key&indexMask]) {
				return
			}
		}
	}
}
