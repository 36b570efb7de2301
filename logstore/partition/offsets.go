package partition

import "klogfs/batch"

// Offsets iterates over the offsets that have a record, in order. It decodes a batch only if its
// header doesn't tell which offsets have records, and skips batches that can't be read. It is not
// safe for concurrent use.
type Offsets struct {
	c Cursor
	// The next offsets of the current batch: from next to last, or a list.
	next, last int64
	list       []int64

	offset int64
}

// Offsets returns an iterator over the records from an offset up to the end of what can be read
// now.
func (p *Log) Offsets(from int64) *Offsets {
	end, err := p.ReadableEnd()
	o := &Offsets{c: p.NewCursor(from, end), last: -1}
	o.c.Err = err
	return o
}

// Close releases the files of the iterator.
func (o *Offsets) Close() { o.c.Close() }

// Offset returns the current offset.
func (o *Offsets) Offset() int64 { return o.offset }

// Err returns the error that stopped the iteration early.
func (o *Offsets) Err() error { return o.c.Err }

// Next moves to the next offset. It returns false at the end, or after an error.
func (o *Offsets) Next() bool {
	for len(o.list) == 0 && o.next > o.last {
		if !o.c.nextBatch() {
			return false
		}
		h := &o.c.w.Header
		if h.Count == h.LastOffsetDelta+1 {
			o.next, o.last = max(h.BaseOffset, o.c.Offset), min(h.LastOffset(), o.c.End-1)
		} else if !o.c.visit(func(r *batch.Record) { o.list = append(o.list, r.Offset) }) {
			continue
		}
		o.c.passBatch()
	}
	if len(o.list) > 0 {
		o.offset, o.list = o.list[0], o.list[1:]
	} else {
		o.offset = o.next
		o.next++
	}
	return true
}
