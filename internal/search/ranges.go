package search

import (
	"cmp"
	"context"
	"errors"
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
	// Only, unless it is nil, has the only offsets that are selected. It is a result of Merger.Latest.
	Only *OffsetSet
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

// Merge calls put with the next lines. They may be empty, and are valid only during the call. Merge ends at the first error of a log
// or of put. The ranges must be sorted by partition.
func (m *Merger) Merge(ctx context.Context, ranges []Range, put func(lines *Stretch) error) error {
	s := m.newSearch()
	s.beginsSmall = true
	s.wanted.Store(m.Wanted)
	s.longestRun = cmp.Or(m.LongestRun, s.longestRun)
	var spans []span
	var indexes []int
	for i, r := range ranges {
		if r.From < r.To {
			spans = append(spans, r.span())
			indexes = append(indexes, i)
		}
	}
	s.put = func(lines *Stretch) error {
		lines.indexes = indexes
		return put(lines)
	}
	return s.print(ctx, spans)
}

func (m *Merger) newSearch() *Search {
	opts := Options{Since: m.Times.Since, Until: m.Times.Before, Printer: &Printer{}, SkipCorrupt: m.Info.SkipCorrupt, Report: m.Report}
	s := newSearch(m.Info, opts, m.Budget)
	s.out = newOutput(io.Discard)
	s.isStrict = true
	s.times.IsStable = m.Times.IsStable
	return s
}

func (r Range) span() span {
	log := source.State{Reader: r.Log, TopicPartition: r.Format.TopicPartition, End: r.To}
	return span{State: log, at: &position{next: r.From}, format: r.Format, latest: r.Only}
}

// Latest has what Options.Latest selects in some ranges.
type Latest struct {
	// Offsets has those of each range, and Ends tells up to where it was read.
	Offsets []*OffsetSet
	Ends    []int64
	// Warning says what was left out, or is nil.
	Warning error
}

// Latest finds the newest record of each key in all partitions of a topic, with some bytes of memory. It may go on beyond the ranges,
// up to the ends that newEnds returns.
func (m *Merger) Latest(ctx context.Context, ranges []Range, memory int64, newEnds func(context.Context) ([]int64, error)) (Latest, error) {
	k := keySearch{Search: m.newSearch(), partitions: map[string]int{}, memory: memory, newEnds: newEnds}
	for _, r := range ranges {
		k.spans = append(k.spans, r.span())
		k.partitions[r.Format.Topic]++
	}
	if err := k.find(ctx); err != nil {
		return Latest{}, err
	}
	found := Latest{Warning: errors.Join(k.latestWarnings()...)}
	for _, r := range k.spans {
		found.Offsets = append(found.Offsets, r.latest)
		found.Ends = append(found.Ends, r.End)
	}
	return found, nil
}
