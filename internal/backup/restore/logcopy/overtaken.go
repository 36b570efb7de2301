package logcopy

import (
	"context"
	"maps"
	"slices"

	"klogfs/batch"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// Overtaken returns the offset of the first record of a late transaction that would become the last one of its key, although
// an earlier selection has taken a later one. It returns −1 if there is none.
func (c *Selection) Overtaken(ctx context.Context) (int64, error) {
	d := batch.NewDecoding()
	defer d.Release()
	aborted, err := c.findOldAborted(ctx, d)
	if err != nil {
		return -1, err
	}
	late := map[string]int64{}
	overtaken := map[string]int64{}
	err = c.walk(ctx, c.first(), func(w *segment.Walker) (bool, error) {
		h := &w.Header
		if !intact(w) || h.Attributes.Control() || c.isDropped(h) || aborted[h.BaseOffset] {
			return true, nil
		}
		old := c.isOld(h)
		err := (&Batch{h, w, d, c.first(), c.End}).Records(func(r *batch.Record) bool {
			offset, isLate := late[string(r.Key)]
			switch {
			case r.Key == nil:
			case r.Offset >= c.Fresh:
				delete(overtaken, string(r.Key))
			case !old:
				delete(overtaken, string(r.Key))
				late[string(r.Key)] = r.Offset
			case isLate:
				overtaken[string(r.Key)] = offset
			}
			return true
		})
		return len(overtaken) > 0 || h.NextOffset() < c.Fresh, err
	})
	if len(overtaken) == 0 {
		return -1, err
	}
	return slices.Min(slices.Collect(maps.Values(overtaken))), err
}

// findOldAborted returns the base offsets of the aborted batches that an earlier selection has dealt with.
func (c *Selection) findOldAborted(ctx context.Context, d *batch.Decoding) (map[int64]bool, error) {
	aborted := map[int64]bool{}
	open := map[int64][]int64{}
	err := c.walk(ctx, c.first(), func(w *segment.Walker) (bool, error) {
		h := &w.Header
		if !intact(w) || !h.Attributes.Transactional() || !c.isOld(h) {
			return w.NextOffset < c.Fresh, nil
		}
		marker := txn.ReadMarker(w, d)
		if marker == nil {
			open[h.ProducerID] = append(open[h.ProducerID], h.BaseOffset)
			return true, nil
		}
		for _, base := range open[h.ProducerID] {
			aborted[base] = !marker.Commits()
		}
		delete(open, h.ProducerID)
		return true, nil
	})
	return aborted, err
}
