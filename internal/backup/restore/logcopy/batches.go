package logcopy

import (
	"cmp"
	"context"
	"slices"

	"klogfs/batch"
	"klogfs/logstore/segment"
)

// Batch is a batch with committed records. It is valid only in the function that gets it.
type Batch struct {
	*batch.Header
	w *segment.Walker
	d *batch.Decoding
	// Only the records with offsets from from to below to count.
	from, to int64
}

// Each calls visit for the batches from an offset on, until visit returns false.
func (c *Selection) Each(ctx context.Context, from int64, visit func(*Batch) (more bool, _ error)) error {
	b := Batch{d: batch.NewDecoding(), to: c.End}
	defer b.d.Release()
	err := c.walk(ctx, max(from, c.first()), func(w *segment.Walker) (bool, error) {
		err := w.Err
		if c.log.rewrite {
			if err = c.log.verify(w, b.d); batch.IsCorruption(err) {
				return true, nil
			}
		}
		if h := &w.Header; err != nil || h.Attributes.Control() || h.Magic == batch.Magic && h.Count == 0 || c.isDropped(h) || c.isOld(h) {
			return err == nil, err
		}
		b.Header = &w.Header
		b.w = w
		b.from = max(from, c.firstIn(b.Header))
		return visit(&b)
	})
	return cmp.Or(c.log.checkUnchanged(), err)
}

// HasBetween reports whether a record is selected whose offset is at least from, and below to.
func (c *Selection) HasBetween(ctx context.Context, from, to int64) (found bool, _ error) {
	part := *c
	part.End = min(c.End, to)
	if max(from, c.first()) >= part.End {
		return false, nil
	}
	err := part.Each(ctx, from, func(b *Batch) (bool, error) {
		n, err := b.count()
		found = n > 0
		return !found, err
	})
	return found, err
}

// isWithin reports whether Count is the number of the records that count.
func (b *Batch) isWithin() bool {
	return b.Magic == batch.Magic && b.BaseOffset >= b.from && b.NextOffset() <= b.to
}

// IsWhole reports whether all records of the batch count, and no offsets are missing between them.
func (b *Batch) IsWhole() bool { return b.isWithin() && b.Count-1 == b.LastOffsetDelta }

// AppendTo appends the bytes of the batch, and verifies their checksum.
func (b *Batch) AppendTo(dst []byte) ([]byte, error) {
	dst = slices.Grow(dst, b.Size())
	read := dst[len(dst) : len(dst)+b.Size()]
	if err := b.w.Segment.ReadFull(read, b.w.Pos); err != nil {
		return dst, err
	}
	if copy(read, b.Frame()); !batch.VerifyCRC(read, b.Header) { // the walker may have corrected the frame
		return dst, b.w.Segment.Corruption(b.w.Pos, batch.ErrCRC)
	}
	return dst[:len(dst)+len(read)], nil
}

// Records calls visit for the records that count, until visit returns false.
func (b *Batch) Records(visit func(*batch.Record) bool) error {
	records := &b.d.Records
	if err := b.w.Decode(&b.d.Decoder, records); err != nil {
		return err
	}
	var r batch.Record
	for more := records.Find(b.from, &r); more && r.Offset < b.to && visit(&r); {
		more = records.Next(&r)
	}
	if err := records.Err(); err != nil {
		return b.w.Segment.Corruption(b.w.Pos, err)
	}
	return nil
}
