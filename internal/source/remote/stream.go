package remote

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"syscall"

	"klogfs/batch"
	"klogfs/internal/base/recycle"
	"klogfs/logstore/format"
	"klogfs/logstore/partition"
)

// A step ends after the batch with which its text reaches stepText bytes, and within one at mostStepText.
const stepText, mostStepText = 256 << 10, 8 << 20

// stream generates a text step by step. It is not safe for concurrent use.
type stream struct {
	x *index
	// skipBelow is the position below which damaged batches are skipped.
	skipBelow int64
	// end is the offset at which the stream stops, once it is past skipBelow.
	end int64
	// text is the result of the last step, and at the place after it.
	text []byte
	at   cursor
	// truncation is the last one that was applied to at.
	truncation *partition.Truncation

	// extent has the next batches. decoded and fetched have those after it, unless lazy is set.
	extent  extent
	decoded decodeAhead
	fetched fetchAhead
	lazy    bool
}

// free frees the extents.
func (s *stream) free() {
	s.extent = extent{}
	s.decoded.stop(s.x)
	s.fetched.stop()
}

// step replaces text by the next one, which may be empty. It returns false at the end of the text, and after an error.
// want is about how many bytes the caller needs.
func (s *stream) step(ctx context.Context, want int) (bool, error) {
	if err := s.catchUp(); err != nil {
		return false, err
	}
	if s.at.offset >= s.x.only.To {
		return false, nil
	}
	if s.at.offset >= s.end && s.at.partial == 0 && s.at.pos >= s.skipBelow {
		s.recycleExtent()
		s.noteEnd()
		return false, nil
	}
	if !s.extent.has(s.at.offset) {
		return s.advance(ctx, want)
	}
	batches := len(s.extent.batches)
	err := s.format(ctx)
	s.noteText(batches - len(s.extent.batches))
	if len(s.text) > 0 {
		return true, nil // the next step finds the error again
	}
	return err == nil, err
}

// recycleExtent gives back the memory of the last extent, unless some of its batches are still to come.
func (s *stream) recycleExtent() {
	if !s.extent.has(s.at.offset) && !s.decoded.rest.has(s.at.offset) && len(s.decoded.runs) == 0 {
		s.extent.lease.release()
		s.extent = extent{}
	}
}

// catchUp moves on to the log start offset, and back to the end of a truncated log.
func (s *stream) catchUp() error {
	offset, truncation := s.truncation.After(s.at.offset)
	offset = max(offset, s.x.only.From, s.x.p.state().start)
	if s.at.partial > 0 && (offset != s.at.offset || truncation != s.truncation) {
		return s.recordGone()
	}
	if truncation != s.truncation {
		s.free()
	}
	if offset != s.at.offset || truncation != s.truncation {
		s.at.offset, s.truncation = offset, truncation
		s.x.extend(s.at, truncation)
	}
	return nil
}

func (s *stream) recordGone() error {
	return fmt.Errorf("%s: record %d was removed while it was read: %w", s.x.p.Name(), s.at.offset, syscall.ESTALE)
}

// noteText moves the position past the text, which was made from some bytes of the log.
func (s *stream) noteText(bytes int) {
	s.at.pos += int64(len(s.text))
	s.x.extend(s.at, s.truncation)
	if bytes > 0 && s.x.isWhole() {
		s.x.noteSeen(int64(bytes), int64(len(s.text)))
	}
	if bytes > 0 {
		s.decoded.textPerByte = float64(len(s.text)) / float64(bytes)
	}
}

// advance is the step to the next extent. It takes the text that was decoded ahead.
func (s *stream) advance(ctx context.Context, want int) (bool, error) {
	isDecoding := len(s.decoded.runs) > 0
	r, err := s.decoded.next(ctx, s.x, s.at.offset)
	if err != nil {
		return false, err
	}
	if r == nil {
		if !isDecoding {
			s.extent.lease.release()
		}
		return s.load(ctx, want)
	}
	if s.extent.lease != r.lease { // all runs with the last extent's memory are done
		s.extent.lease.release()
	}
	s.extent = r.extent
	if r.decoded > 0 && r.from == s.at.offset && s.at.partial == 0 && r.next <= s.end {
		for h := range batch.All(r.batches[:r.decoded]) {
			s.at.offset = h.NextOffset()
			s.x.countRecords(h)
		}
		recycle.Put(s.text)
		s.text, s.extent.batches = r.text, r.batches[r.decoded:]
		s.noteText(r.decoded)
	}
	s.decoded.fill(s.x, &s.fetched)
	return true, nil
}

// load reads the extent with the next offset. It returns false at the end of the log.
func (s *stream) load(ctx context.Context, want int) (bool, error) {
	p, to := s.x.p, s.x.only.To
	s.extent, s.fetched.p = extent{}, p
	ahead := to
	if s.lazy {
		ahead = 0
	}
	c, err := s.fetched.take(ctx, s.at.offset, ahead)
	if err == nil && c.next <= s.at.offset {
		end := p.state().end
		if s.at.offset >= end {
			end, err = p.readableEnd(ctx, endAge)
		}
		if err == nil && s.at.offset < end {
			c, err = p.read(ctx, s.at.offset, s.fetched.fetchSize(s.at.offset, to, min(max(want, int(s.fetched.done)), scanBytes)))
		}
	}
	switch {
	case err != nil:
		return false, err
	case s.truncation.Next.Load() != nil:
		return true, nil // the next step begins at another offset
	case c.next <= s.at.offset:
		s.noteEnd()
		return false, nil
	}
	s.fetched.advance(c, ahead)
	if s.lazy || !s.fetched.isActive() {
		s.extent = c
		return true, nil
	}
	s.decoded.rest = c.since(s.at.offset)
	s.decoded.fill(s.x, &s.fetched)
	return true, nil
}

// format sets text to that of the next batches in the extent, and moves the offset past them.
func (s *stream) format(ctx context.Context) error {
	d := s.x.p.s.newDecoding(ctx)
	defer d.Release()
	s.text = s.text[:0]
	for h, b := range batch.All(s.extent.batches) {
		if h.LastOffset() >= s.at.offset {
			if whole, err := s.formatBatch(d, h, b); !whole {
				return err
			}
			if s.at.partial > 0 {
				return s.recordGone()
			}
			s.at.offset = h.NextOffset()
			s.x.countRecords(h)
		}
		if s.extent.batches = s.extent.batches[len(b):]; len(s.text) >= stepText || s.at.offset >= min(s.x.only.To, s.end) {
			return nil
		}
	}
	if s.at.partial > 0 {
		return s.recordGone()
	}
	s.at.offset = s.extent.next
	return nil
}

// formatBatch appends the text of a batch, and reports whether that was all of it.
func (s *stream) formatBatch(d *batch.Decoding, h *batch.Header, b []byte) (whole bool, err error) {
	p, only := s.x.p, s.x.only
	if only.From = s.at.offset; only.ExcludesBatch(h) {
		return true, nil
	}
	if err = p.decode(d, h, b); err == nil {
		recs := &d.Records
		if err := s.x.format.CheckSchemas(recs, only.Includes); err != nil {
			return false, err
		}
		if whole = s.at.partial == 0 && only.IncludesBatch(&recs.Header) && recs.Size() <= 2*format.MaxUnsplit; whole {
			s.text, err = s.x.format.AppendRecords(recycle.Grow(s.text, recs.Size()), recs)
		}
		if !whole || errors.Is(err, format.ErrLongText) {
			if err = recs.Validate(); err == nil {
				return s.formatRecords(recs)
			}
		}
		err = p.damaged(h, err)
	}
	if pos := s.at.pos + int64(len(s.text)); batch.IsCorruption(err) && (pos < s.skipBelow || p.s.opts.SkipCorrupt) {
		s.x.addDamage(cursor{pos: pos, offset: s.at.offset})
		p.s.conditions.Report(p.s.opts.Log, slog.LevelError, "damaged batch in "+p.Name(), err)
		return true, nil
	}
	return whole && err == nil, err
}

// formatRecords is like formatBatch, for a batch that is large or only partly selected. Rather than keep a large batch
// decoded while the reader pauses, the next step decodes it again.
func (s *stream) formatRecords(recs *batch.Records) (whole bool, err error) {
	var r batch.Record
	for more := recs.Find(s.at.offset, &r); more; more = recs.Next(&r) {
		switch {
		case s.at.partial > 0 && r.Offset != s.at.offset:
			return false, s.recordGone()
		case len(s.text) >= mostStepText:
			return false, nil
		case !s.x.only.Includes(&r):
		case r.Size() <= format.MaxUnsplit:
			s.text = s.x.format.AppendRecord(s.text, &recs.Header, &r)
		case !s.formatLarge(&recs.Header, &r):
			return false, nil
		}
		s.at.offset, s.at.partial = r.Offset+1, 0
	}
	return true, nil
}

// formatLarge appends the rest of a large record's line. It returns false if only a part of it fits.
func (s *stream) formatLarge(h *batch.Header, r *batch.Record) bool {
	size := int64(0)
	for piece := range s.x.format.Pieces(h, r) {
		if len(s.text) >= mostStepText {
			s.at.offset, s.at.partial = r.Offset, size
			return false
		}
		s.text = append(s.text, piece[min(max(s.at.partial-size, 0), int64(len(piece))):]...)
		size += int64(len(piece))
	}
	return true
}
