package view

import (
	"errors"
	"iter"

	"klogfs/batch"
	"klogfs/logstore/format"
)

// largeBatch is a batch whose text is read in chunks. Its records stay decoded between reads. The
// zero value is for no batch.
type largeBatch struct {
	chunk                        // the most recent one
	next    func() (chunk, bool) // returns the next chunk
	end     func()               // ends the use of next
	reached bool                 // whether text of the batch was returned
}

func (l *largeBatch) started() bool { return l.next != nil }

func (l *largeBatch) stop() {
	if l.end != nil {
		l.end()
	}
	*l = largeBatch{}
}

// decodeBatch decodes the walker's batch. It writes the text to b if it surely fits, and returns its
// length. Otherwise it sets pending.
func (s *stream) decodeBatch(b []byte) (int, error) {
	w, recs := s.walker, &s.decoding.Records
	if w.Err == nil && s.piece.text.skip(w) {
		return 0, s.decoding.Decoder.Context.Err() // there may be many such batches
	}
	hidden := false
	ahead, err := s.decodeRecords()
	if err == nil {
		hidden, err = s.isHidden(&recs.Header)
	}
	if err == nil && !hidden && ahead == nil {
		err = s.piece.text.checkSchemas(recs)
	}
	if err != nil {
		return 0, s.notRead(err)
	}
	s.retries = 0
	switch {
	case hidden:
		return 0, s.decoding.Decoder.Context.Err()
	case recs.Size() > format.MaxUnsplit:
		return 0, s.beginLarge()
	case ahead != nil:
		s.decodeAhead(len(ahead))
		s.setPending(ahead)
		return 0, nil
	}
	direct := s.piece.textPos(s.pos) == s.textPos && s.view.format.Format == format.Values && recs.Size() <= len(b)
	dst := s.buf[:0]
	if direct {
		dst = b[:0:len(b)]
	}
	text, err := s.piece.text.appendBatch(dst, recs)
	if errors.Is(err, format.ErrLongText) {
		return 0, s.beginLarge()
	}
	if err != nil {
		return 0, s.damaged(w.Segment.Corruption(w.Pos, err))
	}
	s.decodeAhead(len(text))
	if direct {
		s.textPos += int64(len(text))
		return len(text), nil
	}
	s.buf = text
	s.setPending(text)
	return 0, nil
}

// decodeAhead lets other cores decode the next batches. size is the length of the text of this one. A stream gets
// as much text ahead as it has read on.
func (s *stream) decodeAhead(size int) {
	s.ahead.decodeAhead(s.walker, s.piece.text, int64(size), s.readOn)
}

// notRead handles the error of a batch that is damaged or could not be read.
func (s *stream) notRead(err error) error {
	if batch.IsCorruption(err) {
		return s.damaged(err)
	}
	s.walker.IOErr, s.walker.NextOffset = err, s.walker.Header.LeastOffset()
	return s.leavePiece()
}

// isHidden reports whether the walker's batch has no text.
func (s *stream) isHidden(h *batch.Header) (bool, error) {
	if s.piece.text.passes(h) {
		return true, nil
	}
	if h.NextOffset() <= s.piece.start { // its text is only measured, so its segment may be below the log start
		return s.view.views.Log.Hidden(h)
	}
	return s.view.views.Log.HiddenIn(s.walker.Segment, h)
}

// decodeRecords decodes the walker's batch. If that was done ahead, it returns the text, and only sets the
// header of the records.
func (s *stream) decodeRecords() (ahead []byte, err error) {
	w, recs := s.walker, &s.decoding.Records
	if w.Err != nil {
		return nil, w.Err
	}
	if ahead = s.ahead.textOf(w); ahead != nil {
		*recs = batch.Records{Header: w.Header}
		return ahead, nil
	}
	return nil, s.piece.text.decode(w, s.decoding)
}

// beginLarge lets the decoded batch be read in chunks. It checks all of the batch, because the first records are returned
// before the last ones are read.
func (s *stream) beginLarge() error {
	w, recs := s.walker, &s.decoding.Records
	if err := recs.Validate(); err != nil {
		return s.damaged(w.Segment.Corruption(w.Pos, err))
	}
	s.large.next, s.large.end = iter.Pull(s.piece.text.chunks(recs))
	return nil
}

// readLarge sets pending to the next chunk of a large batch.
func (s *stream) readLarge() {
	c, ok := s.large.next()
	if !ok {
		s.large.stop()
		s.decoding.Trim()
		return
	}
	s.large.chunk = c
	if s.setPending(c.text) && !s.large.reached {
		s.large.reached, s.last.partial = true, 0
		s.decoding.Decoder.Arrived()
	}
}

// setPending sets pending to the part of the next text that is not before pos. It reports whether
// there is one.
func (s *stream) setPending(text []byte) bool {
	skip := max(s.piece.textPos(s.pos)-s.textPos, 0)
	s.textPos += int64(len(text))
	if skip >= int64(len(text)) {
		return false
	}
	s.pending = text[skip:]
	return true
}

// damaged counts a damaged batch. It returns err unless the batch is skipped, or its text would be
// before pos.
func (s *stream) damaged(err error) error {
	s.view.views.Log.CountCorruption(err)
	s.addStep(err)
	if s.view.views.opts.SkipCorrupt || s.textPos < s.piece.textPos(s.pos) {
		return nil
	}
	return err
}
