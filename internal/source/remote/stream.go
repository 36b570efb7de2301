package remote

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"syscall"

	"klogfs/batch"
	"klogfs/logstore/format"
	"klogfs/logstore/partition"
)

const (
	// A step ends after the batch with which its text reaches stepText bytes, and within one at mostStepText.
	stepText, mostStepText = 256 << 10, 8 << 20
	// aheadBytes is the most that is fetched ahead. A stream begins that when it has read aheadFrom bytes of the log.
	aheadBytes, aheadFrom = 4 << 20, 256 << 10
)

// stream generates a text step by step. It is not safe for concurrent use.
type stream struct {
	x *index
	// skipBelow is the position below which damaged batches are skipped.
	skipBelow int64
	// text is the result of the last step, and at the place after it.
	text []byte
	at   cursor
	// truncation is the last one that was applied to at.
	truncation *partition.Truncation

	// extent has the next batches. done is the size of all extents since the last jump, and extents their number.
	extent  extent
	done    int64
	extents int
	ahead   *prefetch // nil if nothing is fetched ahead
}

// prefetch is an extent that is read in the background.
type prefetch struct {
	from   int64
	cancel context.CancelFunc
	done   chan struct{}
	extent extent
	err    error
}

// free frees the extents.
func (s *stream) free() {
	s.extent = extent{}
	if s.ahead != nil {
		s.ahead.cancel()
		s.ahead = nil
		<-s.x.p.s.readAhead
	}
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
	if !s.extent.has(s.at.offset) {
		return s.load(ctx, want)
	}
	err := s.format(ctx)
	s.at.pos += int64(len(s.text))
	s.x.extend(s.at, s.truncation)
	if len(s.text) > 0 {
		return true, nil // the next step finds the error again
	}
	return err == nil, err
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

// load reads the extent with the next offset. It returns false at the end of the log.
func (s *stream) load(ctx context.Context, want int) (bool, error) {
	p := s.x.p
	c, err := s.takeAhead(ctx)
	if err == nil && c.next <= s.at.offset {
		end := p.state().end
		if s.at.offset >= end {
			end, err = p.readableEnd(ctx, endAge)
		}
		if err == nil && s.at.offset < end {
			c, err = p.read(ctx, s.at.offset, p.fetchSize(s.at.offset, s.x.only.To, s.done, min(max(want, int(s.done)), scanBytes)))
		}
	}
	switch {
	case err != nil:
		return false, err
	case s.truncation.Next.Load() != nil:
		return true, nil // the next step begins at another offset
	case c.next <= s.at.offset:
		return false, nil
	}
	s.extent, s.done, s.extents = c, s.done+c.size, s.extents+1
	s.fetchAhead()
	return true, nil
}

// takeAhead returns the extent that was fetched ahead, or an empty one if that doesn't have the next offset.
func (s *stream) takeAhead(ctx context.Context) (extent, error) {
	ahead := s.ahead
	if ahead == nil || ahead.from != s.at.offset {
		s.free()
		return extent{}, nil
	}
	select {
	case <-ahead.done: // an error may be old, and the cluster back by now
		ahead.err = nil
	default:
	}
	select {
	case <-ahead.done:
		s.free()
		return ahead.extent, ahead.err
	case <-ctx.Done():
		return extent{}, ctx.Err()
	}
}

// fetchAhead begins to read the next extent, if the reader seems to want much. It fetches at most as much as that has read.
func (s *stream) fetchAhead() {
	p, from := s.x.p, s.extent.next
	if s.extents < 2 || s.done < aheadFrom || from >= min(p.state().end, s.x.only.To) {
		return
	}
	select {
	case p.s.readAhead <- struct{}{}:
	default:
		return
	}
	ctx, cancel := context.WithCancel(p.s.ctx)
	ahead := &prefetch{from: from, cancel: cancel, done: make(chan struct{})}
	size := p.fetchSize(from, s.x.only.To, stepBytes, int(min(s.done, aheadBytes)))
	s.ahead = ahead
	go func() {
		defer close(ahead.done)
		ahead.extent, ahead.err = p.read(ctx, from, size)
	}()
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
		if s.extent.batches = s.extent.batches[len(b):]; len(s.text) >= stepText || s.at.offset >= s.x.only.To {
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
		if whole = s.at.partial == 0 && only.IncludesBatch(&recs.Header) && recs.Size() <= 2*format.MaxUnsplit; whole {
			s.text, err = s.x.format.AppendRecords(s.text, recs)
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
