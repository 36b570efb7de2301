package partition

import (
	"errors"
	"fmt"

	"klogfs/batch"
	"klogfs/logstore/layout"
	"klogfs/logstore/record"
)

// Earliest returns the first record of the log. It skips batches that can't be read, unless there are
// no others. If the log is empty, the error is ErrNoRecord.
func (p *Log) Earliest() (record.Location, error) { return p.findEnd(p.earliest) }

// Latest is like Earliest, but returns the last record.
func (p *Log) Latest() (record.Location, error) { return p.findEnd(p.latest) }

// findEnd calls find with the start and the end of the log. It calls find again if all records between
// them were deleted meanwhile.
func (p *Log) findEnd(find func(start, end int64) (record.Location, error)) (record.Location, error) {
	for {
		start := p.LogStartOffset()
		end, err := p.ReadableEnd()
		if err != nil {
			return record.Location{}, err
		}
		l, err := find(start, end)
		if !errors.Is(err, layout.ErrNoRecord) || p.LogStartOffset() == start {
			return l, err
		}
	}
}

func (p *Log) earliest(start, end int64) (record.Location, error) {
	c := p.NewCursor(start, end)
	defer c.Close()
	var first *record.Location
	c.Next(func(r *batch.Record) {
		if first == nil {
			first = c.location(r)
		}
	})
	if first != nil {
		return *first, nil
	}
	return p.unreadable(start, c.Err)
}

func (p *Log) latest(start, end int64) (record.Location, error) {
	for span := int64(1); ; span *= 16 {
		from, whole := newestSpan(start, end, span)
		var last *record.Location
		c := p.NewCursor(from, end)
		for c.Next(func(r *batch.Record) { last = c.location(r) }) {
		}
		c.Close()
		switch {
		case last != nil && c.Err == nil:
			return *last, nil
		case whole || c.Err != nil:
			return p.unreadable(start, c.Err)
		}
	}
}

// unreadable returns the reason why there is no readable record at or after an offset: an error of
// the first batch that has one, or ErrNoRecord.
func (p *Log) unreadable(from int64, err error) (record.Location, error) {
	o := p.Offsets(from)
	defer o.Close()
	switch {
	case err != nil:
		return record.Location{}, err
	case o.Next():
		return p.Locate(o.Offset())
	case o.Err() != nil:
		return record.Location{}, o.Err()
	}
	return record.Location{}, fmt.Errorf("%s is empty: %w", p.Name(), layout.ErrNoRecord)
}

// newestSpan returns the first of the last span offsets of a log. whole is set if that is the start
// of the log. That is always so before span could overflow.
func newestSpan(start, end, span int64) (from int64, whole bool) {
	const steps = 16
	if span >= (end-start)/steps {
		return start, true
	}
	return end - span, false
}

// NewestOffsets returns the offset of the nth newest record, or the log start offset if there are
// fewer records or n is 0.
func (p *Log) NewestOffsets(n int) (int64, error) {
	start, end := p.LogStartOffset(), p.EndOffset()
	if n <= 0 {
		return start, nil
	}
	newest := make([]int64, 0, min(int64(n), end-start)) // a ring of the last n
	for span := int64(n); ; span *= 4 {
		from, whole := newestSpan(start, end, span)
		newest = newest[:0]
		count := 0
		o := p.Offsets(from)
		for ; o.Next(); count++ {
			if len(newest) < n {
				newest = append(newest, o.Offset())
			} else {
				newest[count%n] = o.Offset()
			}
		}
		err := o.Err()
		o.Close()
		switch {
		case err != nil:
			return 0, err
		case count >= n:
			return newest[count%n], nil
		case whole:
			return start, nil
		}
	}
}
