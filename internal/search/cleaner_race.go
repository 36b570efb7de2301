package search

import (
	"context"
	"fmt"
	"math"
)

// A cleanerRace begins when a reader meets a gap. The cleaner may just have removed the only record of a key, in favor of one after the
// reader's end. So the reader goes on to the new end, until a round has no gap, and for as long as it gains on the producers.
type cleanerRace struct {
	// offsets is the length of the last round.
	offsets int64
	// isLost is set if no further round may follow.
	isLost bool
}

func newCleanerRace() *cleanerRace { return &cleanerRace{offsets: math.MaxInt64} }

// begin notes the length of another round.
func (r *cleanerRace) begin(offsets int64) {
	r.isLost = offsets > r.offsets/2
	r.offsets = offsets
}

func outrunError(name string) error {
	return fmt.Errorf("%s is compacted faster than it is read, so keys may be missing: %w", name, ErrCompacted)
}

// raceCleaner searches the records that have come since a round that has met a gap. A group gets them in its next run.
func (s *Search) raceCleaner(ctx context.Context) error {
	if s.opts.Latest || s.opts.Tail != nil || s.opts.Follow || s.tracker() != nil {
		return nil
	}
	s.isFirstRound = false
	for race := newCleanerRace(); s.metGap.Swap(false) && !s.incomplete && !s.isComplete(); {
		parts, err := s.awaitPartitions(ctx)
		if err != nil {
			return err
		}
		spans := s.spansOf(parts)
		if err := s.findStarts(ctx, spans); err != nil {
			return err
		}
		spans = withoutEmpty(spans)
		if race.isLost && len(spans) > 0 {
			return outrunError(spans[0].Topic)
		}
		var added int64
		for _, r := range spans {
			added += r.End - r.at.next
		}
		race.begin(added)
		if err := s.print(ctx, spans); err != nil {
			return err
		}
	}
	return nil
}
