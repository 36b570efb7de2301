package view

import (
	"context"
	"math"
	"runtime"

	"golang.org/x/sync/errgroup"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/format"
	"klogfs/logstore/locks"
	"klogfs/logstore/segment"
)

const (
	// measureStep is how many bytes of a log are measured before other readers of the view may go on.
	measureStep = 64 << 20
	// spanSize is how many bytes of a segment one goroutine measures at once.
	spanSize = 4 << 20
)

// measureTask has texts of segments in their order, and about how many bytes of the log to measure next.
type measureTask struct {
	texts []*segmentText
	most  int64
}

// measure measures the texts. With all, it also measures them in the formats that take little longer.
func (m *measureTask) measure(ctx context.Context, all bool, allowed *allowance) error {
	var g errgroup.Group
	g.SetLimit(runtime.GOMAXPROCS(0))
	for _, t := range m.texts {
		g.Go(func() error { return t.measure(ctx, m.most, all, allowed) })
	}
	return g.Wait()
}

// measure extends the index by about as many bytes of the segment as given.
func (t *segmentText) measure(ctx context.Context, most int64, all bool, allowed *allowance) error {
	measuring := t.measuringLock()
	if err := measuring.Lock(ctx); err != nil {
		return err
	}
	defer measuring.Unlock()
	readable, err := t.readable()
	if err != nil {
		return err
	}
	t.load()
	for end := t.covered() + most; t.covered() < min(end, readable) && !t.hasEnded(); {
		if err := t.measureSpans(ctx, readable, end, all, allowed); err != nil {
			return err
		}
	}
	return nil
}

// measuringLock returns the lock that is held while the text is measured.
func (t *segmentText) measuringLock() locks.Turn[locks.TextMeasuring] {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.measuring.IsValid() {
		t.measuring = locks.NewTurn[locks.TextMeasuring]()
	}
	return t.measuring
}

// measureSpans measures the next bytes of the segment, one span on each core, up to about end. If a
// reader or an append extends the index meanwhile, it stops early without an error.
func (t *segmentText) measureSpans(ctx context.Context, readable, end int64, all bool, allowed *allowance) error {
	texts := []*segmentText{t}
	if all && t.selection == nil {
		texts = t.views.texts.sameEnd(t)
	}
	if !allowed.spend(0) {
		return errTooLong
	}
	spans := t.split(readable, end)
	var g errgroup.Group
	for i := range spans {
		g.Go(func() error { return spans[i].measure(ctx, t, len(texts) > 1, allowed) })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	before := t.covered()
	for _, text := range texts {
		text.addSpans(spans)
	}
	t.views.opts.Measured.Add(t.covered() - before)
	return nil
}

// A span is a part of a segment that one goroutine measures.
type span struct {
	from, to int64 // the last step is the first one that starts at to or later
	readable int64
	steps    []step
	// ended is set if there are no more selected records.
	ended bool
	// missing is the error for offsets that are missing at the end of the segment.
	missing error
}

// A step is a batch or a damaged part of a segment. It begins where the step before it has ended.
type step struct {
	from, pos, to int64
	text          format.Sizes
	crc           uint32 // of the batch; 0 for damage and zeros
	err           error
}

// canSplit reports whether the text from a position in the segment on can be measured in several spans. A selection
// may end soon after its start, and one by time finds the segment's oldest timestamp only in one pass.
func (t *segmentText) canSplit(from int64) bool {
	if t.selection == nil {
		return true
	}
	findsOldest := t.selection.byTime() && t.seg.Sealed() && t.seg.Size()-t.seg.UnreadTimestamps() == from
	return from-t.begin() >= spanSize && !findsOldest
}

// split returns the next spans of a segment.
func (t *segmentText) split(readable, end int64) []span {
	from := t.covered()
	spans := []span{{from: from, to: min(readable, end, from+2*spanSize), readable: readable}}
	for t.canSplit(from) && len(spans) < runtime.GOMAXPROCS(0) && from+2*spanSize <= min(readable, end) {
		next, _, err := t.seg.Near(from + spanSize)
		if err != nil || next <= from || next >= readable {
			break // one span is enough, and has the error
		}
		spans[len(spans)-1].to = next
		spans = append(spans, span{from: next, to: min(readable, next+spanSize), readable: readable})
		from = next
	}
	return spans
}

// measure measures the texts of a span in all formats that the one of t measures, or only in that.
func (s *span) measure(ctx context.Context, t *segmentText, all bool, allowed *allowance) error {
	w := t.seg.WalkTo(s.from, s.readable, math.MaxInt64)
	defer w.Close()
	d := batch.NewDecodingFor(ctx)
	defer d.Release()
	for pos := s.from; w.Next(); pos = w.Stop {
		if err := ctx.Err(); err != nil {
			return err
		}
		if s.ended = w.Err == nil && t.endsAt(w.Header.LeastOffset()); s.ended {
			return nil
		}
		sizes, err := t.batchSizes(w, d, all)
		if err != nil && !batch.IsCorruption(err) {
			return err
		}
		s.steps = append(s.steps, step{pos, w.Pos, w.Stop, sizes, w.Header.CRC, err})
		if s.ended = t.endsAt(w.NextOffset); s.ended || !allowed.spend(sizes[t.format.Format]) || w.Pos >= s.to {
			return nil
		}
	}
	if w.IOErr != nil {
		return w.IOErr
	}
	s.steps = append(s.steps, zerosAfter(w))
	s.missing = t.views.Log.Missing(w)
	return nil
}

// zerosAfter returns a step over the zeros at the end of a preallocated file.
func zerosAfter(w *segment.Walker) step {
	return step{from: w.Stop, pos: w.Stop, to: max(w.Stop, w.End)} // an append may have extended the index beyond End
}

// addEnd ends the index after the last batch of a segment.
func (t *segmentText) addEnd(w *segment.Walker) {
	end := zerosAfter(w)
	if t.add(&end) {
		t.addMissing(t.views.Log.Missing(w))
		t.saveSealed()
	}
}

// addSpans adds the steps of spans to the index. The first step of a span must be the last one of the
// span before it. If it isn't, that span began within a batch, where something looked like another one.
func (t *segmentText) addSpans(spans []span) {
	for i := range spans {
		steps := spans[i].steps
		if i > 0 {
			last := spans[i-1].steps[len(spans[i-1].steps)-1]
			if len(steps) == 0 || steps[0].pos != last.pos || steps[0].to != last.to || last.err != nil {
				return
			}
			steps = steps[1:]
		}
		for j := range steps {
			if !t.add(&steps[j]) {
				return
			}
		}
		t.addMissing(spans[i].missing)
		if spans[i].ended {
			t.setEnded()
			break
		}
	}
	t.saveSealed()
}

// add adds a step to the index. It returns false if the index doesn't end where the step begins.
func (t *segmentText) add(s *step) bool {
	if s.err != nil {
		t.views.Log.CountCorruption(s.err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.index.Covered() != s.from {
		return false
	}
	if s.err != nil {
		t.damaged = append(t.damaged, damage{t.index.Size(), s.pos, s.err})
	}
	t.index.Add(s.to-s.from, s.text[t.format.Format])
	if s.crc != 0 {
		t.index.Last = index.TextBatch{Position: s.pos, CRC: int64(s.crc)}
	}
	t.unsaved = true
	return true
}

// addMissing adds the error for offsets that are missing after the last batch. It does nothing if
// err is nil, or if that was done before.
func (t *segmentText) addMissing(err error) {
	if err == nil {
		return
	}
	t.views.Log.CountCorruption(err)
	t.mu.Lock()
	defer t.mu.Unlock()
	pos := max(t.index.Covered()-1, 0) // in the last batch, to be hidden together with it
	if n := len(t.damaged); n == 0 || t.damaged[n-1].pos != pos {
		t.damaged = append(t.damaged, damage{t.index.Size(), pos, err})
	}
}

// batchSizes returns the lengths of the text of the walker's batch, or an error if it is damaged. The
// length in the format of t is always set, the others only with all.
func (t *segmentText) batchSizes(w *segment.Walker, d *batch.Decoding, all bool) (sizes format.Sizes, err error) {
	if w.Err != nil {
		return sizes, w.Err
	}
	if t.skip(w) {
		return sizes, nil
	}
	if err := t.decode(w, d); err != nil {
		return sizes, err
	}
	if t.passes(&d.Records.Header) {
		return sizes, nil
	}
	if hidden, err := t.views.Log.Hidden(&d.Records.Header); hidden {
		return sizes, err
	}
	if err := t.checkSchemas(&d.Records); err != nil {
		return sizes, err
	}
	switch {
	case all:
		err = sizes.AddRecords(t.format, &d.Records)
	case t.includesBatch(&d.Records.Header):
		sizes[t.format.Format], err = t.format.RecordsSize(&d.Records)
	default:
		sizes[t.format.Format], err = t.recordsSize(d)
	}
	d.Trim()
	if err != nil {
		return format.Sizes{}, t.seg.Corruption(w.Pos, err)
	}
	return sizes, nil
}

// recordsSize returns the length of the text of a decoded batch.
func (t *segmentText) recordsSize(d *batch.Decoding) (int64, error) {
	var size int64
	var r batch.Record
	for d.Records.Next(&r) {
		size += t.recordSize(d, &r)
	}
	err := d.Records.Err()
	d.Records.Reset()
	return size, err
}

// recordSize returns the length of a record's text, 0 if the record is not selected.
func (t *segmentText) recordSize(d *batch.Decoding, r *batch.Record) int64 {
	if !t.includes(r) {
		return 0
	}
	return t.format.Size(&d.Records.Header, r)
}
