package batch

import (
	"bufio"
	"errors"
	"fmt"
	"io"
)

// mostWhole is the size in bytes up to which a decoder with MaxRecordBytes decompresses a batch as a whole.
const mostWhole = 8 << 20

// A stream decompresses a large batch in pieces of whole records. So checking it takes the memory of one record and of
// the codec's window.
type stream struct {
	decoder *Decoder
	codec   Codec
	src     []byte
	// turnOf is the budget whose turn the stream has, or nil.
	turnOf *Budget

	// in is nil before the first piece. It reads from the stream, which reads from plain.
	in    *bufio.Reader
	plain io.Reader
	// size is the number of bytes that plain has returned, and err is its error.
	size int
	err  error
}

// streams reports whether a batch with the header h may be decompressed in pieces.
func (d *Decoder) streams(h *Header) bool {
	return d.MaxRecordBytes > 0 && h.Magic == Magic && d.limit() > mostWhole
}

// beginStream makes rs get its records from a stream. The decoders of a budget have one at a time.
func (d *Decoder) beginStream(rs *Records, src []byte) error {
	codec := rs.Header.Attributes.Codec()
	if declaredSize(codec, src) > uint64(d.limit()) {
		return ErrTooLarge
	}
	d.Trim(freeBytes)
	if d.Budget != nil {
		select {
		case d.Budget.streaming <- struct{}{}:
		case <-d.context().Done():
			return d.context().Err()
		}
	}
	d.stream = &stream{decoder: d, codec: codec, src: src, turnOf: d.Budget}
	rs.stream = d.stream
	rs.Reset()
	return nil
}

func (d *Decoder) endStream() {
	if d.stream != nil && d.stream.turnOf != nil {
		<-d.stream.turnOf.streaming
	}
	d.stream = nil
}

// nextPiece replaces the records that were read by the following ones. After the last one, there are none.
func (rs *Records) nextPiece() {
	rs.base += len(rs.b)
	rs.at = 0
	rs.b = nil // its buffer may be replaced
	piece, err := rs.stream.piece()
	if err != nil {
		rs.err = rs.stream.decoder.corrupt(rs.base, err)
		return
	}
	rs.b = piece
}

// piece returns as many records as the decoder's buffer has room for, and at least one unless the batch has ended.
func (s *stream) piece() ([]byte, error) {
	d := s.decoder
	if err := d.context().Err(); err != nil {
		return nil, err
	}
	if s.in == nil {
		s.size = 0
		s.plain, s.err = s.open()
		s.in = bufio.NewReaderSize(s, 64<<10)
	}
	size, err := s.nextSize()
	if err != nil || size == 0 {
		return nil, err
	}
	if err := d.reserve(s.roomFor(size), Magic); err != nil {
		return nil, err
	}
	piece := d.buf[:0]
	for size > 0 && size <= cap(piece)-len(piece) {
		start := len(piece)
		piece = piece[:start+size]
		if _, err := io.ReadFull(s.in, piece[start:]); err != nil {
			return nil, s.whyEnded()
		}
		if size, err = s.nextSize(); err != nil {
			return nil, err
		}
	}
	return piece, nil
}

// roomFor returns the size of the buffer for a record. There are few sizes, so that growing records leave little garbage.
func (s *stream) roomFor(record int) int {
	most := min(s.decoder.MaxRecordBytes, s.decoder.limit())
	room := freeBytes
	for room < record && room < most/8 {
		room *= 4
	}
	if room < record {
		return max(record, most)
	}
	return room
}

// nextSize returns the size of the next record with its length, or 0 at the end of the batch.
func (s *stream) nextSize() (int, error) {
	b, err := s.in.Peek(maxVarint)
	if len(b) == 0 && errors.Is(err, io.EOF) {
		return 0, nil
	}
	u, next := uvarint32(b, 0)
	size := int(unzigzag32(u))
	switch {
	case next == 0:
		return 0, s.whyEnded()
	case next < 0:
		return 0, varintError(next)
	case size < 0:
		return 0, ErrLength
	case size > s.decoder.MaxRecordBytes || size > s.decoder.limit()-next:
		return 0, ErrTooLarge
	}
	return next + size, nil
}

// whyEnded returns the error for bytes that end within a record.
func (s *stream) whyEnded() error {
	if errors.Is(s.err, io.EOF) {
		return ErrTruncated
	}
	return s.err
}

// Read returns decompressed bytes up to the decoder's limit. It repeats its first error.
func (s *stream) Read(b []byte) (int, error) {
	if s.err != nil {
		return 0, s.err
	}
	n, err := s.plain.Read(b)
	s.size += n
	switch {
	case s.size > s.decoder.limit() || errors.Is(err, ErrTooLarge):
		s.err = ErrTooLarge
	case err == nil || errors.Is(err, io.EOF):
		s.err = err
	default:
		s.err = fmt.Errorf("%s: %w: %w", s.codec, ErrCodec, err)
	}
	return n, s.err
}
