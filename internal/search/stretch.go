package search

import (
	"iter"
	"math"
	"math/bits"
)

// stretchBytes limits the lines and runs of a stretch, so that they stay in the processor's cache while they are sorted.
const stretchBytes = 256 << 10

// A Stretch has the lines of all streams for some time. Sorting them together is several times as fast as taking each from a queue.
type Stretch struct {
	heads []head
	// waiting has the next turn of each head.
	waiting queue
	// most limits the bytes of lines and runs, unless there is only one run.
	most int
	// width is the greatest rank that the last stretch could have. It adapts to the rate of the records.
	width uint64
	// streamBits is enough for the index of any stream. first is the timestamp of the first run.
	streamBits int
	first      int64

	// indexes has the index of each stream's Range, if a Merger has made the stretch.
	indexes []int

	shares      []share
	bytes, runs int
	sorter      sorter
	text        []byte
}

// A share is what a stretch has of one stream.
type share struct {
	stream int
	// place is the stream's index in the queue.
	place int
	runs  []run
	// The lines begin at start in the job's text.
	text  []byte
	start int
}

func (s *share) last() *run    { return &s.runs[len(s.runs)-1] }
func (s *share) lines() []byte { return s.text[s.start:s.last().end] }

func newStretch(heads []head, most int) *Stretch {
	return &Stretch{heads: heads, most: most, width: mostRank, streamBits: bits.Len(uint(len(heads) - 1))}
}

// rank returns a number that has the order of the turns, from the first one of the stretch on. It is mostRank if that is too far away.
func (s *Stretch) rank(t turn) uint64 {
	later := uint64(t.timestamp - s.first)
	if later > mostRank>>s.streamBits {
		return mostRank
	}
	return later<<s.streamBits | uint64(t.stream)
}

func (s *Stretch) turnOf(rank uint64) turn {
	return turn{s.first + int64(rank>>s.streamBits), int(rank & (1<<s.streamBits - 1))}
}

// moveOn replaces the lines by the next ones, up to the last turn of the job that ends first. It returns false if there are none.
func (s *Stretch) moveOn(last turn, mostRuns int64) bool {
	if len(s.heads[s.waiting[0].stream].runs) == 0 {
		return false
	}
	s.first = s.waiting[0].timestamp
	start := s.rank(s.waiting[0])
	if s.bytes+s.runs*runSize < s.most/2 {
		s.width = min(2*s.width+1, mostRank)
	}
	for {
		width := min(s.width, s.rank(last)-start)
		if s.collect(s.turnOf(start+width), mostRuns) {
			break
		}
		if width == 0 {
			s.shorten(mostRuns)
			break
		}
		s.width = width / 2
	}
	s.take()
	return true
}

// collect finds the runs up to a turn. It returns false as soon as they are too many.
func (s *Stretch) collect(bound turn, mostRuns int64) bool {
	s.shares = append(s.shares[:0], share{place: 0})
	s.bytes, s.runs = 0, 0
	for i := 0; i < len(s.shares); i++ {
		place := s.shares[i].place
		stream := s.waiting[place].stream
		h := &s.heads[stream]
		s.shares[i] = share{stream, place, runsUpTo(h.runs, stream, bound), h.text, h.printed}
		if found := &s.shares[i]; len(found.runs) > 0 {
			s.bytes += len(found.lines())
			s.runs += len(found.runs)
		}
		if !s.fits(mostRuns) {
			return false
		}
		for child := 2*place + 1; child < min(2*place+3, len(s.waiting)); child++ {
			if !bound.before(s.waiting[child]) {
				s.shares = append(s.shares, share{place: child})
			}
		}
	}
	return true
}

func (s *Stretch) fits(mostRuns int64) bool {
	return s.bytes+s.runs*runSize <= s.most && int64(s.runs) <= mostRuns
}

// runsUpTo returns the runs of a stream up to a turn, or else more than fit into a stretch. A binary search would wait for memory.
func runsUpTo(runs []run, stream int, bound turn) []run {
	runs = runs[:min(len(runs), stretchBytes/runSize+1)]
	for i := range runs {
		if bound.before(turn{runs[i].timestamp, stream}) {
			return runs[:i]
		}
	}
	return runs
}

// shorten is for a stream that has too many runs with one timestamp.
func (s *Stretch) shorten(mostRuns int64) {
	for only := &s.shares[0]; s.runs > 1 && !s.fits(mostRuns); {
		s.runs /= 2
		only.runs = only.runs[:s.runs]
		s.bytes = len(only.lines())
	}
}

// take removes the shares from their heads. A head without further runs stays first in the queue.
func (s *Stretch) take() {
	for i := len(s.shares) - 1; i >= 0; i-- { // children come before their parents
		taken := &s.shares[i]
		if len(taken.runs) == 0 {
			s.shares = append(s.shares[:i], s.shares[i+1:]...)
			continue
		}
		h := &s.heads[taken.stream]
		h.runs = h.runs[len(taken.runs):]
		h.printed = taken.last().end
		next := h.last
		if len(h.runs) > 0 {
			next = h.runs[0].timestamp
		}
		s.waiting.replace(taken.place, turn{next, taken.stream})
	}
}

// count returns the number of records, and whether a run stands for a failure.
func (s *Stretch) count() (records int64, hasFailure bool) {
	least := int64(math.MaxInt64)
	for i := range s.shares {
		for _, r := range s.shares[i].runs {
			records += r.records
			least = min(least, r.records)
		}
	}
	return records, least == 0
}

// Size returns the length of the text.
func (s *Stretch) Size() int { return s.bytes }

// Offsets iterates over the indexes of the ranges that have moved on, and the offsets below which they have no more lines.
func (s *Stretch) Offsets() iter.Seq2[int, int64] {
	return func(yield func(int, int64) bool) {
		for i := range s.shares {
			if !yield(s.indexes[s.shares[i].stream], s.shares[i].last().next) {
				return
			}
		}
	}
}

// Text returns the lines in their order.
func (s *Stretch) Text() []byte {
	if len(s.shares) == 1 {
		return s.shares[0].lines()
	}
	s.text = s.AppendTo(s.text[:0])
	return s.text
}
