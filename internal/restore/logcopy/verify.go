package logcopy

import (
	"context"
	"errors"
	"fmt"
	"os"

	"klogfs/batch"
)

// verifyCopy verifies the checksums in the copy of a kept segment, and that no segment is missing after it. It doesn't read
// the source again.
func (c *copier) verifyCopy(ctx context.Context, i int) (err error) {
	from, size := c.segs[i].Segment, c.keptSize(i)
	f, err := os.Open(c.files[0].Name())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	batches := batch.NewScanner(f, 0, size)
	next, hasGaps := from.Base, c.source.EverCleaned()
	for batches.Next() {
		bytes, err := batches.Batch()
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		h := batches.Header()
		if !batch.VerifyCRC(bytes, h) {
			return from.Corruption(batches.Pos(), batch.ErrCRC)
		}
		if h.NextOffset() <= next { // no checksum covers the base offset
			return from.Corruption(batches.Pos(), batch.ErrOffsetOrder)
		}
		hasGaps = hasGaps || h.LeastOffset() > next || h.Magic == batch.Magic && h.Count <= h.LastOffsetDelta
		next = h.NextOffset()
	}
	if batches.Stop() == batch.Unreadable {
		return batches.Err()
	}
	if batches.End() < size {
		return from.Corruption(batches.End(), batch.ErrLength)
	}
	if i < len(c.kept())-1 && !hasGaps && max(next, c.Start) < from.Next() {
		return from.Corruption(size, fmt.Errorf("offsets %d to %d are missing after it", next, from.Next()-1))
	}
	return nil
}
