package logcopy

import (
	"cmp"
	"context"

	"klogfs/batch"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// Cut ends the log before its first batch with a timestamp after a time, in milliseconds since 1970. It returns the header
// of that batch, or nil if no batch is that late. Cut drops the whole batch, even if some of its records are earlier.
func (l *Log) Cut(ctx context.Context, until int64) (*batch.Header, error) {
	return l.cutFirst(ctx, until, l.Start, func(*batch.Header) bool { return true })
}

// CutAtMarker is like Cut, but only the markers of transactions from an offset on count.
func (l *Log) CutAtMarker(ctx context.Context, until, from int64) (*batch.Header, error) {
	return l.cutFirst(ctx, until, max(from, l.Start), func(h *batch.Header) bool { return h.Attributes.Control() })
}

func (l *Log) cutFirst(ctx context.Context, until, from int64, counts func(*batch.Header) bool) (found *batch.Header, _ error) {
	l.until = until
	for i, s := range l.segs {
		if s.Next() <= from {
			continue
		}
		newest, err := s.MaxTimestamp()
		if err != nil {
			return nil, err
		}
		if newest < until || newest == until && l.firstAtUntil != nil {
			continue
		}
		pos, err := s.SeekOffset(from - 1) // so that the walk knows where the batch before the cut ends
		if err != nil {
			return nil, err
		}
		err = l.walk(ctx, place{i, pos}, i+1, func(at place, w *segment.Walker) (bool, error) {
			h := &w.Header
			if intact(w) && h.MaxTimestamp == until && l.firstAtUntil == nil {
				l.firstAtUntil = new(w.Before)
			}
			if !intact(w) || h.MaxTimestamp <= until || h.LastOffset() < from || !counts(h) {
				return newest > until || l.firstAtUntil == nil, nil
			}
			valid, err := w.Verify() // a damaged timestamp must not end the log
			if valid {
				found, l.cut, l.firstLate, l.End = new(w.Header), &at, at, w.Before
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

// intact reports whether a walk is at a batch, and not at damage.
func intact(w *segment.Walker) bool { return w.Err == nil }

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
//
// torn is set if it finds records of a transaction that was committed before the time of the cut. It looks for these at
// least in the first batches after the cut.
func (l *Log) outcomes(ctx context.Context, open []int64, decided Decided) (all map[int64]Outcome, torn bool, _ error) {
	all = map[int64]Outcome{}
	for _, producer := range open {
		all[producer] = Unknown
	}
	if l.cut == nil {
		return all, l.addUnmarked(all, nil), nil
	}
	continued, lost, left, glance, next := map[int64]bool{}, false, len(open), 1000, l.End
	d := batch.NewDecoding()
	defer d.Release()
	err := l.walk(ctx, *l.cut, len(l.segs), func(at place, w *segment.Walker) (_ bool, err error) {
		if lost = !intact(w) || at.pos == 0 && next < w.Segment.Base && !WasCleaned(l.source); lost {
			return false, nil // what is lost may have had a marker
		}
		h, marker := &w.Header, txn.ReadMarker(w, d)
		switch {
		case marker == nil:
		case all[h.ProducerID] == Unknown:
			all[h.ProducerID], err = outcome(marker, h, continued[h.ProducerID], decided)
			torn, left = torn || all[h.ProducerID] == Torn, left-1
		case marker.Commits() && h.MaxTimestamp <= l.until && continued[h.ProducerID]:
			torn = true
			l.tornAt = cmp.Or(l.tornAt, new(h.MaxTimestamp))
		}
		continued[h.ProducerID], glance, next = marker == nil, glance-1, w.NextOffset
		return intact(w) && (left > 0 || glance > 0), err
	})
	if !lost {
		torn = l.addUnmarked(all, continued) || torn
	}
	return all, torn, err
}

// addUnmarked replaces Unknown by what the coordinator has decided. continued has the producers with records after the cut.
func (l *Log) addUnmarked(all map[int64]Outcome, continued map[int64]bool) (torn bool) {
	for producer, outcome := range all {
		if known, ok := l.Unmarked[producer]; ok && outcome == Unknown {
			if all[producer] = known; known == Committed && continued[producer] {
				all[producer], torn = Torn, true
			}
		}
	}
	return torn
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
