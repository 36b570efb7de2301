package segment

import (
	"errors"
	"fmt"
	"io"

	"klogfs/batch"
	"klogfs/internal/base/location"
	"klogfs/logstore/layout"
)

// Corruption returns a *batch.CorruptionError with the location of the damage. If cause already
// has a location, Corruption returns cause.
func (s *Segment) Corruption(position int64, cause error) error {
	var c *batch.CorruptionError
	if errors.As(cause, &c) && c.TopicPartition != "" {
		return cause
	}
	if c != nil {
		cause = c.Cause
	}
	return &batch.CorruptionError{
		TopicPartition: s.Env.TopicPartition.String(), Segment: s.Base, Position: position, Cause: s.explainLoss(position, cause),
	}
}

// ReadAt reads from the log file.
func (s *Segment) ReadAt(b []byte, off int64) (int, error) {
	f, err := s.File.Acquire()
	if err != nil {
		return 0, err
	}
	defer s.File.Release()
	n, err := f.ReadAt(b, off)
	if s.Env.Bucket != nil {
		n, err = s.readPastLoss(f, b, off, n, err)
	}
	if s.Gone() && s.File.IsRetired() {
		return 0, layout.ErrDeleted // after a truncation, the file may already have other batches
	}
	published := off+int64(len(b)) <= s.Size()
	truncated := published && !s.Env.Own && (err == nil || errors.Is(err, io.EOF)) // by the broker
	if n < len(b) && (s.Gone() || truncated) {
		return n, layout.ErrDeleted
	}
	return n, err
}

// NextData returns the first position at or after pos that is not in a hole of the log file.
func (s *Segment) NextData(pos int64) (int64, error) {
	f, err := s.File.Acquire()
	if err != nil {
		return pos, err
	}
	defer s.File.Release()
	return f.NextData(pos)
}

// ReadFull reads exactly len(b) bytes from the log file.
func (s *Segment) ReadFull(b []byte, off int64) error {
	n, err := s.ReadAt(b, off)
	if n == len(b) {
		return nil
	}
	if err == nil || errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("read %s at %d: %w", location.Show(s.Path(layout.SuffixLog)), off, err)
}

// Header reads the header of the batch at a published position.
func (s *Segment) Header(pos int64) (batch.Header, error) { return s.HeaderBelow(pos, s.Size()) }

// HeaderBelow is like Header, but takes end as the end of the log.
func (s *Segment) HeaderBelow(pos, end int64) (batch.Header, error) {
	var b [batch.HeaderSize]byte
	n := min(int64(len(b)), end-pos)
	if pos < 0 || n < batch.LeastSize {
		return batch.Header{}, batch.ErrTruncated
	}
	if err := s.ReadFull(b[:n], pos); err != nil {
		return batch.Header{}, err
	}
	return batch.ParseHeader(b[:n])
}

// CheckCRC returns an error if a batch doesn't match its checksum.
func (s *Segment) CheckCRC(pos int64, h *batch.Header) error {
	valid, err := batch.CheckCRC(s, pos, h)
	if err == nil && !valid {
		err = s.Corruption(pos, batch.ErrCRC)
	}
	return err
}

// Peek reads the first bytes of the batch at pos, at most batch.HeaderSize of them. The log ends
// at end.
func (s *Segment) Peek(pos, end int64) ([]byte, error) {
	b := make([]byte, max(min(batch.HeaderSize, end-pos), 0))
	return b, s.ReadFull(b, pos)
}
