package logcopy

import (
	"context"
	"slices"

	"klogfs/batch"
)

// Held describes what a selection leaves to the next one.
type Held struct {
	// Transactions counts the open ones. Records counts their records, and the committed records that wait for them.
	Transactions int
	Records      int64
}

// holdBack ends the selection at the last stable offset, as for a consumer of committed records. open has the transactions
// that are open at the end of the log.
func (c *Selection) holdBack(ctx context.Context, open map[int64]*transaction) error {
	stable := c.End
	for producer, t := range open {
		stable = min(stable, max(t.first, c.Start))
		c.Held.Transactions++
		c.Held.Records += t.Records
		c.end(open, producer, false, c.End)
	}
	if stable < c.Fresh { // a late transaction is still open
		c.Held.Records += c.Records
		c.Totals = Totals{}
		c.Extent = Extent{Start: c.Fresh, End: c.Fresh, Fresh: c.Fresh}
		return nil
	}
	if err := c.subtractFrom(ctx, stable); err != nil {
		return err
	}
	for producer, marker := range c.lastCommits {
		if marker >= stable && !c.dropsAt(producer, stable) {
			c.Commits = append(c.Commits, producer)
		}
	}
	slices.Sort(c.Commits)
	c.End = stable
	c.after = min(c.after, stable)
	return nil
}

// subtractFrom moves the records from an offset on from the totals to Held.
func (c *Selection) subtractFrom(ctx context.Context, offset int64) error {
	return c.Each(ctx, offset, func(b *Batch) (bool, error) {
		records, err := b.count()
		if records > 0 {
			c.Records -= records
			c.Batches--
			c.Bytes -= int64(b.Size())
			c.Held.Records += records
		}
		return true, err
	})
}

// dropsAt reports whether a producer has a transaction around an offset that isn't selected.
func (c *Selection) dropsAt(producer, offset int64) bool {
	for _, r := range c.dropped[producer] {
		if r.From < offset && offset <= r.To {
			return true
		}
	}
	return false
}

// count returns the number of the records that count.
func (b *Batch) count() (n int64, _ error) {
	if b.isWithin() {
		return int64(b.Count), nil
	}
	err := b.Records(func(*batch.Record) bool {
		n++
		return true
	})
	return n, err
}
