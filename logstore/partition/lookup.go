package partition

import (
	"errors"
	"fmt"
	"sort"

	"klogfs/batch"
	"klogfs/logstore/layout"
	"klogfs/logstore/record"
	"klogfs/logstore/segment"
)

// Locate finds the record with an offset. It returns ErrNoRecord if no readable record has that
// offset: it is below the log start offset, at or after the end, compacted away, or that of a
// control record. It returns a *batch.CorruptionError if the batch with that offset is damaged.
func (p *Log) Locate(offset int64) (record.Location, error) {
	return Retry(p, func() (record.Location, error) {
		end, err := p.ReadableEnd()
		if err != nil {
			return record.Location{}, err
		}
		return p.locate(offset, end)
	})
}

// LocateDecided is like Locate, for a record that may be behind an open transaction, but isn't a part of one.
func (p *Log) LocateDecided(offset int64) (record.Location, error) {
	return Retry(p, func() (record.Location, error) { return p.locate(offset, p.EndOffset()) })
}

// Replaced reports whether an error means that a segment was deleted or replaced while it was read,
// and the partition still exists. Then the reader can continue in the segments that the log has
// now.
func (p *Log) Replaced(err error) bool {
	return errors.Is(err, layout.ErrDeleted) && p.relist() == nil && !p.Deleted()
}

func (p *Log) locate(offset, end int64) (record.Location, error) {
	if err := p.LostAt(offset); err != nil {
		return record.Location{}, err
	}
	segments := p.Segments()
	if offset < p.LogStartOffset() || offset >= end {
		return record.Location{}, p.noRecord(offset)
	}
	i := sort.Search(len(segments), func(i int) bool { return segments[i].Base > offset }) - 1
	if i < 0 {
		return record.Location{}, p.noRecord(offset)
	}
	s := segments[i]
	if pos, h, ok := s.IndexedBatch(offset); ok {
		if l, err := p.locateAt(s, pos, &h, offset); err == nil {
			return l, nil
		}
	}
	pos, err := s.SeekOffset(offset) // a walk also finds other batches, and tells why there is no record
	if err != nil {
		return record.Location{}, err
	}
	w := s.Walk(pos)
	defer w.Close()
	l, err := p.locateIn(w, offset)
	p.CountCorruption(err)
	return l, err
}

// locateIn walks to the record with an offset. If it finds damage instead, it returns that error.
func (p *Log) locateIn(w *segment.Walker, offset int64) (record.Location, error) {
	var damage error
	var above batchAt
	w.Want(offset)
	for above.header.Length == 0 && w.Next() {
		switch {
		case w.Err != nil:
			damage = w.Err
		case w.Header.LastOffset() < offset && (!w.Header.Wrapper() || w.Header.BaseOffset != 0): // see batch/legacy.go
			damage = nil
		case w.Header.LeastOffset() > offset:
			above = batchAt{w.Pos, w.Header}
		default:
			l, err := p.locateAt(w.Segment, w.Pos, &w.Header, offset)
			if w.Corrected(err) {
				l, err = p.locateAt(w.Segment, w.Pos, &w.Header, offset)
			}
			switch wrapper := w.Header.Wrapper(); {
			case batch.IsCorruption(err):
				damage = err
			case !errors.Is(err, layout.ErrNoRecord) || !wrapper:
				return l, err
			}
		}
	}
	if w.IOErr != nil {
		return record.Location{}, w.IOErr
	}
	if damage == nil {
		damage = above.verify(w.Segment)
	}
	if damage == nil && above.header.Length == 0 && offset >= w.NextOffset {
		damage = p.Missing(w)
	}
	if damage == nil {
		damage = p.noRecord(offset)
	}
	return record.Location{}, damage
}

// batchAt is a batch and its position. The zero value means that there is none.
type batchAt struct {
	pos    int64
	header batch.Header
}

func (b *batchAt) verify(s *segment.Segment) error {
	if b.header.Length == 0 {
		return nil
	}
	return s.CheckCRC(b.pos, &b.header)
}

func (p *Log) noRecord(offset int64) error { return p.Env.NoRecord(offset) }

// locateAt finds a record in the batch at a position.
func (p *Log) locateAt(s *segment.Segment, pos int64, h *batch.Header, offset int64) (record.Location, error) {
	d := batch.NewDecoding()
	defer d.Release()
	if err := s.ReadBatch(d, pos, h.Size()); err != nil {
		return record.Location{}, err
	}
	hidden, err := p.hides(s, h)
	if err != nil {
		return record.Location{}, err
	}
	var r batch.Record
	if hidden || !d.Records.Find(offset, &r) || r.Offset != offset {
		return record.Location{}, p.noRecord(offset)
	}
	return record.NewLocation(s, pos, h, &r), nil
}

// Missing returns an error if offsets are missing between the last batch of a finished walk and the
// next segment: the end of the file or a whole segment was lost. In a cleaned log, such gaps are
// normal, but not after zeros: the cleaner leaves none in its files.
func (p *Log) Missing(w *segment.Walker) error {
	s, next := w.Segment, w.Segment.Next()
	from := max(w.NextOffset, p.LogStartOffset())
	if complete, zeros := w.Complete(); complete && from < next && (zeros || p.neverHadGaps()) {
		return s.Corruption(w.Stop, fmt.Errorf("offsets %d to %d are missing after it", from, next-1))
	}
	return nil
}

// neverHadGaps reports whether the log is a store's, and its cleaner has removed no records.
func (p *Log) neverHadGaps() bool {
	if p.Env.Own {
		return p.gapless() == 0
	}
	return !p.Config().Compact && p.gaplessNow() == 0 // a copy may have cleaned segments that its marker file doesn't know of
}
