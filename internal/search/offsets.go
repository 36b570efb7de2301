package search

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"klogfs/batch"
	"klogfs/internal/source"
	"klogfs/logstore/layout"
)

// Offsets selects the same offsets of each partition. The zero value selects all.
type Offsets struct {
	// From and To may be nil. To is the first offset that isn't selected.
	From, To *int64
	// Last, if not nil, selects from so many offsets before the end that a log has when the search starts.
	Last *int64
}

// limit ends a log at To. A problem beyond that doesn't concern the search.
func (o *Offsets) limit(p source.State) source.State {
	if o.To != nil && p.End >= *o.To && !errors.Is(p.Err, layout.ErrUnavailable) {
		p.End, p.Err = *o.To, nil
	}
	return p
}

// first returns the least offset that From allows.
func (o *Offsets) first() int64 {
	if o.From == nil {
		return 0
	}
	return *o.From
}

// hasReachedTo reports whether no more records of some partitions can be selected.
func (s *Search) hasReachedTo(parts []source.State) bool {
	to := s.opts.Offsets.To
	return to != nil && len(parts) > 0 && !slices.ContainsFunc(parts, func(p source.State) bool {
		return max(s.positions[positionKey{p.TopicPartition, p.TopicID}].next, 0) < *to
	})
}

// findStart sets the position of a partition that wasn't searched yet.
func (s *Search) findStart(ctx context.Context, r span) error {
	start, err := r.offsetAt(ctx, s.opts.Since)
	if err != nil {
		return err
	}
	last := s.opts.Offsets.Last
	if s.opts.Tail != nil && !s.isFirstRound { // it has missed the choice of the last records
		last = new(int64)
	}
	if last != nil {
		end := r.at.firstEnd
		if end == unknown {
			if end, err = r.offsetAt(ctx, s.begun.UnixMilli()); err != nil {
				return err
			}
		}
		start = max(start, end-*last)
	}
	if r.at.mustCheckCommit || s.isFirstRound && s.opts.Offsets != (Offsets{}) {
		if r.at.logStart, err = r.LogStartOffset(ctx); err != nil {
			return err
		}
	}
	r.at.next = min(max(start, r.at.from), r.End)
	return nil
}

// offsetAt returns the offset of the first record at or after a time, or the end. If damage hides that, it returns the
// start of the log, and the search will come across the damage.
func (r span) offsetAt(ctx context.Context, timestamp int64) (offset int64, err error) {
	if timestamp >= 0 {
		offset, err = r.OffsetForTime(ctx, timestamp)
	}
	switch {
	case timestamp < 0 || batch.IsCorruption(err):
		return r.LogStartOffset(ctx)
	case errors.Is(err, layout.ErrNoRecord):
		return r.End, nil
	}
	return offset, err
}

// reportOutside reports the partitions that don't have the first of the selected offsets.
func (s *Search) reportOutside(parts []source.State) {
	var deleted, missing []error
	o := s.opts.Offsets
	for _, p := range parts {
		start := s.positions[positionKey{p.TopicPartition, p.TopicID}].logStart
		switch {
		case p.Err != nil:
		case o.From != nil && *o.From < start:
			deleted = append(deleted, fmt.Errorf("%s no longer has offset %d: its log starts at offset %d", p.TopicPartition, *o.From, start))
		case o.To != nil && *o.To > 0 && *o.To <= start:
			deleted = append(deleted, fmt.Errorf("%s no longer has offsets before %d: its log starts at offset %d", p.TopicPartition, *o.To, start))
		case o.From != nil && (*o.From > p.End || *o.From == p.End && !s.follows):
			missing = append(missing, fmt.Errorf("%s has no offset %d yet: its log ends before offset %d", p.TopicPartition, *o.From, p.End))
		}
	}
	const most = 3
	for _, all := range [][]error{deleted, missing} {
		if len(all) > most {
			all = []error{fmt.Errorf("%w; %d other partitions don't have it either", all[0], len(all)-1)}
		}
		for _, err := range all {
			s.notify(err)
		}
	}
}

// endAtHorizon ends a span at its first record beyond the horizon, without reading the records before that.
func (s *Search) endAtHorizon(ctx context.Context, r *span) error {
	if s.horizon == math.MaxInt64 {
		return nil
	}
	from, err := r.offsetAt(ctx, s.horizon)
	if err != nil { // the search ends at the horizon anyway, and reports what keeps it from reading
		from = r.at.next
	}
	s.walk(ctx, walk{span: *r, from: max(from, r.at.next), to: r.End, size: leastPart, visit: (*job).seekHorizon, passesDamage: true}, func(j *job) bool {
		if j.isLast {
			r.End = j.end
		}
		return !j.isLast // the search comes across an error again, if it concerns it
	})
	return ctx.Err()
}

// seekHorizon only looks for the end of the partition.
func (j *job) seekHorizon(recs *batch.Records) error {
	j.findHorizon(recs)
	return nil
}
