package search

import (
	"context"
	"fmt"
	"math"
	"time"

	"klogfs/batch"
	"klogfs/internal/base/timestamp"
)

// slightDisorder is how far timestamps may be out of order without an error, unless Options.Grace says that. The clocks
// and the batches of several producers cause some disorder in most partitions.
const slightDisorder = 500 * time.Millisecond

// All partitions together are searched for about checkedBytes, so that one stray timestamp doesn't make the search read whole logs.
const checkedBytes, leastCheckedBytes = 64 << 20, 256 << 10

// A tailCheck looks for a selected record that a backReader has left out, although it is newer than some that were taken.
type tailCheck struct {
	*backReader
	// since is the least timestamp of such a record, and budget how many bytes the check may read.
	since, budget int64
	// found is the first such record. isUnsure is set if the budget has ended among newer records that aren't selected.
	found    *hit
	isUnsure bool
}

// checkTail returns an error if timestamps that are out of order have hidden a newer record. Only the logs' indexes can
// tell that: all records that the readers have seen may be in order.
func (s *Search) checkTail(ctx context.Context, readers []*backReader) error {
	taken := takenTimesOf(readers)
	if s.opts.Printer == nil || taken.earliest == nil {
		return nil
	}
	tolerance := slightDisorder.Milliseconds()
	if s.opts.Grace != nil {
		tolerance = s.opts.Grace.Milliseconds()
	}
	budget := max(checkedBytes/int64(len(readers)), leastCheckedBytes)
	var checks []tailCheck
	for _, b := range readers {
		limit := taken.limitFor(b)
		if b.err == nil && b.leftEnd() > b.at.next && limit < s.opts.Until-tolerance {
			checks = append(checks, tailCheck{backReader: b, since: max(limit+tolerance+1, s.opts.Since), budget: budget})
		}
	}
	err := s.inParallel(ctx, len(checks), func(ctx context.Context, i int) error { return checks[i].run(ctx, s) })
	if err != nil {
		return fmt.Errorf("--tail can't check whether timestamps out of order hide a newer record: %w", err)
	}
	return tailError(checks)
}

// takenTimes describes the timestamps of the records that were taken.
type takenTimes struct {
	newest int64
	// earliest is the reader with the earliest turn, or nil if nothing was taken. second is the earliest turn of the others.
	earliest *backReader
	second   int64
}

func takenTimesOf(readers []*backReader) takenTimes {
	t := takenTimes{newest: math.MinInt64, second: math.MaxInt64}
	for _, b := range readers {
		if b.end == 0 {
			continue
		}
		t.newest = max(t.newest, b.newestTaken)
		switch {
		case t.earliest == nil:
			t.earliest = b
		case b.earliestTurn < t.earliest.earliestTurn:
			t.second = t.earliest.earliestTurn
			t.earliest = b
		default:
			t.second = min(t.second, b.earliestTurn)
		}
	}
	return t
}

// limitFor returns the latest timestamp that a reader may have left out. A later record is newer than all that were taken, or
// the merge would print it after a record that was taken from another partition.
func (t takenTimes) limitFor(b *backReader) int64 {
	if b == t.earliest {
		return min(t.newest, t.second)
	}
	return min(t.newest, t.earliest.earliestTurn)
}

// run reads records only if the lookup by time finds a newer one. That one may not be selected, or be a transaction's marker.
func (c *tailCheck) run(ctx context.Context, s *Search) error {
	from, err := c.offsetAt(ctx, c.since)
	if err != nil {
		return err
	}
	visit := func(j *job, recs *batch.Records) error {
		j.only.Since = c.since
		return j.findHits(recs)
	}
	to, sawNewer := c.leftEnd(), false
	s.walk(ctx, walk{span: *c.span, from: max(from, c.at.next), to: to, size: leastPart, visit: visit, passesDamage: true}, func(j *job) bool {
		s.progress.total.Add(j.next - j.only.From)
		if len(j.hits) > 0 {
			c.found = &j.hits[0]
		}
		err = j.err
		sawNewer = sawNewer || j.newest >= c.since
		c.budget -= j.bytes
		c.isUnsure = sawNewer && c.budget <= 0 && j.end < to
		return c.found == nil && err == nil && c.budget > 0
	})
	return err
}

// tailError names the newest of the records that were found. It returns nil if none can be missing.
func tailError(checks []tailCheck) error {
	var newest, unsure *tailCheck
	for i := range checks {
		c := &checks[i]
		switch {
		case c.found != nil && (newest == nil || c.found.timestamp > newest.found.timestamp):
			newest = c
		case c.isUnsure:
			unsure = c
		}
	}
	switch {
	case newest != nil:
		return fmt.Errorf("--tail has left out a newer record, because the timestamps of %s are out of order: "+
			"to see offset %d, use --since %s in place of --tail; to ignore it, allow that much disorder with --grace",
			newest.TopicPartition, newest.found.offset, timestamp.Format(newest.found.timestamp))
	case unsure != nil:
		return fmt.Errorf("--tail may have left out a newer record, because the timestamps of %s are out of order: "+
			"to search for it, use --since %s in place of --tail; to ignore it, allow that much disorder with --grace",
			unsure.TopicPartition, timestamp.Format(unsure.since))
	}
	return nil
}
