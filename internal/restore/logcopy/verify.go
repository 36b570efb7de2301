package logcopy

import (
	"context"
	"errors"
	"os"

	"klogfs/batch"
	"klogfs/logstore/segment"
)

// verifyCopy verifies the checksums in the copy of a segment's first bytes. It doesn't read the segment again.
func (w *writer) verifyCopy(ctx context.Context, from *segment.Segment, size int64) (err error) {
	f, err := os.Open(w.files[0].Name())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	batches := batch.NewScanner(f, 0, size)
	for batches.Next() {
		bytes, err := batches.Batch()
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		if !batch.VerifyCRC(bytes, batches.Header()) {
			return from.Corruption(batches.Pos(), batch.ErrCRC)
		}
	}
	if batches.Stop() == batch.Unreadable {
		return batches.Err()
	}
	if batches.End() < size {
		return from.Corruption(batches.End(), batch.ErrLength)
	}
	return nil
}
