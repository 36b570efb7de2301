package view

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync/atomic"

	"klogfs/batch"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
)

// stream reads the text of a view from a position on. It is not safe for concurrent use.
type stream struct {
	view *View
	// pos is the position in the view of the next byte to return. It jumps over gaps.
	pos int64
	// start is where the stream began, and readOn how far it had read when the current read began.
	start, readOn int64

	// walker reads the batches of the current piece. It is nil between two pieces.
	walker *segment.Walker
	piece  piece
	// textPos is the position in the segment's text of the next batch. It can be before pos, because
	// decoding starts at an entry of the text index.
	textPos int64
	// from and stepText are where the walker's last step began in the segment and in its text. They are
	// for a piece that is measured while it is read.
	from, stepText int64

	ahead lookahead
	// decoding is nil between two reads, except within a large batch.
	decoding *batch.Decoding
	large    largeBatch

	// pending is decoded text that was not returned yet. Its memory is buf, unless it is from a
	// large batch, or was decoded ahead.
	pending, buf []byte
	// failed is the error for the next read.
	failed error

	last progress
	// truncation is the last truncation of the log that was applied to last.
	truncation *partition.Truncation
	retries    partition.Retries

	// end is the offset at which reads stop. isHeld is set while the walker waits there with a batch that isn't decoded.
	end    atomic.Int64
	isHeld bool
}

// seek sets the position of the next read.
func (s *stream) seek(pos int64) {
	s.close()
	s.pos, s.start = pos, pos
}

func (s *stream) close() {
	if s.walker != nil {
		s.closeWalker()
	}
	s.large.stop()
	s.pending, s.failed, s.last, s.truncation = nil, nil, progress{}, nil
	s.pause()
	if cap(s.buf) > batch.KeptBuffer {
		s.buf = nil
	}
}

func (s *stream) closeWalker() {
	s.ahead.stop()
	s.walker.Close()
	s.walker = nil
	s.isHeld = false
}

// pause releases the decoder, unless the stream is within a large batch.
func (s *stream) pause() {
	if s.decoding != nil && !s.large.started() {
		s.decoding.Release()
		s.decoding = nil
	}
}

// freeMemory frees the memory of a large batch if other readers may take it. The next read decodes
// the batch again.
func (s *stream) freeMemory() {
	if s.decoding == nil || !s.decoding.Decoder.Reclaimable() {
		return
	}
	// If the segment is cleaned before the next read, the positions of its text change. So keep the rest of
	// the chunk, and remember which record comes after it.
	last := progress{seg: s.walker.Segment, offset: s.large.offset, partial: s.large.partial, pos: -1, unmeasured: !s.piece.whole}
	pending, truncation := bytes.Clone(s.pending), s.truncation
	s.seek(s.pos)
	s.pending, s.last, s.truncation = pending, last, truncation
}

// freeAhead frees the text that was decoded ahead.
func (s *stream) freeAhead() {
	s.buf = append(s.buf[:0], s.pending...) // pending may be a part of that text
	s.pending = s.buf
	s.ahead.stop()
}

// read fills b. At the end of the text it returns fewer bytes and io.EOF, and if it is canceled, fewer bytes and
// that error. Other errors are returned without bytes: if there is text before an error, or if hasText is true, the
// next read returns it.
func (s *stream) read(ctx context.Context, b []byte, hasText bool) (int, error) {
	if s.decoding == nil {
		s.decoding = batch.NewDecoding()
	}
	s.decoding.Decoder.Context = ctx
	defer s.pause()
	s.readOn = s.pos - s.start
	n := 0
	for n < len(b) {
		c, err := copy(b[n:], s.pending), error(nil)
		s.pending = s.pending[c:]
		if c == 0 {
			c, err = s.decodeMore(ctx, b[n:])
		}
		n += c
		s.advance(c)
		switch {
		case err == nil:
		case errors.Is(err, io.EOF):
			s.buf = nil // a reader that waits for new records should not keep memory
			return n, err
		case (n > 0 || hasText) && !isCanceled(ctx, err):
			s.failed = err
			return n, nil
		default:
			return n, err
		}
	}
	return n, nil
}

// advance moves the position by n bytes. It tells the view how far it was read, so that new text comes
// later.
func (s *stream) advance(n int) {
	s.pos += int64(n)
	for read := &s.view.read; n > 0; {
		if known := read.Load(); known >= s.pos || read.CompareAndSwap(known, s.pos) {
			return
		}
	}
}

// isCanceled reports whether err is the error of a canceled context.
func isCanceled(ctx context.Context, err error) bool {
	return ctx.Err() != nil && errors.Is(err, ctx.Err())
}

// decodeMore takes one step: it goes to the next piece, or decodes the next batch or a chunk of a
// large one. It sets pending to the text, or writes it to b and returns its length.
func (s *stream) decodeMore(ctx context.Context, b []byte) (int, error) {
	switch {
	case s.failed != nil:
		err := s.failed
		s.failed = nil
		return 0, err
	case s.large.started():
		s.readLarge()
		return 0, nil
	case s.walker == nil:
		err := s.enterPiece(ctx)
		if s.retries.Again(s.view.views.Log, err) {
			err = nil
		}
		return 0, err
	}
	if !s.isHeld && !s.nextBatch() {
		return 0, s.leavePiece()
	}
	s.isHeld = s.isAtEnd()
	if s.isHeld {
		return 0, io.EOF
	}
	return s.decodeBatch(b)
}

// isAtEnd reports whether the walker's batch is beyond end, and its text would come next.
func (s *stream) isAtEnd() bool {
	w := s.walker
	return w.Err == nil && w.Header.LeastOffset() >= s.end.Load() && s.textPos >= s.piece.textPos(s.pos)
}
