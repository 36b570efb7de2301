package record

import (
	"bytes"
	"cmp"
	"fmt"

	"klogfs/batch"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/segment"
)

// Record is a complete record. The caller may keep and change its slices.
type Record struct {
	Offset int64
	// Timestamp is in milliseconds since 1970, −1 for none.
	Timestamp     int64
	TimestampType batch.TimestampType
	LeaderEpoch   int32
	// Key and Value are nil for null.
	Key, Value []byte
	Headers    []batch.RecordHeader
}

// Location is the position of a record. Its methods read the record without another search. After
// the record's segment was deleted or replaced, they return layout.ErrDeleted. A Location is
// immutable.
type Location struct {
	Offset int64
	// Timestamp is in milliseconds since 1970, −1 for none.
	Timestamp int64
	// ValueSize is the size of the value in bytes. It is 0 for null.
	ValueSize int64

	seg   *segment.Segment
	batch int64 // position of the batch in the segment
	size  int   // of the batch
	value int64 // position of the value in the segment, or -1 in a compressed batch
	large bool
	// schemas decode the record's JSON. They may be nil.
	schemas format.Schemas
}

// WithSchemas returns the location of the same record, whose JSON is decoded with schemas.
func (l Location) WithSchemas(schemas format.Schemas) Location {
	l.schemas = schemas
	return l
}

func (l Location) formatter() format.Formatter {
	return format.Formatter{Format: format.JSONL, TopicPartition: l.seg.Env.TopicPartition, Schemas: l.schemas}
}

// Stale reports whether the record's segment was deleted or replaced.
func (l Location) Stale() bool { return l.seg.Gone() }

// ReadValue appends the record's value to dst.
func (l Location) ReadValue(dst []byte) ([]byte, error) {
	if l.value >= 0 {
		n := len(dst)
		dst = append(dst, make([]byte, l.ValueSize)...)
		if err := l.seg.ReadFull(dst[n:], l.value); err != nil {
			return dst[:n], err
		}
		return dst, nil
	}
	err := l.visit(func(_ *batch.Header, r *batch.Record) { dst = append(dst, r.Value...) })
	return dst, err
}

// Span is a range of a segment's log file. The file stays open until Close.
type Span struct {
	// Position and Size are the position and the size of the range, in bytes.
	Position, Size int64

	seg  *segment.Segment
	file disk.File
}

// Fd returns the file descriptor. It is valid until Close.
func (s *Span) Fd() int { return s.file.Fd() }

// ReadAt reads from the range. Its bytes never change.
func (s *Span) ReadAt(b []byte, off int64) (int, error) { return s.file.ReadAt(b, s.Position+off) }

// Close releases the file.
func (s *Span) Close() { s.seg.File.Release() }

// Span returns the part of the log file that contains the value. It returns false if the value is
// in a compressed batch.
func (l Location) Span() (*Span, bool, error) {
	if l.value < 0 {
		return nil, false, nil
	}
	f, err := l.seg.File.Acquire()
	if err != nil {
		return nil, false, err
	}
	return &Span{Position: l.value, Size: l.ValueSize, seg: l.seg, file: f}, true, nil
}

// ReadRecord reads the complete record. It returns the error of CheckCopy.
func (l Location) ReadRecord() (*Record, error) {
	var rec Record
	var refused error
	err := l.visit(func(h *batch.Header, r *batch.Record) {
		if refused = CheckCopy(r); refused == nil {
			rec = Copy(h, r)
		}
	})
	if err = cmp.Or(err, refused); err != nil {
		return nil, err
	}
	return &rec, nil
}

// AppendKey appends the record's key to dst.
func (l Location) AppendKey(dst []byte) ([]byte, error) {
	err := l.visit(func(_ *batch.Header, r *batch.Record) { dst = append(dst, r.Key...) })
	return dst, err
}

// AppendJSON appends the complete record to dst as a line of JSONL.
func (l Location) AppendJSON(dst []byte) ([]byte, error) {
	err := l.visit(func(h *batch.Header, r *batch.Record) {
		dst = l.formatter().AppendRecord(dst, h, r)
	})
	return dst, err
}

// visit decodes the batch and calls f with the record. The record is valid until f returns.
func (l Location) visit(f func(*batch.Header, *batch.Record)) error {
	d := batch.NewDecoding()
	defer d.Release()
	if err := l.seg.ReadBatch(d, l.batch, l.size); err != nil {
		return err
	}
	var r batch.Record
	if !d.Records.Find(l.Offset, &r) || r.Offset != l.Offset {
		return l.seg.Env.NoRecord(l.Offset)
	}
	f(&d.Records.Header, &r)
	return nil
}

// CheckCopy returns batch.ErrTooManyHeaders if the copy of a record would take far more memory than its batch.
func CheckCopy(r *batch.Record) error {
	if r.HeaderCount() > batch.MaxHeaders {
		return fmt.Errorf("offset %d: %w", r.Offset, batch.ErrTooManyHeaders)
	}
	return nil
}

// Copy returns a copy of a record of a decoded batch.
func Copy(h *batch.Header, r *batch.Record) Record {
	rec := Record{
		Offset: r.Offset, Timestamp: r.Timestamp, TimestampType: h.TimestampType(),
		LeaderEpoch: h.PartitionLeaderEpoch, Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value),
		Headers: r.AppendHeaders(nil),
	}
	for i := range rec.Headers {
		rec.Headers[i].Key = bytes.Clone(rec.Headers[i].Key)
		rec.Headers[i].Value = bytes.Clone(rec.Headers[i].Value)
	}
	return rec
}

// NewLocation returns the location of a record in the batch at pos.
func NewLocation(s *segment.Segment, pos int64, h *batch.Header, r *batch.Record) Location {
	l := Location{
		Offset: r.Offset, Timestamp: r.Timestamp, ValueSize: int64(len(r.Value)),
		seg: s, batch: pos, size: h.Size(), value: -1, large: r.Size() > format.MaxUnsplit,
	}
	if h.Attributes.Codec() == batch.CodecNone && h.Magic == batch.Magic {
		l.value = pos + int64(r.ValuePos)
	}
	return l
}
