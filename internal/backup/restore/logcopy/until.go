package logcopy

import (
	"context"

	"klogfs/batch"
)

// HasRecordAtUntil reports whether a copy has a record with exactly the timestamp that was given to Cut.
func (l *Log) HasRecordAtUntil(ctx context.Context) (bool, error) {
	all := Selection{Extent: Extent{Start: l.Start, End: l.End}, log: l}
	return all.HasRecordAtUntil(ctx)
}

// HasRecordAtUntil reports whether a selected record has exactly the timestamp that was given to Cut. It reads only from
// the first batch on that may have one.
func (c *Selection) HasRecordAtUntil(ctx context.Context) (found bool, _ error) {
	until := c.log.until
	from := c.log.End // a selection can end within the batch that has caused the cut
	if c.log.firstAtUntil != nil {
		from = *c.log.firstAtUntil
	}
	err := c.Each(ctx, from, func(b *Batch) (bool, error) {
		if b.MaxTimestamp < until {
			return true, nil
		}
		err := b.Records(func(r *batch.Record) bool {
			found = r.Timestamp == until
			return !found
		})
		return !found, err
	})
	return found, err
}
