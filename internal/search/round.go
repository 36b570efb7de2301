package search

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/batch"
	"klogfs/internal/bucket/objects"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/search/where"
	"klogfs/internal/source"
	"klogfs/internal/source/status"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// A position is what a search remembers about a partition between two rounds.
type position struct {
	// next is the first offset that wasn't searched, or unknown.
	next int64
	// begun is the first offset that the round has read.
	begun int64
	// from is the least offset that can be selected. mustCheckCommit is set while it is a commit that wasn't compared with the log.
	from            int64
	mustCheckCommit bool
	// hasEnded is set if the record there is beyond the horizon.
	hasEnded bool
	// logStart and firstEnd describe the log in the first round. They are 0 for a later partition. logStart is only looked up
	// for Options.Offsets and a commit, and firstEnd is unknown if the partition was unavailable.
	logStart, firstEnd int64
	// truncation is the last one of the log that was applied to next.
	log        source.Reader
	truncation *partition.Truncation
	// reported is the last message. awaySince is when the partition became unavailable, or zero.
	reported   string
	awaySince  time.Time
	formatters format.Formatters
	// advance is the result of Tracker.Track, or nil.
	advance func(size int, next int64)
}

const unknown = -1

type positionKey struct {
	naming.TopicPartition
	topicID string
}

// A span is what a round searches of a partition: from a position, which the merge moves on, up to End.
type span struct {
	source.State
	at *position
	// format has the schemas that are current when the round begins.
	format format.Formatter
	// decoder has them for the filter, even if the format needs none.
	decoder format.Formatter
	// latest, if not nil, has the only offsets that can be selected.
	latest *OffsetSet
}

// round searches the partitions from their positions up to their ends.
func (s *Search) round(ctx context.Context, parts []source.State) error {
	spans := s.spansOf(parts)
	if s.truncated != nil {
		return s.truncated
	}
	if err := s.findStarts(ctx, spans); err != nil {
		return err
	}
	if s.isFirstRound {
		s.reportOutside(parts)
	}
	if s.opts.Group != nil {
		s.reportGroup(parts)
	}
	if s.follows && !s.isFirstRound { // a busy topic nearly always has an open transaction
		return s.printRound(ctx, parts, spans)
	}
	for _, r := range spans {
		r.at.begun = r.at.next
	}
	if err := s.printRound(ctx, parts, spans); err != nil {
		return err
	}
	return s.reportOpen(ctx, parts)
}

// printRound prints the selected records of the spans, whose positions are known.
func (s *Search) printRound(ctx context.Context, parts []source.State, spans []span) error {
	if s.tracker() != nil {
		return s.printTracked(ctx, parts, spans)
	}
	if s.opts.Latest {
		spans = slices.DeleteFunc(spans, func(r span) bool { return r.End == unknown })
		if err := s.keepLatest(ctx, spans); err != nil {
			return err
		}
	}
	if spans = withoutEmpty(spans); s.opts.Tail != nil && s.isFirstRound && len(spans) > 0 {
		return s.printTail(ctx, spans)
	}
	return s.print(ctx, spans)
}

// spansOf returns a span for each partition that may have new records.
func (s *Search) spansOf(parts []source.State) (spans []span) {
	for _, p := range parts {
		r := span{State: s.opts.Offsets.limit(p), at: s.positionOf(p)}
		if r.at.hasEnded {
			continue
		}
		if s.checkPartition(r); r.End <= max(r.at.next, 0) || errors.Is(r.Err, layout.ErrUnavailable) {
			continue
		}
		if r.at.next != unknown { // a follower may still be waiting for the first offset
			r.at.next = max(r.at.next, min(r.at.from, r.End))
		}
		r.format = r.at.formatters.Formatter(s.opts.Format)
		if r.decoder = r.format; s.opts.Filter.Decodes() && !s.opts.Format.Decodes() {
			r.decoder = r.at.formatters.Formatter(format.Decoded)
		}
		spans = append(spans, r)
	}
	return spans
}

func withoutEmpty(spans []span) []span {
	return slices.DeleteFunc(spans, func(r span) bool { return r.at.next >= r.End })
}

// print prints the selected records of some spans that aren't empty.
func (s *Search) print(ctx context.Context, spans []span) error {
	if len(spans) == 0 {
		return nil
	}
	for _, r := range spans {
		s.progress.total.Add(r.End - r.at.next)
		if s.opts.Printer != nil {
			s.opts.Printer.fit(r)
		}
	}
	return s.merge(ctx, spans)
}

// positionOf returns the position of a partition. If the log was truncated, it moves the position back, because other
// records get those offsets.
func (s *Search) positionOf(p source.State) *position {
	key := positionKey{p.TopicPartition, p.TopicID}
	at := s.positions[key]
	if at == nil {
		at = &position{next: unknown, begun: unknown, formatters: format.NewFormatters(p.TopicPartition, s.opts.Schemas, s.opts.SkipCorrupt)}
		s.positions[key] = at
		at.from = s.opts.Offsets.first()
		if s.isFirstRound {
			s.startAtCommit(at, p.TopicPartition)
			if at.firstEnd = p.End; errors.Is(p.Err, layout.ErrUnavailable) {
				at.firstEnd = unknown
			}
		}
	}
	if at.log != p.Reader { // it is new, or a broker has moved it to another directory
		at.log, at.truncation = p.Reader, p.Truncation
	}
	next := at.next
	if at.truncation != nil {
		next, at.truncation = at.truncation.After(next)
	}
	if p.Err == nil {
		next = min(next, max(p.End, p.LogEnd))
	}
	if s.tracker() != nil && next < at.next {
		s.stopAtTruncation(p.TopicPartition, at, next)
	} else if next < at.next {
		s.report(at, fmt.Errorf("%s has lost offsets %d to %d: continuing with the records that replace them", p.TopicPartition, next, at.next-1))
		at.next = next
	}
	return at
}

// checkPartition reports the error of a partition. A follower doesn't report a short absence, such as an election.
func (s *Search) checkPartition(r span) {
	const patience = 5 * time.Second
	away := s.follows && errors.Is(r.Err, layout.ErrUnavailable)
	switch {
	case !away && !r.at.awaySince.IsZero():
		r.at.awaySince, r.at.reported = time.Time{}, ""
	case away && r.at.awaySince.IsZero():
		r.at.awaySince, r.at.reported = time.Now(), ""
	}
	if r.Err != nil && (!away || time.Since(r.at.awaySince) > patience && r.at.reported == "") {
		s.reportFailure(r.at, r.Err)
	}
}

// findStarts finds the positions that are unknown. If that fails for a span, it becomes empty.
func (s *Search) findStarts(ctx context.Context, spans []span) error {
	errs := make([]error, len(spans))
	g, finding := errgroup.WithContext(ctx)
	g.SetLimit(s.info.Readers)
	for i, r := range spans {
		if r.at.next != unknown {
			continue
		}
		g.Go(func() error {
			if errs[i] = s.findStart(finding, r); errors.Is(errs[i], layout.ErrUnavailable) {
				return errs[i] // each of the others would wait as long
			}
			return nil
		})
	}
	away := g.Wait()
	for i, err := range errs {
		if err == nil {
			continue
		}
		spans[i].End = unknown
		if away != nil && !errors.Is(err, away) {
			continue
		}
		if err := s.fail(ctx, spans[i].at, err); err != nil {
			return err
		}
	}
	return nil
}

// fail handles the error at which a partition ends in this round. It returns an error if the whole search ends.
func (s *Search) fail(ctx context.Context, at *position, err error) error {
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case s.isStrict:
		return err
	case errors.Is(err, partition.ErrEndFell): // reportOpen reports the transaction
		return nil
	case errors.Is(err, layout.ErrUnavailable) && !s.follows: // each partition might wait as long
		return err
	case errors.Is(err, where.ErrEndless):
		return err
	}
	s.reportFailure(at, err)
	return nil
}

// reportFailure reports why records can't be read, and what follows from that.
func (s *Search) reportFailure(at *position, err error) {
	switch damaged := batch.IsCorruption(err) || errors.Is(err, partition.ErrLost); {
	case damaged && s.opts.SkipCorrupt:
		s.report(at, skipped(err))
	case s.follows && errors.Is(err, objects.ErrUnavailable): // each partition and each object has its own text for it
		if time.Since(s.outageReported) > time.Minute {
			s.outageReported = time.Now()
			s.notify(fmt.Errorf("%w: waiting for it", err))
		}
	case s.follows && errors.Is(err, layout.ErrUnavailable):
		s.report(at, fmt.Errorf("%w: waiting for it", err))
	case s.follows && errors.Is(err, layout.ErrDeleted):
		s.report(at, err)
	case errors.Is(err, status.ErrIncomplete):
		s.incomplete = true
		s.report(at, err)
		s.skipped[err.Error()] = true // each partition of the topic has this error
	case damaged:
		s.incomplete = true
		s.report(at, fmt.Errorf("%w: the rest of this partition is not searched, unless you use --on-corrupt=skip", err))
	default:
		s.incomplete = true
		s.report(at, err)
	}
}

func skipped(damage error) error { return fmt.Errorf("%w: skipped", damage) }

// report reports a problem of a partition, unless it was the last one. Several jobs may come across the same damage.
func (s *Search) report(at *position, err error) {
	if err.Error() != at.reported && !s.skipped[err.Error()] {
		at.reported = err.Error()
		s.notify(err)
	}
}

func (s *Search) notify(err error) {
	s.hasMissed = s.hasMissed || errors.Is(err, errMissed)
	_ = s.out.flush() // keeps the order on a terminal; Run returns the error
	s.opts.Report(err)
}
