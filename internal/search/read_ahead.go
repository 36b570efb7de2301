package search

import (
	"context"
	"math"
)

// A fetch from a cluster takes a round trip, and each partition in it costs both sides as much as 100 KB of records. So a merge that
// prints all records spends most of a partition's share on one large fetch, which is still compressed, and cuts small parts from it
// as their lines are needed. If a search selects few records, or ends early, each part is a fetch.

// leastCut is the size of the smallest part that is cut from a fetch, in bytes.
const leastCut = 4 << 10

// gainsFromCutting reports whether the search should cut its parts from larger fetches.
func (s *Search) gainsFromCutting() bool {
	o := &s.opts
	selectsAll := o.Filter.selectsAll() && o.Filter.Where == nil && o.Until == math.MaxInt64
	return s.info.SmallReads > 0 && o.Printer != nil && selectsAll && o.Limit == 0
}

// firstRest is like restSize, before the size of any record is known.
func firstRest(offsets int64) int64 {
	const smallRecord = 128
	return min(max(min(offsets, mostPart)*smallRecord, firstPart), mostPart)
}

// readAhead tells the source how much to fetch for the next parts, but at most rest. The caller must hold mu.
func (s *stream) readAhead(ctx context.Context, rest int64) {
	size := s.partSize
	if s.cutsFetches {
		size = max(size, s.fetchSize())
	}
	s.ReadAhead(ctx, int(min(size, rest)))
}

// fetchSize returns up to three quarters of the partition's share, unless the lines of large batches need them. A large share needs only
// a quarter: the fetches of all partitions then fill a round trip, and new memory is slow.
func (s *stream) fetchSize() int64 {
	const large = 512 << 10
	share := s.memory.share()
	enough := max(share/4, large)
	return min(share*3/4, 2*share-s.held, enough, s.deserved())
}

// deserved returns how much one fetch may have by what was printed so far, because head wants only the first lines.
func (s *stream) deserved() int64 {
	const atFirst, growth = 4 << 20, 16
	if !s.beginsSmall {
		return math.MaxInt64
	}
	return max((atFirst+growth*s.wanted.Load())/s.memory.streams, leastPart)
}
