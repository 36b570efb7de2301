package segment

import (
	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/inbucket"
)

// hints finds the index entries for the batches of a walk. The entries aren't validated: that would replace the very
// index that contradicts a damaged batch.
type hints struct {
	// ix is nil until the walk needs the indexes.
	ix *indexes
	// offset and time are the numbers of the first entries that the walk hasn't passed.
	offset, time int
}

// offsetEntry returns the entry of the offset index for a position. Positions must not decrease.
func (h *hints) offsetEntry(pos int64) (e index.OffsetEntry, ok bool) {
	offsets := h.ix.offsets
	if h.offset < offsets.Len() && int64(offsets.At(h.offset).Position) < pos {
		h.offset = offsets.SearchPosition(pos-1) + 1
	}
	if h.offset == offsets.Len() {
		return e, false
	}
	e = offsets.At(h.offset)
	return e, int64(e.Position) == pos
}

// timeEntry returns the entry of the time index with a timestamp, unless it was called with a later one.
func (h *hints) timeEntry(timestamp int64) (e index.TimeEntry, ok bool) {
	times := h.ix.times
	if h.time < times.Len() && times.At(h.time).Timestamp < timestamp {
		h.time = times.Search(timestamp) + 1
	}
	if h.time == times.Len() {
		return e, false
	}
	e = times.At(h.time)
	return e, e.Timestamp == timestamp
}

// loadHints gets the indexes, unless the walk has them. A missing or unreadable one counts as empty.
func (w *Walker) loadHints() {
	if w.hints.ix != nil {
		return
	}
	s := w.Segment
	if s.Env.Bucket != nil && !w.pastPublished() {
		w.hints.ix = s.bucketHints()
	}
	if w.hints.ix == nil && !w.pastPublished() { // otherwise only the files can have entries for these batches
		w.hints.ix = s.indexesInMemory()
	}
	if w.hints.ix != nil {
		return
	}
	offsets, times, err := s.readIndexes()
	w.hints.ix = &indexes{offsets: offsets, times: times, unverified: true}
	if s.Sealed() && !inbucket.Failed(err) {
		s.Env.Shared.indexes.Add(s, w.hints.ix, w.hints.ix.bytes())
	}
}

// indexConfirms reports whether the offset index has an entry with the offset of the current batch.
func (w *Walker) indexConfirms() bool {
	w.loadHints()
	e, ok := w.hints.offsetEntry(w.Pos)
	return ok && w.Segment.Base+int64(e.RelativeOffset) == w.Header.LastOffset()
}

// indexDisputes reports whether an index may have other offsets for the current batch.
func (w *Walker) indexDisputes() bool {
	w.loadHints()
	if e, ok := w.hints.offsetEntry(w.Pos); ok {
		return w.Segment.Base+int64(e.RelativeOffset) != w.Header.LastOffset()
	}
	e, ok := w.hints.timeEntry(w.Header.MaxTimestamp)
	offset := w.Segment.Base + int64(e.RelativeOffset)
	earlier := offset < w.Before // another batch has the same timestamp
	return ok && !earlier && (offset < w.Header.BaseOffset || offset > w.Header.LastOffset())
}

// addIndexVotes adds what the indexes say of the batch at a position. They have no say if the entries before and
// after that position don't match the log either, as with the index of a segment that was compacted since.
func (w *Walker) addIndexVotes(s *suspect, pos int64) {
	w.loadHints()
	h, base := hints{ix: w.hints.ix}, w.Segment.Base
	e, ok := h.offsetEntry(pos)
	before, after := h.offset-1, h.offset
	if ok {
		after++
	}
	offsets, times := h.ix.offsets, h.ix.times
	inLog := after < offsets.Len() && (!w.pastPublished() || int64(offsets.At(after).Position) < w.End)
	if before >= 0 && !w.entryMatches(before) || inLog && !w.entryMatches(after) {
		return
	}
	// In a copy, the indexes can be newer than the log.
	if after < offsets.Len() && !inLog {
		s.addLater(base + int64(offsets.At(after).RelativeOffset))
	}
	if n := times.Len(); n > 0 && times.At(n-1).Timestamp > s.header.MaxTimestamp {
		s.addLater(base + int64(times.At(n-1).RelativeOffset))
	}
	if ok {
		s.addEntry(base, e.RelativeOffset)
	}
	t, timed := h.timeEntry(s.header.MaxTimestamp)
	if !timed || w.namesNewestRecord(&s.header, pos, base+int64(t.RelativeOffset)) {
		return
	}
	s.addEntry(base, t.RelativeOffset)
	if ok && e.RelativeOffset == t.RelativeOffset {
		s.addEntry(base, t.RelativeOffset) // no single fault makes two files agree
	}
}

// namesNewestRecord reports whether an offset before the last one of the batch at a position is that of its first record
// with the largest timestamp. Some brokers write that offset to the time index.
func (w *Walker) namesNewestRecord(h *batch.Header, pos, offset int64) bool {
	if offset < h.BaseOffset || offset >= h.LastOffset() {
		return false
	}
	d := batch.NewDecoding()
	defer d.Release()
	if w.Segment.ReadBatch(d, pos, h.Size()) != nil {
		return true // it may be, and reading the batch will fail
	}
	var r batch.Record
	for d.Records.Next(&r) {
		if r.Timestamp == h.MaxTimestamp {
			return r.Offset == offset
		}
	}
	return true
}

// earlierStart returns the position of a batch shortly before the start of the walk that the offset index confirms, or 0.
func (w *Walker) earlierStart() int64 {
	const mostEntries = 3 // if these are wrong, the index is
	offsets := w.hints.ix.offsets
	nearest := offsets.SearchPosition(w.start - 1)
	for i := nearest; i > nearest-mostEntries; i-- {
		if w.entryMatches(i) {
			return int64(offsets.At(i).Position)
		}
	}
	return 0
}

// entryMatches reports whether the offset index has an entry with this number, and the log has its batch.
func (w *Walker) entryMatches(i int) bool {
	offsets := w.hints.ix.offsets
	if i < 0 || i >= offsets.Len() {
		return false
	}
	e := offsets.At(i)
	h, err := w.Segment.HeaderBelow(int64(e.Position), w.limit())
	return err == nil && h.LastOffset() == w.Segment.Base+int64(e.RelativeOffset)
}
