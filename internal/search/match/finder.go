package match

import (
	"cmp"
	"math/bits"
	"slices"
)

const (
	maxWidth    = 32  // limits the number of probes
	fastProbes  = 3   // a scan applies this many probes everywhere, and the others only where these pass
	bucketCount = 8   // the bits of a byte
	maxLiterals = 256 // with more, comparing the text with each one of a bucket takes longer than a DFA
)

// A finder searches for several literals in one pass.
//
// It takes a window of the same width from each literal, and divides the literals among eight buckets. A probe looks
// at one byte of a window of the text, and returns the buckets in which a literal allows that byte. The finder compares
// the text only with the literals of the buckets that pass all probes. If there are more than maxLiterals, it
// only applies the probes, so it also finds other text.
type finder struct {
	width   int
	probes  []probe // at least fastProbes, the most selective first
	buckets [bucketCount][]entry
}

// An entry is a literal in a bucket.
type entry struct {
	literal literal
	window  int // where the window starts in the literal
}

// A probe maps the byte at an offset in the window to a bit for each bucket.
type probe struct {
	offset    int
	low, high [16]uint8  // by each half of the byte, for vector instructions; lets more bytes pass than buckets does
	folded    [128]uint8 // by the low seven bits of the byte, for the same purpose
	buckets   [256]uint8
	only      int // the only byte that passes, or -1
}

// newFinder returns a finder for literals that are not empty.
func newFinder(ls literals) *finder {
	f := &finder{width: maxWidth}
	for _, l := range ls {
		f.width = min(f.width, len(l))
	}
	entries, chances := chooseWindows(ls, f.width)
	for i, e := range entries {
		bucket := i * len(f.buckets) / len(entries)
		f.buckets[bucket] = append(f.buckets[bucket], e)
	}
	for offset := range f.width {
		f.probes = append(f.probes, f.newProbe(offset))
	}
	// In a tie the later byte wins, because identifiers tend to differ at the end.
	slices.SortFunc(f.probes, func(a, b probe) int {
		return cmp.Or(cmp.Compare(chances[a.offset], chances[b.offset]), b.offset-a.offset)
	})
	for len(f.probes) < fastProbes {
		f.probes = append(f.probes, f.probes[0])
	}
	if len(ls) > maxLiterals {
		for i := range f.buckets {
			f.buckets[i] = []entry{{}} // the empty literal is everywhere
		}
	}
	return f
}

// chooseWindows picks the rarest window of each literal. It sorts the entries so that similar windows share a bucket,
// and estimates for each offset how likely a probe is to pass.
func chooseWindows(ls literals, width int) (entries []entry, sums []float64) {
	sums = make([]float64, width)
	for _, l := range ls {
		chances, best := l.chances(), 0
		for i := range len(l) - width + 1 {
			if product(chances[i:i+width]) <= product(chances[best:best+width]) {
				best = i
			}
		}
		for offset := range sums {
			sums[offset] += chances[best+offset]
		}
		entries = append(entries, entry{l, best})
	}
	slices.SortFunc(entries, func(a, b entry) int {
		return slices.CompareFunc(a.literal[a.window:], b.literal[b.window:], func(a, b byteSet) int {
			return slices.Compare(a[:], b[:])
		})
	})
	return entries, sums
}

func (f *finder) newProbe(offset int) probe {
	p := probe{offset: offset, only: -1}
	var all byteSet
	for bucket, entries := range f.buckets {
		for _, e := range entries {
			for c := range e.literal[e.window+offset].all {
				p.low[c&15] |= 1 << bucket
				p.high[c>>4] |= 1 << bucket
				p.folded[c&127] |= 1 << bucket
				p.buckets[c] |= 1 << bucket
				all.add(c)
			}
		}
	}
	if passing := slices.Collect(all.all); len(passing) == 1 {
		p.only = int(passing[0])
	}
	return p
}

// Index implements Skipper. It returns the start of the literal whose window comes first in b, or -1.
func (f *finder) Index(b []byte) int {
	for i, windows := 0, len(b)-f.width+1; i < windows; i++ {
		skipped := scan(b[i:], windows-i, f.probes)
		if skipped < 0 {
			break
		}
		i += skipped
		for buckets := passing(b[i:], f.probes); buckets != 0; buckets &= buckets - 1 {
			for _, e := range f.buckets[bits.TrailingZeros8(buckets)] {
				if start := i - e.window; start >= 0 && e.literal.isPrefixOf(b[start:]) {
					return start
				}
			}
		}
	}
	return -1
}

// passing returns the buckets that pass all probes for the window at the start of b.
func passing(b []byte, probes []probe) uint8 {
	buckets := uint8(0xff)
	for i := 0; i < len(probes) && buckets != 0; i++ {
		buckets &= probes[i].buckets[b[probes[i].offset]]
	}
	return buckets
}

// scanGeneric returns the first of the n windows at the start of b that passes all probes, or -1.
func scanGeneric(b []byte, n int, probes []probe) int {
	p0, p1, p2 := &probes[0], &probes[1], &probes[2]
	b0, b1, b2 := b[p0.offset:][:n], b[p1.offset:][:n], b[p2.offset:][:n]
	for i := range n {
		if p0.buckets[b0[i]]&p1.buckets[b1[i]]&p2.buckets[b2[i]] != 0 && passing(b[i:], probes) != 0 {
			return i
		}
	}
	return -1
}
