package logcopy

import (
	"context"

	"klogfs/batch"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// With Survey.End, a selection can end within a batch or a transaction, and the next one goes on there.

// firstIn returns the offset from which on the records of a batch count.
func (c *Selection) firstIn(h *batch.Header) int64 {
	if _, late := c.Late[h.ProducerID]; late && h.Attributes.Transactional() {
		return c.first()
	}
	return max(c.first(), c.Fresh)
}

// outcomes is like Log.outcomes, but also knows Survey.End.
func (c *Selection) outcomes(ctx context.Context, open []int64, s Survey) (all map[int64]Outcome, torn bool, _ error) {
	all, torn, err := c.log.outcomes(ctx, open, s.Decided)
	if s.End == nil || len(open) == 0 || err != nil {
		return all, torn, err
	}
	d := batch.NewDecoding()
	defer d.Release()
	rest := Selection{Extent: Extent{End: c.log.End}, log: c.log}
	err = rest.walk(ctx, c.End, func(w *segment.Walker) (bool, error) {
		marker := txn.ReadMarker(w, d)
		producer := w.Header.ProducerID
		switch {
		case marker == nil || all[producer] != Unknown:
		case marker.Commits():
			all[producer] = Committed
		default:
			delete(all, producer) // it is like any other aborted transaction
		}
		return intact(w), nil // damage may hide a marker
	})
	return all, false, err
}
