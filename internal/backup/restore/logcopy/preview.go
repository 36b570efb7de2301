package logcopy

import (
	"context"
	"maps"
	"math"
	"slices"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// Preview returns the fields Timestamp, Ended and Torn of the result that Copy would have, and OpenSince. It writes nothing, and
// reads only the batches after the newest producer snapshot. The log must have been checked for damage.
func (l *Log) Preview(ctx context.Context, decided Decided) (r Result, err error) {
	var entries []index.ProducerEntry
	from := l.End
	if len(l.kept()) > 0 {
		entries, from = l.newestSnapshot(min(l.trusted, l.End))
	}
	producers := txn.NewProducers(entries, from)
	d := batch.NewDecoding()
	defer d.Release()
	for i, s := range l.kept() {
		var pos int64
		if s.Base < from {
			newest, err := s.MaxTimestamp()
			if err != nil {
				return r, err
			}
			r.Timestamp = max(r.Timestamp, newest)
			if s.Next() <= from {
				continue
			}
			pos, err = s.SeekOffset(from)
			if err != nil {
				return r, err
			}
		}
		err := l.walk(ctx, place{i, pos}, i+1, func(at place, w *segment.Walker) (bool, error) {
			isKept := at.pos < l.keptSize(i)
			if isKept && intact(w) && w.Header.LastOffset() >= from {
				producers.Add(&w.Header, txn.ReadMarker(w, d))
				r.Timestamp = max(r.Timestamp, w.Header.MaxTimestamp)
			}
			return isKept, nil
		})
		if err != nil {
			return r, err
		}
	}
	outcomes, torn, err := l.outcomes(ctx, slices.Collect(maps.Keys(producers.Open)), decided)
	if err != nil {
		return r, err
	}
	r.Torn = torn
	for _, outcome := range outcomes {
		r.Ended[outcome]++
	}
	r.OpenSince, err = l.openSince(ctx, producers)
	return r, err
}

// openSince returns Result.OpenSince.
func (l *Log) openSince(ctx context.Context, producers *txn.Producers) (int64, error) {
	since := int64(math.MaxInt64)
	if l.tornAt != nil {
		since = *l.tornAt
	}
	if len(producers.Open) == 0 {
		return since, nil
	}
	// A cut before the first open transaction also leaves out the later ones.
	first := slices.Min(slices.Collect(maps.Values(producers.Open)))
	kept := Selection{Extent: Extent{End: l.End}, log: l}
	err := kept.walk(ctx, max(first, l.Start), func(w *segment.Walker) (bool, error) {
		if intact(w) {
			since = min(since, w.Header.MaxTimestamp)
		}
		return !intact(w), nil
	})
	return since, err
}
