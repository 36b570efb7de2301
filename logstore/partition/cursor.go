package partition

import (
	"context"
	"errors"
	"sort"

	"klogfs/batch"
	"klogfs/logstore/record"
	"klogfs/logstore/segment"
)

// Cursor iterates over the records of a partition in order, one batch at a time. It skips damaged
// batches. If the cleaner or retention replaces or deletes a segment meanwhile, it continues in the
// segments that the log then has. It is not safe for concurrent use.
type Cursor struct {
	Log *Log
	// Context is that of the decoder, for waiting for memory. It may be nil.
	Context context.Context
	// The cursor has visited all records below Offset. It stops at End.
	Offset, End int64
	// Set Committed to skip the records of aborted transactions. Only NewCursor obeys the isolation level.
	Committed bool
	// Open has the first offsets of open transactions by producer. The cursor skips their records.
	Open map[int64]int64
	// Pending, if not nil, is called with these records and their producer, in place of the function of Next.
	Pending func(producer int64, r *batch.Record)
	// Undecided, if not nil, makes the cursor go on behind open transactions with the records that readers will get. It is
	// called for each batch of an open one.
	Undecided func(*batch.Header)
	// Damaged, if not nil, is called with the error for each batch that can't be read.
	Damaged func(error)
	// Err is the error that stopped the cursor before End.
	Err error

	// hasGap is set once the cursor has passed offsets that the log no longer has.
	hasGap bool
	// isolated is set by NewCursor. stable is as for EndFor.
	isolated, stable bool
	// passedBelow, if not nil, is called for each batch that seems to be below Offset.
	passedBelow func()
	w           *segment.Walker
	retries     Retries
}

// NewCursor returns a cursor over the records that readers get. End must not be above the ReadableEnd, and falls with it.
func (p *Log) NewCursor(from, end int64) Cursor {
	return Cursor{Log: p, Offset: from, End: end, isolated: true}
}

// Close releases the files of the cursor.
func (c *Cursor) Close() {
	if c.w != nil {
		c.w.Close()
		c.w = nil
	}
}

// Next calls visit with each record of the next batch that has any. It returns false at the end, or
// after an error, which is in Err. The records are valid only during the call. While visit runs,
// the batch occupies memory that others may be waiting for, so visit must not lock anything.
func (c *Cursor) Next(visit func(*batch.Record)) bool {
	for c.nextBatch() {
		if c.visit(visit) {
			c.passBatch()
			return true
		}
	}
	return false
}

// nextBatch moves to the next batch that has records for readers. The caller then reads the batch,
// and calls passBatch if it could.
func (c *Cursor) nextBatch() bool {
	for c.Err == nil && c.Offset < c.End && (c.w != nil || c.openSegment()) {
		if !c.w.Next() {
			c.closeSegment()
			continue
		}
		h := &c.w.Header
		if c.w.Err == nil && h.GapEnd(c.Offset) > c.Offset {
			c.hasGap = true
		}
		switch {
		case c.w.Err != nil:
			c.reportDamage(c.w.Err)
		case h.LeastOffset() >= c.End:
			c.Close()
			return false
		case h.LastOffset() < c.Offset:
			if c.passedBelow != nil {
				c.passedBelow()
			}
		case c.shows(h):
			return true
		}
	}
	c.Close()
	return false
}

// passBatch marks the current batch as read.
func (c *Cursor) passBatch() { c.Offset, c.retries = max(c.Offset, c.w.Header.NextOffset()), 0 }

// skipBatch passes the current batch because of its header. It verifies the batch, so that a flipped bit can't hide records.
func (c *Cursor) skipBatch() {
	switch valid, err := c.w.Verify(); {
	case err != nil:
		c.fail(err)
		c.Close()
	case valid:
		c.passBatch()
	default:
		c.reportDamage(c.w.Err)
	}
}

// shows reports whether the current batch has records for readers. If not, it passes the batch.
func (c *Cursor) shows(h *batch.Header) bool {
	hidden, err := c.hides(h)
	if c.Pending == nil && c.isOpen(h) {
		hidden = true
	}
	if hidden && err == nil {
		c.skipBatch()
		return false
	}
	if err != nil && !batch.IsCorruption(err) {
		c.fail(err)
		c.Close()
		return false
	}
	if err != nil {
		c.reportDamage(err)
	}
	if hidden {
		c.passBatch()
	}
	return !hidden
}

func (c *Cursor) hides(h *batch.Header) (bool, error) {
	switch {
	case h.Attributes.Control():
		return true, nil
	case c.isolated && c.stable:
		return c.Log.HiddenIn(c.w.Segment, h)
	case c.isolated:
		return c.Log.hides(c.w.Segment, h)
	case c.Undecided != nil:
		hidden, err := c.Log.HiddenIn(c.w.Segment, h)
		if errors.Is(err, errUndecided) {
			c.Undecided(h)
			return true, nil
		}
		return hidden, err
	case c.Committed:
		return c.Log.abortedIn(c.w.Segment, h)
	}
	return false, nil
}

func (c *Cursor) isOpen(h *batch.Header) bool {
	first, open := c.Open[h.ProducerID]
	return open && h.BaseOffset >= first
}

// visit calls a function with the records of the current batch, up to the first damaged one. It
// returns false if the batch can't be read.
func (c *Cursor) visit(visit func(*batch.Record)) bool {
	d := batch.NewDecodingFor(c.Context)
	defer d.Release()
	if !c.decode(d) {
		return false
	}
	if h := &c.w.Header; c.isOpen(h) {
		visit = func(r *batch.Record) { c.Pending(h.ProducerID, r) }
	}
	var r batch.Record
	for d.Records.Next(&r) {
		if r.Offset >= c.Offset && r.Offset < c.End {
			visit(&r)
		}
	}
	if err := d.Records.Err(); err != nil {
		c.reportDamage(c.w.Segment.Corruption(c.w.Pos, err))
	}
	return true
}

// decode decodes the current batch. It returns false if the batch can't be read.
func (c *Cursor) decode(d *batch.Decoding) bool {
	err := c.w.Decode(&d.Decoder, &d.Records)
	if err != nil && c.w.IOErr == nil {
		c.reportDamage(err)
	}
	return err == nil
}

// location returns the location of a record of the current batch.
func (c *Cursor) location(r *batch.Record) *record.Location {
	l := record.NewLocation(c.w.Segment, c.w.Pos, &c.w.Header, r)
	return &l
}

func (c *Cursor) reportDamage(err error) {
	c.Log.CountCorruption(err)
	if c.Damaged != nil {
		c.Damaged(err)
	}
}

// openSegment starts to read the first segment that has records at or after Offset. It returns
// false if there is none, or after an error.
func (c *Cursor) openSegment() bool {
	for c.Err == nil {
		c.Offset = max(c.Offset, c.Log.LogStartOffset())
		s := c.Log.segmentFrom(c.Offset)
		if s == nil {
			return false
		}
		pos, err := s.SeekOffset(c.Offset)
		if err == nil {
			c.w = s.Walk(pos)
			c.w.Want(c.Offset)
			c.w.Expect(s.PositionAfter(c.End - 1))
			return true
		}
		c.fail(err)
	}
	return false
}

// segmentFrom returns the first segment that has offsets at or after one, or nil.
func (p *Log) segmentFrom(offset int64) *segment.Segment {
	segments := p.Segments()
	if i := sort.Search(len(segments), func(i int) bool { return segments[i].Next() > offset }); i < len(segments) {
		return segments[i]
	}
	return nil
}

// closeSegment ends the reading of a segment.
func (c *Cursor) closeSegment() {
	err, next := c.w.IOErr, c.w.Segment.Next()
	if err != nil {
		c.fail(err)
	} else {
		if missing := c.Log.Missing(c.w); missing != nil {
			c.reportDamage(missing)
		}
		c.hasGap = c.hasGap || c.Offset < min(next, c.End)
		c.Offset = max(c.Offset, min(next, c.End))
	}
	c.Close()
}

// fail stops the cursor with an error. If the segment was replaced or deleted, the cursor continues
// in the segments that the log has now.
func (c *Cursor) fail(err error) {
	if !c.retries.Again(c.Log, err) {
		c.Err = err
	} else if errors.Is(err, errUndecided) {
		var end int64
		end, c.Err = c.Log.EndFor(c.stable)
		c.End = min(c.End, end)
	}
}

// mostRetries is how often in a row a reader retries after a segment was deleted or replaced. The
// cleaner may be faster than a reader, but not every time.
const mostRetries = 100

// Retries counts how often in a row a reader failed because a segment was deleted or replaced.
// Readers set it to 0 when they succeed.
type Retries int

// Again reports whether a reader should retry after an error, with the segments and the end that the log has now.
func (r *Retries) Again(p *Log, err error) bool {
	if !errors.Is(err, errUndecided) && !p.Replaced(err) {
		return false
	}
	*r++
	return *r <= mostRetries
}

// Retry calls read, and calls it again if a segment was deleted or replaced meanwhile.
func Retry[T any](p *Log, read func() (T, error)) (T, error) {
	result, err := read()
	for tried := Retries(0); tried.Again(p, err); {
		result, err = read()
	}
	return result, err
}
