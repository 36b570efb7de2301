package logcopy

import (
	"context"
	"errors"
	"fmt"
	"os"

	"klogfs/batch"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// sequence follows the offsets of a segment's batches.
type sequence struct {
	start   int64 // the log start offset
	next    int64 // the offset after the last batch
	hasGaps bool  // whether offsets are missing between the batches
}

// add returns an error if a batch overlaps the previous one. No checksum covers the base offset.
func (q *sequence) add(h *batch.Header) error {
	if h.BaseOffset < q.next {
		return batch.ErrOffsetOrder
	}
	lacksRecords := h.Magic == batch.Magic && h.Count <= h.LastOffsetDelta
	lacksOnlyDeleted := h.NextOffset()-int64(h.Count) == q.start // as after an earlier restore
	q.hasGaps = q.hasGaps || h.LeastOffset() > q.next || lacksRecords && !lacksOnlyDeleted
	q.next = h.NextOffset()
	return nil
}

// addWalked is like add, for the batch of a walk. It also refuses one whose frame the walker has corrected.
func (q *sequence) addWalked(w *segment.Walker) error {
	if w.Restored {
		return w.Segment.Corruption(w.Pos, batch.ErrLength)
	}
	if err := q.add(&w.Header); err != nil {
		return w.Segment.Corruption(w.Pos, err)
	}
	return nil
}

// verifyCopy decodes the batches in the copy of a kept segment, and builds the indexes from them. It doesn't read the
// source again.
func (c *copier) verifyCopy(ctx context.Context, i int) (err error) {
	from, size := c.segs[i].Segment, c.keptSize(i)
	f, err := os.Open(c.files[0].Name())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	batches := batch.NewScanner(f, 0, size)
	offsets := sequence{next: from.Base, start: c.Start}
	for batches.Next() {
		bytes, err := batches.Batch()
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		if err := c.trackCopied(bytes, &offsets); err != nil {
			return from.Corruption(batches.Pos(), causeOf(err))
		}
	}
	if batches.Stop() == batch.Unreadable {
		return batches.Err()
	}
	if batches.End() < size {
		return from.Corruption(batches.End(), batch.ErrLength)
	}
	return c.verifyEnd(i, offsets)
}

// trackCopied verifies the next batch of the copy, and tracks it.
func (c *copier) trackCopied(bytes []byte, offsets *sequence) error {
	d := c.decoding
	defer d.Trim()
	h, err := batch.ParseHeader(bytes)
	if err != nil {
		return err
	}
	if !batch.VerifyCRC(bytes, &h) {
		return batch.ErrCRC
	}
	if err := d.Decoder.Decode(bytes, &d.Records); err != nil {
		return err
	}
	if err := d.Records.Validate(); err != nil {
		return err
	}
	if err := offsets.add(&h); err != nil {
		return err
	}
	var marker *txn.Marker
	if h.Attributes.Control() {
		if marker, err = txn.DecodeMarker(bytes); err != nil {
			return err
		}
	}
	c.track(&h, marker)
	return nil
}

// causeOf returns an error without its position in a batch.
func causeOf(err error) error {
	var corruption *batch.CorruptionError
	if errors.As(err, &corruption) {
		return corruption.Cause
	}
	return err
}

// verifyEnd returns an error if a segment is missing after a kept one, and before the batch that has caused the cut.
func (c *copier) verifyEnd(i int, offsets sequence) error {
	s, size := c.segs[i].Segment, c.keptSize(i)
	if offsets.next > s.Next() {
		return s.Corruption(size, batch.ErrOffsetOrder)
	}
	if i == len(c.segs)-1 || !c.Includes(s.Base, size) || offsets.hasGaps || max(offsets.next, c.Start) >= s.Next() {
		return nil
	}
	cleaned, _ := c.source.Dir.Cleaned(c.source.TopicPartition())
	if !WasCleaned(c.source) {
		return s.Corruption(size, fmt.Errorf("offsets %d to %d are missing after it", offsets.next, s.Next()-1))
	}
	if offsets.next >= cleaned {
		c.result.Doubtful = append(c.result.Doubtful, layout.OffsetRange{From: offsets.next, To: s.Next()})
	}
	return nil
}
