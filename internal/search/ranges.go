package search

import (
	"cmp"
	"context"
	"io"

	"klogfs/internal/source"
	"klogfs/logstore/format"
	"klogfs/logstore/view"
)

// A Range is the offsets of a log from From up to, but not including, To.
type Range struct {
	Log      source.Reader
	Format   format.Formatter
	From, To int64
}

// A Merger prints ranges of logs in the same order as a Search. The order depends only on the records that are left, so a merge
// can go on from the offsets at which another one has stopped.
type Merger struct {
	Info   source.Info
	Budget *Budget
	// Times selects records by their timestamps. Its offsets are ignored.
	Times view.Selection
	// Wanted is how many bytes of lines the reader is known to want. Without that, the first fetches are small.
	Wanted int64
	// LongestRun, unless it is 0, limits the lines of one call of put to about twice so many bytes, and one more record.
	LongestRun int
	// Report is called for the damage that is skipped, and for records that were deleted meanwhile.
	Report func(error)
}

// Merge calls put with the next lines of the range with an index. They end its records below the offset next, may be empty, and are
// valid only during the call. Merge ends at the first error of a log or of put. The ranges must be sorted by partition.
func (m *Merger) Merge(ctx context.Context, ranges []Range, put func(index int, lines []byte, next int64) error) error {
	opts := Options{Since: m.Times.Since, Until: m.Times.Before, Printer: &Printer{}, SkipCorrupt: m.Info.SkipCorrupt, Report: m.Report}
	s := newSearch(m.Info, opts, m.Budget)
	s.out = newOutput(io.Discard)
	s.isStrict = true
	s.beginsSmall = true
	s.wanted.Store(m.Wanted)
	s.longestRun = cmp.Or(m.LongestRun, s.longestRun)
	s.times.IsStable = m.Times.IsStable
	var spans []span
	var indexes []int
	for i, r := range ranges {
		if r.From < r.To {
			log := source.State{Reader: r.Log, TopicPartition: r.Format.TopicPartition, End: r.To}
			spans = append(spans, span{State: log, at: &position{next: r.From}, format: r.Format})
			indexes = append(indexes, i)
		}
	}
	s.put = func(span int, lines []byte, next int64) error { return put(indexes[span], lines, next) }
	return s.print(ctx, spans)
}
