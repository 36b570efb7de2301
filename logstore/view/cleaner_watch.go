package view

import (
	"cmp"
	"context"
	"math"
	"slices"

	"klogfs/batch"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
	"klogfs/logstore/shifts"
)

// cleanerWatch finds out where a cleaner has removed records, whether that is our own or a broker's. It is not safe for
// concurrent use.
//
// Before the first pass, each offset of a segment has a record, so the watch looks for offsets without one. Sizes would
// not do, because that pass makes the batches with tombstones longer. Later passes copy a batch or shorten it, so there
// the size tells.
type cleanerWatch struct {
	views *Views
	file  *shifts.File
	// seen is the state of the log at the last update.
	seen cleanerState
	// unwatched is set until the first update if a pass may have been interrupted while nobody was looking.
	unwatched bool
}

// cleanerState is what a pass of the cleaner changes.
type cleanerState struct {
	segments []*segment.Segment
	// cleanedTo is the cleaner's checkpoint, and replaced the count of the Views.
	cleanedTo, replaced int64
}

func (w *cleanerWatch) state() cleanerState {
	log := w.views.Log
	s := cleanerState{replaced: w.views.replaced.Load()}
	s.cleanedTo, _ = log.Dir.Cleaned(log.TopicPartition())
	s.segments = log.Segments()
	return s
}

// begin begins to watch. A new history takes the log as it is.
func (w *cleanerWatch) begin(v *Views, file *shifts.File) {
	*w = cleanerWatch{views: v, file: file}
	if file.Found() {
		w.unwatched = v.Log.EverCleaned()
		return
	}
	w.seen = w.state()
	if v.Log.EverCleaned() {
		segments := describe(w.seen.segments, w.seen.cleanedTo)
		file.Change(func(h *shifts.History) {
			h.Segments = segments
			h.Cleaned = slices.DeleteFunc(slices.Clone(segments), func(s shifts.Segment) bool { return !s.Clean })
		})
	}
}

// update adds to the history what was removed since the last call.
func (w *cleanerWatch) update(ctx context.Context) error {
	log := w.views.Log
	_, err := partition.Retry(log, func() (struct{}, error) {
		now := w.state()
		if now.cleanedTo == w.seen.cleanedTo && now.replaced == w.seen.replaced && slices.Equal(now.segments, w.seen.segments) {
			return struct{}{}, nil
		}
		removed, err := w.findRemoved(ctx, now)
		if err == nil {
			w.note(now, removed)
		}
		return struct{}{}, err
	})
	return err
}

// offsetRange has the offsets from one up to, but not including, another. The zero value is empty.
type offsetRange struct{ from, to int64 }

// add extends the range so that it has some more offsets.
func (r *offsetRange) add(from, to int64) {
	switch {
	case from >= to:
	case r.to == 0:
		*r = offsetRange{from, to}
	default:
		*r = offsetRange{min(r.from, from), max(r.to, to)}
	}
}

// findRemoved returns a range with all offsets whose records were removed since the history was last changed.
func (w *cleanerWatch) findRemoved(ctx context.Context, now cleanerState) (removed offsetRange, err error) {
	start := w.views.Log.LogStartOffset()
	unknown := start // where the segments begin that the history lacks
	for _, old := range w.file.History().Segments {
		if old.Next <= start {
			continue
		}
		unknown = old.Next
		size, err := sizeBetween(now.segments, old.Base, old.Next)
		switch {
		case err != nil:
		case old.Clean && size != old.Size:
			removed.add(old.Base, old.Next)
		case !old.Clean && (size != old.Size || old.Base < now.cleanedTo):
			err = removed.addGaps(ctx, now.segments, max(old.Base, start), old.Next)
		}
		if err != nil {
			return removed, err
		}
	}
	if len(now.segments) == 0 {
		return removed, nil
	}
	end := now.segments[len(now.segments)-1].Base
	if !w.unwatched && now.replaced == w.seen.replaced { // no pass can be beyond its checkpoint
		end = min(end, now.cleanedTo)
	}
	err = removed.addGaps(ctx, now.segments, unknown, end)
	return removed, err
}

// note saves the result of an update.
func (w *cleanerWatch) note(now cleanerState, removed offsetRange) {
	w.seen = now
	w.unwatched = false
	known := w.file.History()
	if removed.to == 0 && len(known.Removals) == 0 && !w.views.Log.EverCleaned() {
		return
	}
	cleanedTo := max(now.cleanedTo, removed.to) // a pass sets the checkpoint at its end
	for _, old := range known.Segments {
		if old.Clean {
			cleanedTo = max(cleanedTo, old.Next)
		}
	}
	segments := describe(now.segments, cleanedTo)
	if removed.to == 0 && slices.Equal(segments, known.Segments) {
		return
	}
	w.file.Change(func(h *shifts.History) {
		h.Segments = segments
		if removed.to > 0 {
			// With this ID, a mount that lacks the history gives a view of all records the same number.
			id := sizesOf(segments, w.views.Log.LogStartOffset(), cleanedTo)
			h.Removals = h.Removals.With(shifts.Shift{From: removed.from, To: removed.to, ID: id})
		}
	})
}

// describe describes the sealed segments.
func describe(segments []*segment.Segment, cleanedTo int64) []shifts.Segment {
	var all []shifts.Segment
	for _, s := range segments[:max(len(segments)-1, 0)] {
		all = append(all, shifts.Segment{Base: s.Base, Next: s.Next(), Size: s.Size(), Clean: s.Base < cleanedTo})
	}
	return all
}

// sizeBetween returns the size of the batches from one offset up to another. The cleaner may have merged their segments.
func sizeBetween(segments []*segment.Segment, from, to int64) (size int64, _ error) {
	for _, s := range (&Selection{From: from, To: to}).segments(segments) {
		begin, err := positionOf(s, from)
		if err != nil {
			return 0, err
		}
		end, err := positionOf(s, to)
		if err != nil {
			return 0, err
		}
		size += end - begin
	}
	return size, nil
}

// positionOf returns the size of a segment's batches below an offset.
func positionOf(s *segment.Segment, offset int64) (int64, error) {
	pos := s.Size()
	switch {
	case offset <= s.Base:
		return 0, nil
	case offset >= s.Next():
		return pos, nil
	}
	err := walkFrom(s, offset, func(w *segment.Walker) bool {
		if w.Err == nil {
			pos = w.Pos
		}
		return w.Err != nil
	})
	return pos, err
}

// addGaps adds those offsets from one up to another that have no record. It reads the headers of their batches.
func (r *offsetRange) addGaps(ctx context.Context, segments []*segment.Segment, from, to int64) error {
	if from >= to {
		return nil
	}
	next := from
	for _, s := range (&Selection{From: from, To: to}).segments(segments) {
		err := walkFrom(s, from, func(w *segment.Walker) bool {
			if w.Err != nil { // damage is no removal
				next = math.MaxInt64
				return true
			}
			h := &w.Header
			r.add(next, min(h.LeastOffset(), to))
			if h.Magic != batch.Magic || int64(h.Count) != h.NextOffset()-h.BaseOffset { // the old formats have no count
				r.add(max(h.LeastOffset(), from), min(h.NextOffset(), to))
			}
			next = h.NextOffset()
			return next < to && ctx.Err() == nil
		})
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
	}
	r.add(next, to)
	return nil
}
