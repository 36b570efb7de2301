package search

import (
	"context"
	"errors"
	"fmt"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
)

// A Tracker learns which records are in which bytes of the output.
type Tracker interface {
	// Start gets the offsets at which some partitions begin, before their first lines. An error ends the search.
	Start(ctx context.Context, offsets map[naming.TopicPartition]int64) error
	// Track returns a function that is called before each record of a partition goes to the output, with the size of its text, and
	// the offset after it. The size is 0 for offsets that have no selected record.
	Track(tp naming.TopicPartition) func(size int, next int64)
}

func (s *Search) tracker() Tracker {
	if s.opts.Group == nil {
		return nil
	}
	return s.opts.Group.Tracker
}

// printTracked is like print, for a group that commits.
func (s *Search) printTracked(ctx context.Context, parts []source.State, spans []span) error {
	if err := s.track(ctx, parts); err != nil {
		return err
	}
	if s.batches() != nil {
		return s.printBatches(ctx, spans)
	}
	spans = withoutEmpty(spans)
	s.put = func(lines *Stretch) error {
		text := lines.Text()
		for end, size := range lines.eachRun() {
			spans[end.stream].at.advance(size, end.next)
			if err := s.out.write(text[:size]); err != nil {
				return err
			}
			text = text[size:]
		}
		return nil
	}
	if err := s.print(ctx, spans); err != nil || s.isComplete() {
		return err
	}
	for _, r := range spans {
		r.at.advance(0, r.at.next)
	}
	return nil
}

// track tells the tracker of the partitions whose start has become known.
func (s *Search) track(ctx context.Context, parts []source.State) error {
	starts := map[naming.TopicPartition]int64{}
	for _, p := range parts {
		at := s.positions[positionKey{p.TopicPartition, p.TopicID}]
		earlier := s.tracked[p.TopicPartition]
		isKnown := at.next != unknown || p.Err == nil && p.End == 0
		if earlier == at || !isKnown {
			continue
		}
		if earlier != nil && earlier.next > 0 { // an empty log may get its topic ID with its first record
			return fmt.Errorf("topic %q was deleted and created again: run the command again to read the new one", p.Topic)
		}
		if earlier != nil && at.next > 0 {
			s.notify(s.deletedError(p.TopicPartition, 0, at.next-1))
		}
		at.next = max(at.next, 0)
		s.tracked[p.TopicPartition] = at
		starts[p.TopicPartition] = max(at.next, at.from)
		at.advance = s.tracker().Track(p.TopicPartition)
	}
	if len(starts) == 0 {
		return nil
	}
	return s.tracker().Start(ctx, starts)
}

// stopAtTruncation ends the search after this look. It moves the group back, because other records will get the lost offsets.
func (s *Search) stopAtTruncation(tp naming.TopicPartition, at *position, end int64) {
	s.truncated = fmt.Errorf("%s has lost offsets %d to %d, which group %q has read, as after a restore or an unclean election: "+
		"run the command again to read the records that replace them", tp, end, at.next-1, s.opts.Group.Name)
	at.advance(0, end)
}

// deletedError tells that the offsets from first to last are gone.
func (s *Search) deletedError(tp naming.TopicPartition, first, last int64) error {
	err := fmt.Errorf("%s: offsets %d to %d were deleted before the search got there", tp, first, last)
	if s.tracker() != nil {
		err = fmt.Errorf("%w: %w", err, s.opts.Group.missed(last-first+1))
	}
	return err
}

// missed tells how many records a group will never read. Some of the offsets may have had none.
func (g *Group) missed(offsets int64) error {
	return fmt.Errorf("group %q has missed up to %d records, %w", g.Name, offsets, errMissed)
}

var errMissed = errors.New("which were deleted before it read them")
