package search

import (
	"context"
	"errors"
	"math"
	"slices"

	"klogfs/logstore/layout"
)

// printTail prints the last records of some spans, and moves their positions to where a follower continues.
func (s *Search) printTail(ctx context.Context, spans []span) error {
	err := s.inParallel(ctx, len(spans), func(ctx context.Context, i int) error { return s.endAtHorizon(ctx, &spans[i]) })
	if err != nil {
		return err
	}
	tails := slices.Clone(spans)
	readers, err := s.takeTail(ctx, tails)
	if err != nil {
		return err
	}
	switch isLower, err := s.lowerEnds(ctx, spans); {
	case err != nil:
		return err
	case isLower: // some of the records can't be read yet
		return s.printTail(ctx, spans)
	}
	missed := s.checkTail(ctx, readers)
	for _, b := range readers {
		b.at.begun = b.unread
		b.narrow()
	}
	if err := s.print(ctx, withoutEmpty(slices.Clone(tails))); err != nil {
		return err
	}
	if missed != nil {
		return missed
	}
	for i, r := range spans {
		if r.at.next >= tails[i].End { // no record after that is selected
			r.at.next = r.End
		}
	}
	return nil
}

// takeTail returns readers that have taken the last Tail selected records of all spans together. It is the merge in reverse: it takes
// the latest record from the ends of the partitions, again and again. It keeps no lines, so the search reads these records twice.
func (s *Search) takeTail(ctx context.Context, spans []span) ([]*backReader, error) {
	want := *s.opts.Tail
	share := want / int64(len(spans))
	most := max(s.opts.Memory/4/hitSize/int64(len(spans)), 1)
	readers := make([]*backReader, len(spans))
	for i := range spans {
		step := min(share, most)
		readers[i] = &backReader{span: &spans[i], index: i, unread: spans[i].End, step: step + step/4 + leastStep, most: int(most), bound: math.MaxInt64}
	}
	var waiting queue
	for due := readers; want > 0; {
		if err := s.readBack(ctx, due); err != nil {
			return nil, err
		}
		for _, b := range due {
			waiting = waiting.with(b.turn())
		}
		for due = nil; want > 0 && len(waiting) > 0; {
			b := readers[^waiting[0].stream]
			if len(due) > 0 && !b.canJoin(due[0]) {
				break
			}
			switch {
			case len(b.hits) > 0:
				b.take()
				want--
				waiting.replace(0, b.turn())
				continue
			case b.err != nil:
				if err := s.fail(ctx, b.at, b.err); err != nil {
					return nil, err
				}
			case b.unread > b.at.next:
				due = append(due, b)
			}
			waiting = waiting.withoutFirst()
		}
		if len(due) == 0 {
			break
		}
	}
	return readers, nil
}

// readBack lets some readers take a step.
func (s *Search) readBack(ctx context.Context, readers []*backReader) error {
	err := s.inParallel(ctx, len(readers), func(ctx context.Context, i int) error {
		b := readers[i]
		if b.read(ctx, s); errors.Is(b.err, layout.ErrUnavailable) && !s.follows {
			return b.err // each of the others would wait as long
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, b := range readers {
		s.reportSkipped(b.at, b.notes)
		s.failures.add(b.failures)
	}
	return nil
}
