package batch

import (
	"errors"
	"io"
	"iter"
)

// StopReason tells why a Scanner found no further batch.
type StopReason int8

// The reasons.
const (
	// EndOfData means that the last batch ends at the end of the bytes.
	EndOfData StopReason = iota
	// ZeroTail means that only zeros follow, for example space that a broker preallocated.
	ZeroTail
	// TornTail means that the last batch is incomplete.
	TornTail
	// Damaged means that other bytes follow. Err returns their position and the cause.
	Damaged
	// Unreadable means that reading failed. Err returns the error.
	Unreadable
)

// Scanner iterates over the batches of a log by their headers, without decoding the
// records. It reads many small batches at a time and skips the records of large ones. It is
// not safe for concurrent use.
type Scanner struct {
	r   io.ReaderAt
	end int64
	// wanted is the position up to which batches are read ahead.
	wanted int64

	buf   []byte
	bufAt int64 // position of buf

	pos, next int64
	header    Header
	nextBase  int64
	err       error
	stop      StopReason
	// used is set if Batch was called for the current batch. wholeBatches is set if it was called for this one
	// or the last one: then the scanner reads whole batches ahead.
	used, wholeBatches bool
}

// The number of bytes to read at a time: headers of small batches, the header of a large
// batch, and whole batches.
const (
	headerRead = 8 << 10
	loneHeader = 128
	batchRead  = 256 << 10
)

// NewScanner returns a scanner for the bytes of r from pos, where a batch must start, to
// end.
func NewScanner(r io.ReaderAt, pos, end int64) *Scanner {
	s := &Scanner{}
	s.Reset(r, pos, end)
	return s
}

// Reset makes the scanner scan other bytes. It keeps the scanner's buffer.
func (s *Scanner) Reset(r io.ReaderAt, pos, end int64) {
	*s = Scanner{r: r, pos: pos, next: pos, end: end, wanted: end, buf: s.buf[:0], bufAt: pos}
}

// ContinueAt sets the end offset of the log before the next batch. A batch with a lower base
// offset counts as damaged.
func (s *Scanner) ContinueAt(next int64) { s.nextBase = next }

// Expect tells the scanner that its caller will probably stop at a position. The scanner then reads little beyond it.
func (s *Scanner) Expect(end int64) { s.wanted = end }

// Take makes the batch at pos the current one. The caller must know that its header h is
// right.
func (s *Scanner) Take(pos int64, h Header) {
	s.header, s.pos, s.next, s.nextBase = h, pos, pos+int64(h.Size()), h.NextOffset()
	s.err = nil
}

// Trim releases the scanner's buffer if it is larger than most bytes.
func (s *Scanner) Trim(most int) {
	if cap(s.buf) > most {
		s.buf = nil
	}
}

// Header returns the header of the current batch. It is valid until the next call of Next.
func (s *Scanner) Header() *Header { return &s.header }

// Pos returns the position of the current batch.
func (s *Scanner) Pos() int64 { return s.pos }

// End returns the position after the last complete batch.
func (s *Scanner) End() int64 { return s.next }

// Stop returns the reason why Next returned false.
func (s *Scanner) Stop() StopReason { return s.stop }

// Err returns a *CorruptionError if Next found damage, the reader's error if reading
// failed, and nil otherwise.
func (s *Scanner) Err() error { return s.err }

// Next advances to the next batch. It returns false if there is none.
func (s *Scanner) Next() bool {
	if s.err != nil || s.next >= s.end {
		return false
	}
	s.used, s.wholeBatches = false, s.used
	readSize := headerRead
	if s.header.Size() > headerRead {
		readSize = loneHeader // the next batch is probably large, too
	}
	b, err := s.view(s.next, HeaderSize, readSize)
	if err != nil {
		return s.fail(Unreadable, err)
	}
	h, err := ParseHeader(b)
	if err != nil {
		return s.noBatch(err)
	}
	if int64(h.Size()) > s.end-s.next {
		s.stop = TornTail
		return false
	}
	if h.BaseOffset < s.nextBase {
		return s.fail(Damaged, corrupt(s.next, ErrOffsetOrder))
	}
	s.header, s.pos = h, s.next
	s.next += int64(h.Size())
	s.nextBase = h.NextOffset()
	return true
}

// PeekHeader returns the header of the next batch, or false if there is none. It
// invalidates the slice returned by Batch.
func (s *Scanner) PeekHeader() (Header, bool) {
	from := 0
	if s.wholeBatches && s.header.Size() <= batchRead {
		from = s.header.Size() // Batch needs these bytes
	}
	b, err := s.view(s.next-int64(from), from+HeaderSize, HeaderSize)
	if err != nil || len(b) < from {
		return Header{}, false
	}
	h, err := ParseHeader(b[from:])
	return h, err == nil
}

// Batch returns the bytes of the current batch. They are valid until the next call of Next.
func (s *Scanner) Batch() ([]byte, error) {
	s.used, s.wholeBatches = true, true
	b, err := s.view(s.pos, s.header.Size(), batchRead)
	if err == nil && len(b) < s.header.Size() {
		err = io.ErrUnexpectedEOF
	}
	return b, err
}

// view returns size bytes at a position, or fewer if the data ends there. If they are not
// in the buffer, it reads at least readSize bytes.
func (s *Scanner) view(at int64, size, readSize int) ([]byte, error) {
	size = int(min(int64(size), s.end-at))
	from := at - s.bufAt
	if from >= 0 && from+int64(size) <= int64(len(s.buf)) {
		return s.buf[from : from+int64(size)], nil
	}
	if s.wholeBatches {
		readSize = int(max(min(batchRead, s.wanted-at), headerRead))
	}
	want := int(min(int64(max(size, readSize)), s.end-at))
	have := 0
	if cap(s.buf) < want {
		s.buf = make([]byte, want, want+min(want/8, batchRead)) // the next batch may be a little larger
	} else if from >= 0 && from < int64(len(s.buf)) {
		have = copy(s.buf[:cap(s.buf)], s.buf[from:])
	}
	s.buf, s.bufAt = s.buf[:want], at
	n, err := s.r.ReadAt(s.buf[have:], at+int64(have))
	s.buf = s.buf[:have+n]
	if len(s.buf) >= size || errors.Is(err, io.EOF) {
		err = nil
	}
	return s.buf[:min(size, len(s.buf))], err
}

func (s *Scanner) fail(stop StopReason, err error) bool {
	s.stop, s.err = stop, err
	return false
}

// noBatch finds out why there is no valid header: zeros, an incomplete batch or damage.
func (s *Scanner) noBatch(cause error) bool {
	zeros, err := Zeros(s.r, s.next, s.end)
	switch {
	case err != nil:
		return s.fail(Unreadable, err)
	case zeros:
		s.stop = ZeroTail
		return false
	case errors.Is(cause, ErrTruncated):
		s.stop = TornTail
		return false
	}
	return s.fail(Damaged, corrupt(s.next, cause))
}

// All iterates over the headers and the bytes of the batches in b, up to the first one that is incomplete or has an
// invalid header. A header is valid until the next one.
func All(b []byte) iter.Seq2[*Header, []byte] {
	return func(yield func(*Header, []byte) bool) {
		var h Header
		for rest := b; len(rest) > 0; rest = rest[h.Size():] {
			var err error
			if h, err = ParseHeader(rest); err != nil || h.Size() > len(rest) || !yield(&h, rest[:h.Size()]) {
				return
			}
		}
	}
}
