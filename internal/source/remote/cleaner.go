package remote

import (
	"bytes"
	"context"

	"klogfs/batch"
)

// Cleanings counts the fetches with a gap. A broker doesn't tell when the records were removed.
func (p *Partition) Cleanings() int64 { return p.gaps.Load() }

// HasKept implements source.Partition. The cleaner collects keys in the order of their offsets, and then rewrites the oldest segment
// first. So it has made no use of the records from an offset on, as long as the log begins with one that the first of them replaces.
func (p *Partition) HasKept(ctx context.Context, end int64) (hasKept bool, err error) {
	log := p.state()
	if p.Cleanings() == 0 || log.end <= end {
		return true, nil
	}
	var key []byte
	err = p.eachFreshRecord(ctx, end, 1, func(rec *batch.Record) {
		if key == nil {
			key = bytes.Clone(rec.Key)
		}
	})
	if err != nil || key == nil {
		return false, err
	}
	err = p.eachFreshRecord(ctx, log.start, scanBytes, func(rec *batch.Record) {
		hasKept = hasKept || rec.Offset < end && rec.Key != nil && bytes.Equal(rec.Key, key)
	})
	return hasKept, err
}

// eachFreshRecord calls a function for the records of one fetch. The cache may have records that are gone.
func (p *Partition) eachFreshRecord(ctx context.Context, from int64, maxBytes int, f func(*batch.Record)) error {
	c, _, err := p.fetchUncached(ctx, from, maxBytes, p.modeAt(from))
	if err != nil {
		return err
	}
	defer c.lease.release()
	return p.eachBatch(ctx, c.batches, func(recs *batch.Records) error {
		for rec := new(batch.Record); recs.Next(rec); {
			if rec.Offset >= from {
				f(rec)
			}
		}
		return nil
	})
}
