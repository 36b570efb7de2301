package view

import (
	"cmp"
	"context"
	"iter"
	"math"
	"sort"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/format"
	"klogfs/logstore/locks"
	"klogfs/logstore/segment"
)

// The minimum distance between two entries of a text index, in bytes of text. To reach a position, a
// read decodes about as much text before it. Text indexes of selections have fewer entries, because
// there may be many selections.
const (
	textInterval      = 64 << 10
	selectionInterval = 256 << 10
)

// segmentText is the text of one segment in one format. It has the text index, but not the text.
type segmentText struct {
	views     *Views
	seg       *segment.Segment
	format    format.Formatter
	selection *Selection // nil for all records

	// mu guards the fields below. Appends lock it, so it is never held while something is read or
	// decoded.
	mu      locks.Mutex[locks.SegmentTextMu]
	index   index.Text
	damaged []damage
	// loaded is set when the index was read from its file, if there is one.
	loaded bool
	// unsaved is set if the index has changed since it was saved.
	unsaved bool
	// ended is set when all selected records were measured.
	ended bool
	// shortened is TimesShortened of the log when the index was built.
	shortened int64
	// measuring is held while the text is measured. It is created when it is first needed.
	measuring locks.Turn[locks.TextMeasuring]

	passed passedSet
}

// readable returns how many bytes of the segment have records whose text is known.
func (t *segmentText) readable() (int64, error) {
	return t.views.Log.ReadableSize(t.seg, t.selection.isStable())
}

// damage is a damaged part of a segment, which has no text.
type damage struct {
	textPos int64 // the position in the text where its records would be
	pos     int64 // the position in the segment
	err     error
}

// clear removes the index and the damage.
func (t *segmentText) clear() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.index.Reset()
	t.damaged = nil
}

// skip reports whether the header of the walker's batch shows that none of its records is selected.
func (t *segmentText) skip(w *segment.Walker) bool {
	if t.selection == nil || !t.selection.ExcludesBatch(&w.Header) {
		return false
	}
	if w.Header.Attributes.Transactional() && t.views.Log.ReadsCommitted() && !t.views.Log.Txns.InUse() {
		return false // the text may end there
	}
	if h := &w.Header; h.LastOffset() < t.selection.From || h.MaxTimestamp < t.selection.Since {
		if valid, _ := w.Verify(); !valid { // a damaged header must not hide records, and decode returns the error
			return false
		}
	}
	w.AddTimestamps(nil)
	return true
}

// decode decodes the walker's batch. Selections by time need the smallest timestamp of the segment, and the
// first one that reads all of it finds it for the others.
func (t *segmentText) decode(w *segment.Walker, d *batch.Decoding) error {
	if err := cmp.Or(w.IOErr, w.Err); err != nil {
		return err
	}
	err := w.Decode(&d.Decoder, &d.Records)
	if err == nil && t.selection != nil && t.selection.byTime() {
		w.AddTimestamps(&d.Records)
	}
	return err
}

// includesBatch and includes are like the methods of Selection. Without a selection, all records are
// included.
func (t *segmentText) includesBatch(h *batch.Header) bool {
	return t.selection == nil || t.selection.IncludesBatch(h)
}

func (t *segmentText) includes(r *batch.Record) bool {
	return t.selection == nil || t.selection.Includes(r)
}

// checkSchemas returns an error if a decoded batch has no text now, because a registry can't be reached.
func (t *segmentText) checkSchemas(recs *batch.Records) error {
	return t.format.CheckSchemas(recs, t.includes)
}

// endsAt reports whether no record from an offset on is selected.
func (t *segmentText) endsAt(offset int64) bool {
	return t.selection != nil && offset >= t.selection.To
}

func (t *segmentText) setEnded() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ended = true
}

func (t *segmentText) hasEnded() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.ended
}

func (t *segmentText) isLoaded() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.loaded
}

// begin returns the position in the segment where the text begins.
func (t *segmentText) begin() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.index.From()
}

// covered returns the position in the segment up to which the text is measured.
func (t *segmentText) covered() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.index.Covered()
}

// end returns the length of the text that is measured, and the position in the segment where it ends.
// whole reports whether it is measured up to a position in the segment.
func (t *segmentText) end(readable int64) (end index.TextEntry, whole bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	end = index.TextEntry{Text: t.index.Size(), Position: t.index.Covered()}
	return end, t.loaded && (t.ended || end.Position >= readable)
}

// clearTruncated removes the index of committed records if the log was truncated since it was built, and the
// index now ends after the position readable. Transactions that had ended are open again.
func (t *segmentText) clearTruncated(readable int64) {
	if !t.views.Log.ReadsCommitted() {
		return
	}
	shortened := t.views.Log.TimesShortened()
	t.mu.Lock()
	defer t.mu.Unlock()
	if shortened != t.shortened && t.index.Covered() > readable {
		t.index.Reset()
		t.damaged, t.ended = nil, false
	}
	t.shortened = shortened
}

// appendBatch appends the text of a decoded batch. If it fails, it returns dst without changes.
func (t *segmentText) appendBatch(dst []byte, recs *batch.Records) ([]byte, error) {
	if t.includesBatch(&recs.Header) {
		return t.format.AppendRecords(dst, recs)
	}
	start := len(dst)
	var r batch.Record
	for recs.Next(&r) {
		if len(dst)-start > format.MaxBatchText {
			recs.Reset()
			return dst[:start], format.ErrLongText
		}
		if t.selection.Includes(&r) {
			dst = t.format.AppendRecord(dst, &recs.Header, &r)
		}
	}
	if err := recs.Err(); err != nil {
		return dst[:start], err
	}
	return dst, nil
}

// A chunk is a part of the text of a batch.
type chunk struct {
	text []byte
	// offset is the next record to read, and partial is how many bytes of its line were returned.
	offset, partial int64
}

// chunks returns the text that appendBatch appends, in parts of limited size. A chunk is valid until
// the next one.
func (t *segmentText) chunks(recs *batch.Records) iter.Seq[chunk] {
	const chunkSize = 64 << 10
	return func(yield func(chunk) bool) {
		var buf []byte
		flush := func(next int64) bool {
			ok := len(buf) == 0 || yield(chunk{text: buf, offset: next})
			buf = buf[:0]
			return ok
		}
		var r batch.Record
		for recs.Next(&r) {
			if !t.includes(&r) {
				continue
			}
			if r.Size() <= format.MaxUnsplit {
				buf = t.format.AppendRecord(buf, &recs.Header, &r)
				if len(buf) >= chunkSize && !flush(r.Offset+1) {
					return
				}
				continue
			}
			if !flush(r.Offset) || !t.recordChunks(&recs.Header, &r, yield) {
				return
			}
		}
		flush(r.Offset + 1)
	}
}

// recordChunks calls yield with the chunks of a large record. It returns false if yield does.
func (t *segmentText) recordChunks(h *batch.Header, r *batch.Record, yield func(chunk) bool) bool {
	size := 0
	for text := range t.format.Pieces(h, r) {
		size += len(text)
		c := chunk{text: text, offset: r.Offset, partial: int64(size)}
		inValue := t.format.Format == format.Values && size <= len(r.Value)
		if !inValue && text[len(text)-1] == '\n' {
			c.offset, c.partial = r.Offset+1, 0
		}
		if !yield(c) {
			return false
		}
	}
	return true
}

// search returns the last batch in the index at or before a position in the text.
func (t *segmentText) search(textPos int64) index.TextEntry {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.index.Search(textPos)
}

// damageWithin returns the error of the first damage whose position in the text is from first to
// last, inclusive, or nil. It ignores damage before pos, a position in the segment.
func (t *segmentText) damageWithin(pos, first, last int64) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	i := sort.Search(len(t.damaged), func(i int) bool { return t.damaged[i].textPos >= first && t.damaged[i].pos >= pos })
	if i < len(t.damaged) && t.damaged[i].textPos <= last {
		return t.damaged[i].err
	}
	return nil
}

// sizeBelow returns the length of the text of all records below an offset, and the position in the
// segment of the first batch that has other records.
func (t *segmentText) sizeBelow(ctx context.Context, offset int64) (size, pos int64, err error) {
	if offset <= t.seg.Base {
		return 0, 0, nil
	}
	if pos, err = t.seg.SeekOffset(offset); err != nil {
		return 0, 0, err
	}
	if behind := pos - t.covered(); behind > 0 {
		if err := t.measure(ctx, behind, false, nil); err != nil {
			return 0, 0, err
		}
	}
	readable, err := t.readable()
	if err != nil {
		return 0, 0, err
	}
	t.mu.Lock()
	entry := t.index.SearchPosition(pos)
	t.mu.Unlock()

	w := t.seg.WalkTo(entry.Position, readable, math.MaxInt64)
	defer w.Close()
	d := batch.NewDecodingFor(ctx)
	defer d.Release()
	size = entry.Text
	for w.Next() {
		if w.Err == nil && w.Header.LeastOffset() >= offset {
			return size, w.Pos, nil
		}
		sizes, err := t.batchSizes(w, d, false)
		n := sizes[t.format.Format]
		if w.IOErr != nil {
			return 0, 0, w.IOErr
		}
		if err != nil && !batch.IsCorruption(err) {
			return 0, 0, err
		}
		if err == nil && w.Header.LastOffset() >= offset && n > 0 {
			n, err = t.sizeWithin(w, d, offset)
			return size + n, w.Pos, err
		}
		size += n
	}
	return size, w.Stop, w.IOErr
}

// sizeWithin returns the length of the text of the records below an offset in the walker's batch.
func (t *segmentText) sizeWithin(w *segment.Walker, d *batch.Decoding, offset int64) (int64, error) {
	if err := w.Decode(&d.Decoder, &d.Records); err != nil {
		return 0, err
	}
	var size int64
	var r batch.Record
	for d.Records.Next(&r) && r.Offset < offset {
		size += t.recordSize(d, &r)
	}
	return size, nil
}
