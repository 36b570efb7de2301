package logcopy

import (
	"context"

	"klogfs/batch"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// Cut ends the log before its first batch with a timestamp after a time, in milliseconds since 1970. If markersOnly is
// set, only the markers of transactions count. Cut returns the header of that batch, or nil if there is none.
func (l *Log) Cut(ctx context.Context, until int64, markersOnly bool) (*batch.Header, error) {
	for i, s := range l.segs {
		newest, err := s.MaxTimestamp()
		if err != nil {
			return nil, err
		}
		if newest <= until {
			continue
		}
		var found *batch.Header
		err = l.walk(ctx, place{i, 0}, i+1, func(at place, w *segment.Walker) (bool, error) {
			h := &w.Header
			if damaged := w.Err != nil; damaged || h.MaxTimestamp <= until || h.LastOffset() < l.Start || markersOnly && !h.Attributes.Control() {
				return true, nil
			}
			valid, err := w.Verify() // a damaged timestamp must not end the log
			if valid {
				found, l.cut, l.End = new(*h), &at, w.Before
			}
			return !valid, err
		})
		if err != nil {
			return nil, err
		}
		if found != nil {
			return found, l.endWithBatch(ctx)
		}
	}
	return nil, nil
}

// endWithBatch moves a cut at the start of a segment to the end of the last batch before it. Compaction leaves gaps
// between segments, and a consumer never gets to the end of a log that ends with one.
func (l *Log) endWithBatch(ctx context.Context) (err error) {
	for err == nil && l.cut.pos == 0 && l.cut.segment > 0 {
		i := l.cut.segment - 1
		l.cut, l.End = &place{i, l.segs[i].Size()}, l.segs[i].Base
		err = l.walk(ctx, place{i, 0}, i+1, func(_ place, w *segment.Walker) (bool, error) {
			l.End = w.NextOffset
			return true, nil
		})
	}
	l.End = max(l.End, l.Start)
	l.Distrust(l.segs[l.cut.segment].Base) // its indexes have later entries
	return err
}

// walk calls visit for each batch and each damaged part from a place on, until visit returns false. It ends before the
// segment with the index end.
func (l *Log) walk(ctx context.Context, from place, end int, visit func(place, *segment.Walker) (bool, error)) (err error) {
	for more := true; more && err == nil && from.segment < end; from = (place{from.segment + 1, 0}) {
		w := l.segs[from.segment].Walk(from.pos)
		for more && err == nil && w.Next() {
			if err = ctx.Err(); err == nil {
				more, err = visit(place{from.segment, w.Pos}, w)
			}
		}
		if err == nil {
			err = w.IOErr
		}
		w.Close()
	}
	return err
}

// Decided reports whether a coordinator had committed a producer's transaction at the time of the cut. timestamp is
// that of the transaction's commit marker, whose position is after the cut.
type Decided func(producer, timestamp int64) (bool, error)

// Outcome says how a copy ends a transaction that is open at its end.
type Outcome int

const (
	// Aborted is for a transaction that wasn't committed at the time of the cut.
	Aborted Outcome = iota
	// Committed is for one that was, and lacked only its marker.
	Committed
	// Torn is for one that was committed, but has records after the cut. It gets an abort marker.
	Torn
	// Unknown is for one whose end the log doesn't have. It gets an abort marker.
	Unknown
)

// outcomes looks for the markers of some producers after the cut. The markers of a transaction have different
// timestamps in different partitions. If each partition went by its own, a cut between them would commit only a part.
func (l *Log) outcomes(ctx context.Context, open map[int64]int64, decided Decided) (map[int64]Outcome, error) {
	all, continued, left := map[int64]Outcome{}, map[int64]bool{}, len(open)
	for producer := range open {
		all[producer] = Unknown
	}
	if l.cut == nil || left == 0 {
		return all, nil
	}
	d := batch.NewDecoding()
	defer d.Release()
	err := l.walk(ctx, *l.cut, len(l.segs), func(_ place, w *segment.Walker) (_ bool, err error) {
		producer := w.Header.ProducerID
		if damaged := w.Err != nil; damaged || all[producer] != Unknown {
			return !damaged, nil // a damaged batch may have been a marker
		}
		marker := txn.ReadMarker(w, d)
		if marker == nil {
			continued[producer] = true
			return w.Err == nil, nil
		}
		all[producer], err = outcome(marker, &w.Header, continued[producer], decided)
		left--
		return left > 0, err
	})
	return all, err
}

// outcome returns the outcome of a transaction whose marker is after the cut. continued says whether it has records
// there, too.
func outcome(marker *txn.Marker, h *batch.Header, continued bool, decided Decided) (Outcome, error) {
	if !marker.Commits() {
		return Aborted, nil
	}
	switch ok, err := decided(h.ProducerID, h.MaxTimestamp); {
	case err != nil || !ok:
		return Aborted, err
	case continued:
		return Torn, nil
	}
	return Committed, nil
}
