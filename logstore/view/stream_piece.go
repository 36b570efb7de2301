package view

import (
	"context"
	"io"
	"math"

	"klogfs/batch"
	"klogfs/index"
)

// enterPiece starts to read the piece at pos, or the next one after it.
func (s *stream) enterPiece(ctx context.Context) error {
	s.decoding.Trim() // measuring the view may need the memory
	if err := s.noteTruncations(); err != nil {
		return err
	}
	if err := s.view.views.Log.AwaitTransactions(ctx); err != nil {
		return err
	}
	end, err := s.view.views.Log.EndFor(s.view.selection.isStable()) // before locate, which then finds all text below it
	if err != nil {
		return err
	}
	l, err := s.view.locate(ctx, s.pos, s.last)
	if err != nil {
		return err
	}
	if s.truncation.Next.Load() != nil {
		return nil // the log was truncated meanwhile, so the next step tries again
	}
	s.pos = l.start
	if l.seg == nil {
		return s.atEnd(end)
	}
	if textPos := l.textPos(s.pos); l.seg == s.last.seg && s.textPos == textPos && s.last.pos >= 0 {
		l.entry = index.TextEntry{Text: textPos, Position: s.last.pos} // nothing is decoded twice
	}
	s.piece, s.textPos = l.piece, l.entry.Text
	s.from, s.stepText = l.entry.Position, l.entry.Text
	s.walker = l.seg.WalkTo(l.entry.Position, l.stop, math.MaxInt64)
	return nil
}

// noteTruncations updates the next offset if the log was truncated. The log then has other records
// at the offsets that were removed.
func (s *stream) noteTruncations() error {
	if s.truncation == nil {
		s.truncation = s.view.views.Log.LastTruncation()
	}
	end, truncation := s.truncation.After(math.MaxInt64)
	if s.last.partial > 0 && end <= s.last.offset {
		return s.last.recordGone()
	}
	s.last.offset, s.truncation = min(s.last.offset, end), truncation
	return nil
}

// atEnd returns io.EOF, or an error if the log has lost the next records. next is the readable end.
func (s *stream) atEnd(next int64) error {
	v := s.view
	if segments := v.views.Log.Segments(); len(segments) > 0 {
		active := segments[len(segments)-1]
		if s.last.seg == nil {
			s.last = progress{seg: active, offset: next, pos: -1}
		}
		end := next
		if !v.views.Log.ReadsCommitted() {
			end = active.Next() // during an append, records can be read before the log's end offset has moved
		}
		// If a broker has truncated its log, the next records have offsets that were read before.
		s.last.offset = min(s.last.offset, end)
	}
	if !v.views.opts.SkipCorrupt && (v.selection == nil || next < v.selection.To) {
		if err := v.views.Log.LostAt(next); err != nil {
			return err
		}
	}
	return io.EOF
}

// nextBatch goes to the next batch of the piece, and reports whether there was one.
func (s *stream) nextBatch() bool {
	w, text := s.walker, s.piece.text
	if s.piece.whole {
		return w.Next()
	}
	s.addStep(nil)
	s.from, s.stepText = w.Stop, s.textPos
	if !w.Next() {
		if text.endsAt(w.NextOffset) {
			text.setEnded()
		} else if w.IOErr == nil {
			text.addEnd(w)
		}
		return false
	}
	next := w.Before
	if w.Err == nil {
		next = w.Header.LeastOffset()
	}
	if text.endsAt(next) {
		text.setEnded()
		return false
	}
	return true
}

// addStep adds the last batch to the text index, if the index ends before it. err is set if the batch is
// damaged.
func (s *stream) addStep(err error) {
	w := s.walker
	if w.Stop > s.from && w.Pos >= s.from {
		done := step{from: s.from, pos: w.Pos, to: w.Stop, crc: w.Header.CRC, err: err}
		done.text[s.view.format.Format] = s.textPos - s.stepText
		s.piece.text.add(&done)
	}
	s.from = w.Stop
}

// leavePiece ends reading a piece, at its end or after an error of the disk.
func (s *stream) leavePiece() error {
	s.decoding.Trim() // as in enterPiece
	w, err := s.walker, s.walker.IOErr
	if behind := w.Stop - s.piece.text.covered(); err == nil && !s.piece.whole && behind > 0 {
		// Another call has begun to measure this text. Without its end, the stream would find no next piece.
		err = s.piece.text.measure(s.decoding.Decoder.Context, behind, false, nil)
	}
	s.last.seg = w.Segment // the offset stays, because a compacted segment can begin before it
	if w.Pos >= 0 {        // else it has read no batch, and doesn't know the next offset
		s.last.unmeasured = !s.piece.whole
	}
	s.last.offset = max(s.last.offset, w.NextOffset) // without a batch, NextOffset is the base offset
	s.last.pos = w.Stop
	if err == nil {
		s.retries = 0
	} else {
		s.last.pos = -1
	}
	s.closeWalker()
	if s.retries.Again(s.view.views.Log, err) {
		return nil // the segment was deleted or replaced: its text is a gap now
	}
	if err != nil || !s.piece.whole || s.pos >= s.piece.end() || s.piece.seg.Gone() {
		return err
	}
	// The piece has less text than was measured.
	if s.view.views.opts.SkipCorrupt {
		s.pos = s.piece.end()
		return nil
	}
	return s.piece.seg.Corruption(s.piece.seg.Size(), batch.ErrTruncated)
}
