package partition

import (
	"context"
	"iter"

	"klogfs/batch"
	"klogfs/logstore/segment"
)

// A Span is a range of offsets within one segment.
type Span struct {
	// From is its first offset, and Next the one after it.
	From, Next int64
	// Bytes is about how large its batches are.
	Bytes int64
}

// SpanFrom returns the first span at or after an offset that may have records at or after a time. It has about size
// bytes, and usually ends between two batches. So several cores can each read a span of one log. If nothing is left,
// the span is empty.
func (p *Log) SpanFrom(offset, since, size int64) (Span, error) {
	return Retry(p, func() (Span, error) {
		from := max(offset, p.LogStartOffset())
		for s := p.segmentFrom(from); s != nil; s = p.segmentFrom(from) {
			next := s.Next() // first, so that newest is that of all these offsets
			newest, err := s.MaxTimestamp()
			if err != nil {
				return Span{}, err
			}
			if newest >= since || s.Size() == 0 { // the reader of an empty segment finds out whether offsets are missing
				next, bytes, err := s.Span(from, size)
				return Span{from, next, bytes}, err
			}
			from = next
		}
		return Span{From: from, Next: from}, nil
	})
}

// Batches decodes the batches that have offsets from one up to another, which must not be above the readable end. It
// leaves out those that readers don't see, and those for which skip returns true. The records are valid until the loop
// continues. For damage, it yields an error, and the loop can continue. The last error may be ErrEndFell.
func (p *Log) Batches(ctx context.Context, from, to int64, skip func(*batch.Header) bool) iter.Seq2[*batch.Records, error] {
	return func(yield func(*batch.Records, error) bool) {
		d := batch.NewDecodingFor(ctx)
		defer d.Release()
		p.DecodeBatches(d, from, to, false, skip, new(bool))(yield)
	}
}

// DecodeBatches is like Batches, but decodes with d. stable is as for EndFor. At its end, the loop sets hasGap if the log no longer
// has some of the offsets after its start.
func (p *Log) DecodeBatches(
	d *batch.Decoding, from, to int64, stable bool, skip func(*batch.Header) bool, hasGap *bool,
) iter.Seq2[*batch.Records, error] {
	return func(yield func(*batch.Records, error) bool) {
		var damage []error
		c := p.NewCursor(from, to)
		c.stable = stable
		c.Damaged = func(err error) { damage = append(damage, err) }
		c.passedBelow = func() {
			if damageIsBelow(c.w, c.Offset) {
				damage = damage[:0]
			}
		}
		defer c.Close()
		defer func() { *hasGap = c.hasGap }()
		for more := true; more; damage = damage[:0] {
			expected := c.Offset
			if more = c.nextBatch(); more && damageIsBelow(c.w, expected) {
				damage = damage[:0] // nobody has asked for those offsets
			}
			if more && p.beginsTooEarly(c.w) {
				damage = append(damage, c.w.Segment.Corruption(c.w.Pos, batch.ErrOffsetOrder))
			}
			decoded := false
			if more && skip(&c.w.Header) {
				c.skipBatch()
			} else if more {
				decoded = c.decode(d)
			}
			for _, err := range damage {
				if !yield(nil, err) {
					return
				}
			}
			if decoded {
				if c.passBatch(); !yield(&d.Records, nil) {
					return
				}
			}
		}
		if c.Err != nil {
			yield(nil, c.Err)
		} else if c.End < to {
			yield(nil, ErrEndFell)
		}
	}
}

// damageIsBelow reports whether damage before the current batch of a walk has only offsets below one. If it leaves the
// damage no offset at all, the batch's base offset is damaged too: no checksum covers it.
func damageIsBelow(w *segment.Walker, offset int64) bool {
	return !w.Header.Wrapper() && w.Before < w.Header.BaseOffset && w.Header.BaseOffset <= offset
}

// beginsTooEarly reports whether the current batch has offsets of the segment before its own. Then its base offset is
// damaged, and a reader of this segment's offsets would miss some of its records.
func (p *Log) beginsTooEarly(w *segment.Walker) bool {
	return !w.Header.Wrapper() && w.Header.BaseOffset < w.Segment.Base && w.Segment.Base > p.LogStartOffset()
}
