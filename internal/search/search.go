package search

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/semaphore"

	"klogfs/internal/match"
	"klogfs/logstore"
)

// Options say what a search finds, and how it prints that.
type Options struct {
	// Topics must be those that the source selects.
	Topics Topics
	// Records are selected from the time Since up to, but not including, Until, in milliseconds since 1970. Without
	// bounds, these are math.MinInt64 and math.MaxInt64.
	Since, Until int64
	// Grace, if not nil, is how much the timestamps of a partition may be out of order. Then a partition ends at its first
	// record that is so long after Until. Otherwise all later records must be read.
	Grace  *time.Duration
	Filter Filter
	// Printer formats the records. If it is nil, they are only counted.
	Printer *Printer
	// Limit is the number of records after which the search ends, or 0 for all.
	Limit int64
	// Follow makes the search wait for new records, partitions and topics, until the clock shows Until plus Grace.
	Follow bool
	// SkipCorrupt skips damaged batches. Otherwise a partition ends at its first one.
	SkipCorrupt bool
	// Timeout is how long the search waits at its start for partitions that are unavailable.
	Timeout time.Duration
	// Memory limits the lines that wait for their turn, in bytes. 0 means DefaultMemory. One line may exceed that.
	Memory int64
	// Report is called with each problem that doesn't end the search.
	Report func(error)
}

// ErrIncomplete is returned if some partitions weren't searched to their end. The reasons were reported.
var ErrIncomplete = errors.New("some records can't be read")

// Search is a search that can be run once.
type Search struct {
	source Source
	opts   Options
	times  logstore.Selection
	// horizon is the timestamp at which a partition ends.
	horizon  int64
	literals []*match.Pattern
	readers  *semaphore.Weighted
	progress progress

	// These belong to the goroutine of Run.
	out        *output
	positions  map[positionKey]*position
	found      int64
	incomplete bool
	// waiting is set if a partition was unavailable in this round.
	waiting bool
}

// New returns a search that prints to out.
func New(source Source, opts Options, out io.Writer) *Search {
	opts.Memory = cmp.Or(opts.Memory, DefaultMemory)
	s := &Search{
		source: source, opts: opts, times: logstore.Everything(), horizon: math.MaxInt64, literals: opts.Filter.literals(),
		readers: semaphore.NewWeighted(int64(source.Readers())), out: newOutput(out), positions: map[positionKey]*position{},
	}
	s.times.Since, s.times.Before = opts.Since, opts.Until
	if opts.Grace != nil {
		s.horizon = max(opts.Until, opts.Until+opts.Grace.Milliseconds()) // the sum may overflow
	}
	return s
}

// Run searches, and returns the number of records that it has printed or counted, also after an error.
func (s *Search) Run(ctx context.Context) (found int64, err error) {
	err = s.run(ctx)
	if err = cmp.Or(s.out.flush(), err); err == nil && s.incomplete {
		err = ErrIncomplete
	}
	if s.isComplete() {
		s.found = s.opts.Limit // a count grows by many at a time
	}
	return s.found, err
}

func (s *Search) isComplete() bool { return s.opts.Limit > 0 && s.found >= s.opts.Limit }

func (s *Search) run(ctx context.Context) error {
	begun := time.Now()
	parts, err := s.awaitPartitions(ctx)
	if err == nil {
		err = s.opts.Topics.checkFound(parts)
	}
	var listing position
	for pause := leastPause; err == nil; {
		if err = s.round(ctx, parts); err != nil || !s.followsAfter(begun) {
			break
		}
		s.waiting = false
		s.progress.following.Store(true)
		if err = cmp.Or(s.out.flush(), sleep(ctx, pause)); err == nil {
			begun = time.Now()
			if parts, err = s.source.Partitions(ctx); errors.Is(err, ErrUnavailable) {
				err = s.fail(ctx, &listing, err)
			}
			pause = min(max(pausePerLook*time.Since(begun), leastPause), mostPause)
		}
	}
	return err
}

// The pause between two looks at the partitions is some times as long as a look takes, because there may be thousands.
const (
	leastPause, mostPause = 50 * time.Millisecond, 2 * time.Second
	pausePerLook          = 20
)

// followsAfter reports whether another round comes after one that began at a time.
func (s *Search) followsAfter(begun time.Time) bool {
	end := s.opts.Until
	if s.opts.Grace != nil {
		end = s.horizon
	}
	return s.opts.Follow && !s.incomplete && !s.isComplete() && (s.waiting || begun.UnixMilli() < end)
}

// awaitPartitions returns the partitions when all are available, or after the timeout. A follower waits for them later.
func (s *Search) awaitPartitions(ctx context.Context) ([]Partition, error) {
	const pause = 250 * time.Millisecond
	unavailable := func(p Partition) bool { return errors.Is(p.Err, ErrUnavailable) }
	for begun := time.Now(); ; {
		parts, err := s.source.Partitions(ctx)
		if err != nil || s.opts.Follow || !slices.ContainsFunc(parts, unavailable) || time.Since(begun) >= s.opts.Timeout {
			return parts, err
		}
		if err := sleep(ctx, pause); err != nil {
			return nil, err
		}
	}
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
