package view

import (
	"context"
	"time"

	"klogfs/index"
	"klogfs/logstore/format"
	"klogfs/logstore/locks"
	"klogfs/logstore/segment"
)

// texts has the texts of a log's segments, which all views of the log share. It implements
// partition.Observer.
type texts struct {
	views     *Views
	mu        locks.Mutex[locks.TextsMu]
	bySegment map[*segment.Segment]*[format.Count]*segmentText // nil for a format that wasn't used
}

// get returns the text of all records of a segment. A text with outdated schemas isn't shared.
func (t *texts) get(s *segment.Segment, f format.Formatter) *segmentText {
	t.mu.Lock()
	defer t.mu.Unlock()
	formats := t.bySegment[s]
	if formats == nil {
		formats = new([format.Count]*segmentText)
		if t.bySegment == nil {
			t.bySegment = map[*segment.Segment]*[format.Count]*segmentText{}
		}
		if !s.Gone() { // Retired is not called again to remove it
			t.bySegment[s] = formats
		}
	}
	if text := formats[f.Format]; text != nil && text.format == f && !text.lacksCommitted() {
		return text
	}
	text := &segmentText{views: t.views, seg: s, format: f}
	text.index.Interval = textInterval
	if !t.views.isOutdated(f) {
		formats[f.Format] = text
	}
	return text
}

// sameEnd returns the texts of the same segment that can be measured with the first one, and are measured up to the
// same position.
func (t *texts) sameEnd(first *segmentText) []*segmentText {
	same, covered := []*segmentText{first}, first.covered()
	for f := range format.Count {
		if f != first.format.Format && first.format.Format.Measures(f) {
			text := t.get(first.seg, first.format.In(f))
			text.load()
			if text.covered() == covered {
				same = append(same, text)
			}
		}
	}
	return same
}

// selected returns the text of the selected records of a segment. s is nil for all records.
func (t *texts) selected(ctx context.Context, seg *segment.Segment, f format.Formatter, s *Selection) (*segmentText, error) {
	if s == nil {
		return t.get(seg, f), nil
	}
	all, none, err := s.includesSegment(ctx, seg)
	if err == nil && all && s.IsStable && t.views.Log.MayPass() { // the shared text may go beyond an open transaction
		all, err = t.isDecided(seg)
	}
	switch {
	case err != nil:
		return nil, err
	case all:
		return t.get(seg, f), nil
	}
	text := &segmentText{views: t.views, seg: seg, format: f, selection: s, ended: none, shortened: t.views.Log.TimesShortened()}
	text.index.Interval = selectionInterval
	if !none {
		pos, err := seekSelected(seg, s)
		if err != nil {
			return nil, err
		}
		text.index.Begin(pos)
	}
	return text, nil
}

// isDecided reports whether a segment will never have a batch of an open transaction.
func (t *texts) isDecided(seg *segment.Segment) (bool, error) {
	if !seg.Sealed() {
		return false, nil
	}
	size, err := t.views.Log.DecidedSize(seg)
	return size == seg.Size(), err
}

// all returns the texts in all formats that get has returned.
func (t *texts) all() []*segmentText {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := make([]*segmentText, 0, len(t.bySegment)*int(format.Count))
	for _, formats := range t.bySegment {
		all = appendUsed(all, formats)
	}
	return all
}

// of returns the texts of a segment in all formats that get has returned.
func (t *texts) of(s *segment.Segment) []*segmentText {
	t.mu.Lock()
	defer t.mu.Unlock()
	return appendUsed(nil, t.bySegment[s])
}

func appendUsed(all []*segmentText, formats *[format.Count]*segmentText) []*segmentText {
	for i := 0; formats != nil && i < len(formats); i++ {
		if formats[i] != nil {
			all = append(all, formats[i])
		}
	}
	return all
}

// awaitReaders waits while readers measure texts by reading them. Measuring these, too, would slow the readers
// down. It doesn't wait long, because a reader may follow a log that always grows.
func (t *texts) awaitReaders(ctx context.Context) {
	const interval, longest = 250 * time.Millisecond, time.Minute
	ctx, cancel := context.WithTimeout(ctx, longest)
	defer cancel()
	for before, now := int64(-1), t.measured(); now != before && ctx.Err() == nil; before, now = now, t.measured() {
		select {
		case <-ctx.Done():
		case <-time.After(interval):
		}
	}
}

// measured returns how many bytes of segments are measured, in all formats but values, which appends measure.
func (t *texts) measured() (bytes int64) {
	for _, text := range t.all() {
		if text.format.Format != format.Values {
			bytes += text.covered()
		}
	}
	return bytes
}

// Appended extends the text index of values. The sizes of the batches' texts are known, so nothing
// is decoded.
func (t *texts) Appended(s *segment.Segment, pos int64, batches []segment.Batch) {
	t.views.measureGrown(s.Size() - pos)
	if t.views.Log.ReadsCommitted() && t.views.Log.Txns.HasOpen() {
		return
	}
	text := t.get(s, t.views.Formatter(format.Values))
	text.mu.Lock()
	defer text.mu.Unlock()
	if text.index.Covered() != pos {
		return // the next reader measures the text
	}
	for _, b := range batches {
		text.index.Last = index.TextBatch{Position: text.index.Covered(), CRC: int64(b.CRC)}
		text.index.Add(int64(b.Size), b.Text)
	}
	text.unsaved = true
}

// Sealed saves the text indexes of a segment that no longer grows. Those of a log with transactions are saved
// when it is closed, because appends must not wait until these were read.
func (t *texts) Sealed(s *segment.Segment) {
	if t.views.Log.ReadsCommitted() && t.views.Log.Txns.InUse() {
		return
	}
	for _, text := range t.of(s) {
		text.saveSealed()
	}
}

// Retired removes the texts of a segment that was deleted or replaced.
func (t *texts) Retired(s *segment.Segment) {
	if left := t.views.Log.Segments(); len(left) > 0 && s.Base >= left[0].Base { // else the log start offset shows it
		t.views.replaced.Add(1)
	}
	t.mu.Lock()
	used := appendUsed(nil, t.bySegment[s])
	delete(t.bySegment, s)
	t.mu.Unlock()
	for _, text := range used {
		text.clear() // unused views still refer to it
	}
}
