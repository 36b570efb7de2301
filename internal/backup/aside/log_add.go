package aside

import (
	"cmp"
	"io"
	"slices"
	"time"

	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
)

// smallestLink is the size below which a segment is copied. Otherwise each purge of a small topic would add a file.
const smallestLink = 1 << 20

// add adds the offsets of a deletion that the log doesn't have yet.
func (l *logCopy) add(del Deletion, now time.Time) error {
	del.From = max(del.From, l.to())
	if del.From >= del.To {
		return nil
	}
	if err := l.prepareSource(del); err != nil {
		return err
	}
	old, err := l.takeTail()
	if err != nil {
		return err
	}
	awaited, err := findMarkers(l.store, del.Log, l.Waiting, max(l.Searched, l.to()))
	if err != nil {
		return err
	}
	old = append(old, awaited.markers...)
	l.waitFor(awaited)
	// Retention may have deleted the offsets between two deletions. Then the old tail is all that is left of those.
	if err := l.appendAll(old.below(del.From)); err != nil {
		return err
	}
	cut, err := l.addRecords(del, now)
	if err != nil {
		return err
	}
	markers, err := l.markersAfter(del, old.markersFrom(del.To))
	if err != nil {
		return err
	}
	return l.writeTail(append(cut, markers...))
}

// prepareSource makes the records durable. If all are deleted, it ends the last segment, so that it can get a link.
func (l *logCopy) prepareSource(del Deletion) error {
	l.gate.Lock()
	defer l.gate.Unlock()
	segs := del.Log.Segments()
	if del.To == del.Log.EndOffset() && segs[len(segs)-1].Size() >= smallestLink {
		if err := del.Log.Roll(); err != nil {
			return err
		}
	}
	return del.Log.Sync()
}

// addRecords adds the batches of a deletion and their span. It returns the deleted part of a batch in which the deletion ends.
func (l *logCopy) addRecords(del Deletion, now time.Time) (cut batches, err error) {
	l.Gaps = l.Gaps || del.Log.EverCleaned()
	l.Sum = checksumAt(del.Log, del.To-1)
	segs := del.Log.Segments()
	for i, s := range segs {
		if s.Next() <= del.From || s.Base >= del.To {
			continue
		}
		if len(l.Spans) == 0 {
			l.Whole = s.Base
		}
		// Only at the start of the log can a checkpoint hide the records before the deletion.
		linkable := i < len(segs)-1 && s.Next() <= del.To && s.Size() >= smallestLink && (s.Base >= del.From || len(l.Spans) == 0)
		l.beginSpan(del.From, now)
		if linkable {
			linkable, err = l.link(s)
		}
		if !linkable {
			cut, err = l.copyPart(s, del.OffsetRange)
		}
		if err != nil {
			return nil, err
		}
	}
	l.beginSpan(del.From, now) // also if the cleaner has just removed all these records
	span := &l.Spans[len(l.Spans)-1]
	span.To = del.To
	span.Offsets += del.To - del.From
	span.Last = now
	return cut, nil
}

// beginSpan makes the last span one that can be changed, and that takes the deletions at a time.
func (l *logCopy) beginSpan(from int64, now time.Time) {
	l.Spans = slices.Clone(l.Spans)
	if n := len(l.Spans); n > 0 && now.Sub(l.Spans[n-1].First) <= spanLength(l.store.Choices().KeepsEarly()) {
		return
	}
	l.Size = 0 // so that its files can be deleted on their own
	l.Spans = append(l.Spans, Span{OffsetRange: layout.OffsetRange{From: from, To: from}, Segment: l.Whole, First: now})
}

// copyPart appends the batches of a segment that end within some offsets. Damage is copied as it is. It returns the first part
// of a batch that ends after the offsets.
func (l *logCopy) copyPart(s *segment.Segment, offsets layout.OffsetRange) (cut batches, _ error) {
	pos, err := s.SeekOffset(max(offsets.From, s.Base))
	if err != nil {
		return nil, err
	}
	w := s.Walk(pos)
	defer w.Close()
	stop := pos
	next := l.Whole
	for next < offsets.To && w.Next() {
		if w.Err == nil && w.Header.NextOffset() > offsets.To {
			cut, err = firstPart(w, offsets.To)
			break
		}
		stop = w.Stop
		switch {
		case w.Err != nil:
			next = max(next+1, min(w.NextOffset, offsets.To))
		case w.Header.NextOffset() <= offsets.From:
			pos = stop
			next = l.Whole
		default:
			next = w.Header.NextOffset()
		}
	}
	if err := cmp.Or(err, w.IOErr); err != nil || stop == pos {
		return cut, err
	}
	return cut, l.append(io.NewSectionReader(s, pos, stop-pos), stop-pos, s.Base, next)
}

// checksumAt returns the checksum of the batch with an offset, or 0 if it can't be read.
func checksumAt(log *partition.Log, offset int64) (sum uint32) {
	_ = walk(log, offset, offset+1, func(w *segment.Walker) (bool, error) { // in doubt, records get a new directory
		sum = w.Header.CRC
		return false, nil
	})
	return sum
}
