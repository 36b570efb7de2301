package remote

import (
	"context"

	"klogfs/batch"
	"klogfs/internal/source"
)

// Latest returns the offset of the last record, or ErrNoRecord.
func (p *Partition) Latest(ctx context.Context) (int64, error) {
	offset, found, err := p.newest(ctx, 1)
	if err == nil && !found {
		err = p.noRecord(offset)
	}
	return offset, err
}

// NewestOffsets returns the offset of the nth newest record, or the log start offset if there are fewer records or n
// is 0.
func (p *Partition) NewestOffsets(ctx context.Context, n int) (int64, error) {
	offset, _, err := p.newest(ctx, n)
	return offset, err
}

// newest is like NewestOffsets, and reports whether there are so many records. It goes back in growing steps, because
// offsets may have no record.
func (p *Partition) newest(ctx context.Context, n int) (offset int64, found bool, err error) {
	start, end, err := p.Bounds(ctx)
	for span := int64(n); err == nil && n > 0 && end > start; span = min(span, end) * 2 {
		from := end - min(span, end-start)
		var offsets []int64
		err = p.scan(ctx, from, end, func(_ *batch.Header, r *batch.Record) bool {
			offsets = append(offsets[max(len(offsets)-n+1, 0):], r.Offset) // only the last n
			return true
		})
		if len(offsets) == n {
			return offsets[0], true, err
		}
		n, end = n-len(offsets), from
	}
	return start, false, err
}

// Offsets iterates over the offsets that have a record. It is not safe for concurrent use.
type Offsets struct {
	p        *Partition
	from, to int64
	// found has the current offset, and the next ones.
	found []int64
	err   error
}

// Offsets returns an iterator over the records from an offset up to the end that the log had when it was last asked.
func (p *Partition) Offsets(from int64) source.Offsets {
	return &Offsets{p: p, from: from, to: p.state().end}
}

// Next advances to the next offset. It returns false at the end, and after an error.
func (o *Offsets) Next(ctx context.Context) bool {
	const atOnce = 10_000
	if len(o.found) > 0 {
		o.from, o.found = o.found[0]+1, o.found[1:]
	}
	if len(o.found) == 0 && o.err == nil {
		o.err = o.p.scan(ctx, o.from, o.to, func(_ *batch.Header, r *batch.Record) bool {
			o.found = append(o.found, r.Offset)
			return len(o.found) < atOnce
		})
	}
	return len(o.found) > 0
}

// Offset returns the current offset.
func (o *Offsets) Offset() int64 { return o.found[0] }

// Err returns the error that has ended the iteration, or nil.
func (o *Offsets) Err() error {
	if len(o.found) > 0 {
		return nil
	}
	return o.err
}

// Close ends the iteration.
func (o *Offsets) Close() { o.found = nil }
