package logcopy

import (
	"context"
	"math"
	"slices"

	"klogfs/batch"
	"klogfs/logstore/segment"
)

// extent returns the offsets from the first record at or after a time, if that isn't nil, to the cut. Unlike a copy, it
// can begin and end within a batch.
func (l *Log) extent(ctx context.Context, since *int64, d *batch.Decoding) (e Extent, err error) {
	e = Extent{Start: l.Start, End: l.End}
	if l.cut != nil {
		err = l.walk(ctx, l.firstLate, len(l.segs), func(_ place, w *segment.Walker) (_ bool, err error) {
			if !w.Header.Attributes.Transactional() { // a part of a transaction isn't restored
				e.End, err = l.firstAfter(w, d, l.until, e.End)
			}
			return false, err
		})
	}
	if since != nil && err == nil {
		e.Start, err = l.offsetAfter(ctx, *since-1, d)
	}
	e.Start = min(e.Start, e.End)
	return e, err
}

// offsetAfter returns the offset of the first record with a timestamp after a time, or math.MaxInt64.
func (l *Log) offsetAfter(ctx context.Context, after int64, d *batch.Decoding) (int64, error) {
	const none = math.MaxInt64
	offset := int64(none)
	for i := 0; i < len(l.segs) && offset == none; i++ {
		newest, err := l.segs[i].MaxTimestamp()
		if err == nil && newest > after {
			err = l.walk(ctx, place{i, 0}, i+1, func(_ place, w *segment.Walker) (_ bool, err error) {
				if h := &w.Header; intact(w) && !h.Attributes.Control() && h.MaxTimestamp > after {
					offset, err = l.firstAfter(w, d, after, none)
				}
				return offset == none, err
			})
		}
		if err != nil {
			return 0, err
		}
	}
	return offset, nil
}

// firstAfter returns the offset of the first record in the current batch with a timestamp after a time, or otherwise.
func (l *Log) firstAfter(w *segment.Walker, d *batch.Decoding, after, otherwise int64) (int64, error) {
	offset := otherwise
	err := (&Batch{&w.Header, w, d, l.Start, math.MaxInt64}).Records(func(r *batch.Record) bool {
		if r.Timestamp > after {
			offset = r.Offset
		}
		return r.Timestamp <= after
	})
	if l.rewrite && batch.IsCorruption(err) {
		return otherwise, nil
	}
	return offset, err
}

// HasRecordsIn reports whether the log has records from one offset up to another, whether they are selected or not.
func (c *Selection) HasRecordsIn(ctx context.Context, from, to int64) (found bool, _ error) {
	between := Selection{Extent: Extent{End: to}, log: c.log}
	err := between.walk(ctx, max(from, c.log.Start), func(w *segment.Walker) (bool, error) {
		h := &w.Header
		isEmpty := h.Magic == batch.Magic && h.Count == 0
		found = intact(w) && !h.Attributes.Control() && !isEmpty
		return !found, nil
	})
	return found, err
}

// LastTimestamp returns the largest timestamp in the last segment that has batches, or −1.
func (l *Log) LastTimestamp() (int64, error) {
	for _, s := range slices.Backward(l.segs) {
		if s.Size() > 0 {
			return s.MaxTimestamp()
		}
	}
	return -1, nil
}

// BytesFrom returns the size of the batches that end after an offset. Unlike SizeFrom, it doesn't estimate.
func (l *Log) BytesFrom(ctx context.Context, offset int64) (bytes int64, _ error) {
	all := Selection{Extent: Extent{End: l.End}, log: l}
	err := all.walk(ctx, offset, func(w *segment.Walker) (bool, error) {
		bytes = l.SizeFrom(w.Segment.Base) - w.Pos
		return false, nil
	})
	if batch.IsCorruption(err) { // whoever needs the records reports that
		return l.SizeFrom(offset), nil
	}
	return bytes, err
}

// StartsWithinSegment reports whether the log start offset is after the base offset of its segment.
func (l *Log) StartsWithinSegment() bool {
	return slices.ContainsFunc(l.segs, func(s frozenSegment) bool { return s.Base < l.Start && l.Start < s.Next() })
}
