package segment

import (
	"math"
	"math/bits"
	"slices"

	"klogfs/batch"
)

// A suspect is a batch whose base offset may be damaged, which no checksum would show. A gap before a batch proves
// nothing, because logs have real gaps. Neither does a single index entry or checkpoint, which may be wrong itself.
// So witnesses vote for base offsets: the neighbors of the batch, the indexes and the checkpoints.
//
// A base offset is wrong if the batch overlaps with a neighbor or leaves its segment, or if another offset leads by two
// votes. If two batches overlap and nothing tells which one has moved, both are damaged. If no witness speaks for or against
// a gap before the last batch, readers take it as real, klogfs check notes it, and serve and restore prefer an intact replica.
type suspect struct {
	header batch.Header
	// The neighbors leave the batch the offsets from from up to, but not including, to.
	from, to int64
	votes    []vote
}

// A vote says that a batch begins at an offset.
type vote struct {
	base   int64
	weight int
	// weak is set if the witness would say the same if later batches were lost.
	weak bool
}

// lead is how many more votes it takes to decide for one base offset or batch.
const lead = 2

// offsets returns how many offsets the batch takes.
func (s *suspect) offsets() int64 { return int64(s.header.LastOffsetDelta) + 1 }

// fits reports whether the batch has room at a base offset.
func (s *suspect) fits(base int64) bool { return base >= s.from && base <= s.to-s.offsets() }

// count returns the number of votes for a base offset.
func (s *suspect) count(base int64) (n int) {
	for _, v := range s.votes {
		if v.base == base {
			n += v.weight
		}
	}
	return n
}

// addEntry adds the vote of an index entry, which has a last offset relative to the base offset of its segment. If a
// single flipped bit explains a difference, the blame goes to the side that would have it.
func (s *suspect) addEntry(segment int64, relative int32) {
	v := vote{base: segment + int64(relative) + 1 - s.offsets(), weight: 1}
	if oneBitApart(v.base, s.header.BaseOffset) {
		v.weight++
	}
	if oneBitApart(int64(relative), s.header.LastOffset()-segment) {
		v.weight--
	}
	s.votes = append(s.votes, v)
}

// addLater adds the vote of an index entry for a later batch that the log lacks, if its offset lies in the gap before
// this one.
func (s *suspect) addLater(offset int64) {
	inGap := offset >= s.from+s.offsets() && offset < s.header.BaseOffset
	if inGap && s.to == math.MaxInt64 && oneBitApart(s.from, s.header.BaseOffset) {
		s.votes = append(s.votes, vote{base: s.from, weight: 1})
	}
}

// outvoted reports whether another base offset leads over the one in the header.
func (s *suspect) outvoted() bool {
	stated := s.count(s.header.BaseOffset)
	if s.header.BaseOffset < s.from { // it begins before its segment
		stated--
	}
	for _, v := range s.votes {
		if !v.weak && s.fits(v.base) && s.count(v.base) >= stated+lead {
			return true
		}
	}
	return false
}

// onlyContradicted is like outvoted, for a last batch that has no neighbor to vote, because it follows damage. It reports
// whether witnesses have a lower base offset, and none has the start or the end in the header.
func (s *suspect) onlyContradicted() bool {
	stated := s.header.BaseOffset
	if s.count(stated) > 0 || s.count(stated-s.offsets()) > 0 {
		return false
	}
	return slices.ContainsFunc(s.votes, func(v vote) bool { return v.base > s.from && v.base < stated })
}

// proven reports whether more witnesses than the two neighbors agree on another base offset.
func (s *suspect) proven() bool {
	const neighbors = 2
	base := s.likelyBase()
	return base != unknownBase && s.count(base) > neighbors
}

// unknownBase stands for a base offset that no witness tells.
const unknownBase = -1

// likelyBase returns the base offset that the batch most likely had if the one in its header is wrong, or unknownBase.
func (s *suspect) likelyBase() int64 {
	base, best := int64(unknownBase), 0
	for _, v := range s.votes {
		if score := s.score(v.base); score > best {
			base, best = v.base, score
		}
	}
	return base
}

// guilt rates how well a wrong base offset of this batch explains an overlap with a neighbor. It is 0 if the batch has
// no room anywhere else.
func (s *suspect) guilt() int {
	best := 0
	endless := s.to == math.MaxInt64 // then some flipped bit always makes room, which proves nothing
	if base := s.likelyBase(); !endless || s.count(base) >= lead {
		best = s.score(base)
	}
	for bit := range 63 {
		if base := s.header.BaseOffset ^ 1<<bit; !endless || s.count(base) > 0 {
			best = max(best, s.score(base))
		}
	}
	if best == 0 {
		return 0
	}
	const possible = 100 // more than any number of votes
	return possible + best - s.count(s.header.BaseOffset)
}

// score rates a base offset as a replacement for the one in the header. It is 0 if that is impossible.
func (s *suspect) score(base int64) int {
	if base == s.header.BaseOffset || !s.fits(base) {
		return 0
	}
	const striking = 8 // more than a few votes
	score := 1 + s.count(base)
	if s.to-s.from == s.offsets() { // it leaves no gap
		score += striking
	}
	if oneBitApart(base, s.header.BaseOffset) {
		score += striking
	}
	return score
}

func oneBitApart(a, b int64) bool { return bits.OnesCount64(uint64(a^b)) == 1 }
