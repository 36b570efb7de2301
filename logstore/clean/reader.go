package clean

import (
	"errors"
	"math"

	"klogfs/batch"
	"klogfs/logstore/segment"
)

// chunkBytes is the size of a chunk, unless a single batch is larger.
const chunkBytes = 1 << 20

// reader reads segments in chunks.
type reader struct {
	segs []*segment.Segment
	pos  int64
	// offset is the next offset after the last batch that was read from the segment.
	offset int64
	// last is the position of that batch, and gap is set if offsets were missing before a batch of the current chunk.
	last int64
	gap  bool
	// careful makes each chunk a single batch, corrected as for readers.
	careful bool
}

// next reads the next chunk. It returns false if there are no more. Damage is an error.
func (r *reader) next(c *chunk) (bool, error) {
	for len(r.segs) > 0 && r.pos >= r.segs[0].Size() {
		r.segs, r.pos, r.offset = r.segs[1:], 0, 0
	}
	if r.offset == 0 {
		r.last = r.pos
	}
	if len(r.segs) == 0 {
		return false, nil
	}
	c.seg, c.pos = r.segs[0], r.pos
	c.plans, c.keys, c.out, c.n = c.plans[:0], c.keys[:0], c.out[:0], batch.Filtered{}
	read := r.readBatches
	if r.careful {
		read = r.readBatch
	}
	err := read(c)
	return err == nil, err
}

// readBatches reads as many whole batches as fit in a chunk, and at least one.
func (r *reader) readBatches(c *chunk) error {
	previous := r.last
	r.gap = false
	err := c.read(chunkBytes, c.seg.Size())
	if err == nil {
		err = r.split(c)
	}
	if err == nil && len(c.plans) == 0 && !batch.AllZeros(c.raw) {
		return r.readBatch(c)
	}
	r.pos += int64(len(c.raw))
	if err == nil && (r.gap || r.pos >= c.seg.Size() && r.offset < c.seg.Next()) {
		err = checkOffsets(c.seg, previous, r.pos)
	}
	return err
}

// checkOffsets returns an error if a batch between two positions has a wrong base offset. Beside a gap, only the
// indexes may show that, and the cleaner is about to replace them.
func checkOffsets(s *segment.Segment, from, to int64) error {
	w := s.WalkTo(from, to, math.MaxInt64)
	defer w.Close()
	for w.Next() {
		if w.Err != nil {
			return w.Err
		}
	}
	return w.IOErr
}

// split finds the batches in a chunk, and cuts the chunk off behind the last whole one. It accepts
// zeros at the end, which a broker has preallocated.
func (r *reader) split(c *chunk) error {
	at := 0
	for at < len(c.raw) {
		h, err := batch.ParseHeader(c.raw[at:])
		if errors.Is(err, batch.ErrTruncated) {
			break
		}
		if err != nil {
			if batch.AllZeros(c.raw[at:]) {
				return nil
			}
			return c.seg.Corruption(c.pos+int64(at), err)
		}
		if h.Size() > len(c.raw)-at {
			break
		}
		if err := r.add(c, h, at); err != nil {
			return err
		}
		at += h.Size()
	}
	if at > 0 {
		c.raw = c.raw[:at]
	}
	return nil
}

// readBatch reads a single batch of any size, corrected as for readers.
func (r *reader) readBatch(c *chunk) error {
	w := c.seg.Walk(c.pos)
	defer w.Close()
	if r.offset > 0 {
		w.ContinueAt(r.offset)
	}
	if !w.Next() { // only zeros are left
		c.raw, r.pos = c.raw[:0], c.seg.Size()
		return w.IOErr
	}
	if w.Err == nil {
		if _, err := w.Verify(); err != nil {
			return err
		}
	}
	if w.Err != nil {
		return w.Err
	}
	if int64(w.Header.Size()) > c.seg.Env.Shared.Budget.Size() {
		return c.seg.Corruption(c.pos, batch.ErrTooLarge)
	}
	if err := c.read(w.Header.Size(), w.Stop); err != nil {
		return err
	}
	if w.Restored && !batch.Restore(c.raw) {
		return c.seg.Corruption(c.pos, batch.ErrCRC)
	}
	r.pos = w.Stop
	return r.add(c, w.Header, 0)
}

// add adds a batch to a chunk. It returns an error if the batch can't have its offsets, because no
// checksum covers the base offset.
func (r *reader) add(c *chunk, h batch.Header, at int) error {
	if h.BaseOffset < r.offset || h.NextOffset() <= c.seg.Base || h.NextOffset() > c.seg.Next() {
		return c.seg.Corruption(c.pos+int64(at), batch.ErrOffsetOrder)
	}
	c.plans = append(c.plans, batchPlan{header: h, at: at})
	r.gap = r.gap || h.BaseOffset > max(r.offset, c.seg.Base)
	r.offset, r.last = h.NextOffset(), c.pos+int64(at)
	return nil
}
