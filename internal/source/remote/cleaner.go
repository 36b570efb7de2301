package remote

import (
	"bytes"
	"context"

	"klogfs/batch"
)

// firstBatch is the batch with which a leader's log begins.
type firstBatch struct {
	isKnown bool
	offset  int64
	// sinceEnd is where the log ended when it was first seen to begin so.
	sinceEnd int64
}

// noteFirst notes the answer to a fetch from the log start.
func (l *logState) noteFirst(c extent) {
	h, err := batch.ParseHeader(c.batches)
	hasBatch := err == nil
	if hasBatch && (!l.first.isKnown || l.first.offset != h.BaseOffset) {
		l.first = firstBatch{isKnown: true, offset: h.BaseOffset, sinceEnd: l.end}
	}
}

// Cleanings counts the fetches with a gap. A broker doesn't tell when the records were removed.
func (p *Partition) Cleanings() int64 { return p.gaps.Load() }

// HasKept implements source.Partition. The cleaner collects keys in the order of their offsets, and then rewrites the oldest segment
// first. So it has made no use of the records from an offset on, while that segment still has the key of the first of them.
func (p *Partition) HasKept(ctx context.Context, end int64) (bool, error) {
	if p.Cleanings() == 0 || p.state().end <= end {
		return true, nil
	}
	hasKey, err := p.beginsWithKeyAt(ctx, end)
	if batch.IsCorruption(err) { // it must fail only the reads of its own offsets
		return false, nil
	}
	first := p.state().first
	isSameSegment := first.isKnown && first.sinceEnd <= end
	return hasKey && isSameSegment, err
}

// beginsWithKeyAt reports whether the first fetch of the log has an older record with the key of the one at an offset.
func (p *Partition) beginsWithKeyAt(ctx context.Context, offset int64) (hasKey bool, err error) {
	var key []byte
	err = p.eachFreshRecord(ctx, offset, 1, func(h *batch.Header, rec *batch.Record) {
		if rec.Offset == offset && !h.Attributes.Transactional() { // an aborted record replaces none
			key = bytes.Clone(rec.Key)
		}
	})
	if err != nil || len(key) == 0 {
		return false, err
	}
	err = p.eachFreshRecord(ctx, p.state().start, scanBytes, func(_ *batch.Header, rec *batch.Record) {
		hasKey = hasKey || rec.Offset < offset && bytes.Equal(rec.Key, key)
	})
	return hasKey, err
}

// eachFreshRecord calls a function for the records of one fetch. The cache may have records that are gone.
func (p *Partition) eachFreshRecord(ctx context.Context, from int64, maxBytes int, f func(*batch.Header, *batch.Record)) error {
	c, _, err := p.fetchUncached(ctx, from, maxBytes, p.modeAt(from))
	if err != nil {
		return err
	}
	defer c.lease.release()
	return p.eachBatch(ctx, c.batches, func(recs *batch.Records) error {
		var rec batch.Record
		for recs.Next(&rec) {
			f(&recs.Header, &rec)
		}
		return nil
	})
}
