package aside

import (
	"maps"
	"slices"

	"klogfs/logstore"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
)

// A deletion can end within a transaction. Only the marker after it tells whether the deleted records were committed, so
// the log gets a copy of that marker, as soon as the mirror has it.

// search is the result of a search for the markers of transactions.
type search struct {
	markers batches
	// waiting has the producers that have no marker below the offset end.
	waiting []int64
	end     int64
	// missed is set if the mirror lacks the offsets at end, which may have had those markers.
	missed bool
}

// findMarkers finds the first marker of each of some producers in a log of the mirror, from an offset on.
func findMarkers(store *logstore.Mirror, log *partition.Log, producers []int64, from int64) (search, error) {
	s := search{waiting: slices.Clone(producers), end: log.EndOffset()}
	if len(producers) == 0 {
		return s, nil
	}
	for _, r := range store.Missed(log.TopicPartition()) {
		if r.To > from && r.From <= s.end {
			s.end = max(r.From, from)
			s.missed = true
			break
		}
	}
	err := walk(log, from, s.end, func(w *segment.Walker) (more bool, err error) {
		i := slices.Index(s.waiting, w.Header.ProducerID)
		if i < 0 || !w.Header.Attributes.Control() {
			return true, nil
		}
		marker, err := readBatch(w)
		s.markers = append(s.markers, marker)
		s.waiting = slices.Delete(s.waiting, i, i+1)
		return len(s.waiting) > 0, err
	})
	s.missed = s.missed && len(s.waiting) > 0
	return s, err
}

// waitFor takes over what a search hasn't found.
func (l *logCopy) waitFor(s search) {
	l.Waiting = s.waiting
	l.Searched = s.end
	if s.missed {
		l.Waiting = nil
		l.Closed = true
	}
}

// addMarkers adds the result of a search for the markers that the log waits for.
func (l *logCopy) addMarkers(found search) error {
	if len(found.markers) == 0 {
		l.waitFor(found)
		return nil
	}
	old, err := l.takeTail()
	if err != nil {
		return err
	}
	l.waitFor(found)
	return l.writeTail(append(old, found.markers...))
}

// markersAfter returns the markers of the transactions that are open at the end of a deletion. known has some of them.
func (l *logCopy) markersAfter(del Deletion, known batches) (batches, error) {
	open, err := openAtEnd(del)
	if err != nil {
		return nil, err
	}
	for _, marker := range known {
		delete(open, marker.ProducerID)
	}
	for _, producer := range l.Waiting {
		delete(open, producer)
	}
	found, err := findMarkers(l.store, del.Log, slices.Sorted(maps.Keys(open)), del.To)
	if len(l.Waiting) > 0 {
		found.waiting = slices.Concat(l.Waiting, found.waiting)
		found.end = min(found.end, l.Searched)
	}
	l.waitFor(found)
	return append(known, found.markers...), err
}

// openAtEnd returns the producers whose transactions are open at the end of a deletion. It may leave out those that have
// no record in it.
func openAtEnd(del Deletion) (map[int64]bool, error) {
	open := map[int64]bool{}
	from := del.From
	for _, s := range slices.Backward(del.Log.Segments()) {
		if s.Base > del.To || s.Base <= del.From {
			continue
		}
		if entries, err := del.Log.ReadSnapshot(s.Base); err == nil { // without one, more is read
			for _, e := range entries {
				open[e.ProducerID] = e.CurrentTxnFirstOffset >= 0
			}
			from = s.Base
			break
		}
	}
	err := walk(del.Log, from, del.To, func(w *segment.Walker) (bool, error) {
		if h := &w.Header; h.Attributes.Transactional() {
			open[h.ProducerID] = !h.Attributes.Control()
		}
		return true, nil
	})
	maps.DeleteFunc(open, func(_ int64, isOpen bool) bool { return !isOpen })
	return open, err
}

// walk calls visit for the intact batches of a log that have offsets from from up to to, until it returns false.
func walk(log *partition.Log, from, to int64, visit func(*segment.Walker) (more bool, _ error)) error {
	for _, s := range log.Segments() {
		if from >= to || s.Next() <= from || s.Base >= to {
			continue
		}
		more, err := walkSegment(s, from, to, visit)
		if !more || err != nil {
			return err
		}
	}
	return nil
}

func walkSegment(s *segment.Segment, from, to int64, visit func(*segment.Walker) (bool, error)) (more bool, _ error) {
	pos, err := s.SeekOffset(max(from, s.Base))
	if err != nil {
		return false, err
	}
	w := s.Walk(pos)
	defer w.Close()
	for w.Next() {
		switch {
		case w.Err != nil || w.Header.LastOffset() < from:
			continue
		case w.Header.LeastOffset() >= to:
			return false, nil
		}
		if more, err := visit(w); !more || err != nil {
			return false, err
		}
	}
	return true, w.IOErr
}

// FirstRecord returns the first offset from from on that may have a record, or to if none below it has. Markers don't count.
func FirstRecord(log *partition.Log, from, to int64) (int64, error) {
	first := to
	err := walk(log, from, to, func(w *segment.Walker) (bool, error) {
		if h := &w.Header; h.Attributes.Control() || h.Count == 0 && !h.Wrapper() {
			return true, nil
		}
		first = max(from, w.Header.LeastOffset())
		return false, nil
	})
	return first, err
}
