package source

import (
	"context"
	"iter"

	"klogfs/batch"
	"klogfs/logstore/view"
)

// A Scan reads the records of a log between two offsets, one part after the other.
type Scan struct {
	Log Reader
	// From is the next offset to read, which Records advances. To must not be above State.End.
	From, To int64
	// PartSize returns the size for the next call of Reader.Read, or an error that ends the scan.
	PartSize func(*Scan) (int, error)
	// Reads and Bytes count the parts so far, and their size.
	Reads, Bytes int64
}

// Records decodes the records with d. Each is valid only within the loop. It yields an error for each batch that it can't
// decode, and the loop can continue. It ends after any other error. If it ends below To without one, the log ends there.
func (s *Scan) Records(ctx context.Context, d *batch.Decoding) iter.Seq2[*batch.Record, error] {
	return func(yield func(*batch.Record, error) bool) {
		for s.From < s.To {
			part, err := s.read(ctx)
			if err != nil {
				yield(nil, err)
				return
			}
			if part.Next <= s.From {
				return
			}
			s.Reads++
			s.Bytes += part.Bytes
			s.skipTo(part.LogStart)
			if !s.yieldPart(part, d, yield) {
				return
			}
			s.skipTo(part.Next)
		}
	}
}

func (s *Scan) read(ctx context.Context) (Part, error) {
	size, err := s.PartSize(s)
	if err != nil {
		return Part{}, err
	}
	only := view.From(s.From)
	only.To = s.To
	return s.Log.Read(ctx, only, size)
}

func (s *Scan) skipTo(offset int64) { s.From = max(s.From, min(offset, s.To)) }

// yieldPart yields the selected records of a part, and reports whether the loop continues.
func (s *Scan) yieldPart(part Part, d *batch.Decoding, yield func(*batch.Record, error) bool) bool {
	var r batch.Record
	for records, err := range part.Batches(d) {
		if err == nil {
			for more := records.Find(s.From, &r); more && r.Offset < s.To; more = records.Next(&r) {
				s.From = r.Offset + 1
				if !yield(&r, nil) {
					return false
				}
			}
			err = records.Err()
		}
		if err != nil && !yield(nil, err) {
			return false
		}
	}
	return true
}
