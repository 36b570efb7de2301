package record

import (
	"context"
	"iter"

	"klogfs/batch"
	"klogfs/logstore/locks"
)

// Part is a part of a record.
type Part int8

// The parts of a record.
const (
	// PartValue is the value. It is empty for null.
	PartValue Part = iota
	// PartKey is the key. It is empty for null.
	PartKey
	// PartJSON is the complete record as a line of JSONL.
	PartJSON
)

// Large reports whether the record is too large to copy it into memory. Use Open to read its
// parts.
func (l Location) Large() bool { return l.large }

// PartSize returns the size of a part in bytes.
func (l Location) PartSize(part Part) (int64, error) {
	if part == PartValue {
		return l.ValueSize, nil
	}
	var size int64
	err := l.visit(func(h *batch.Header, r *batch.Record) {
		size = int64(len(r.Key))
		if part == PartJSON {
			size = l.formatter().Size(h, r)
		}
	})
	return size, err
}

// Reader reads a part of a large record. It keeps the decoded batch between reads, unless other
// readers need the memory. It is safe for concurrent use.
type Reader struct {
	loc  Location
	part Part
	// unregister ends the registration with the budget.
	unregister func()

	// mu is held during a read.
	mu  locks.Turn[locks.RecordReaderMu]
	d   *batch.Decoding // nil while the batch isn't decoded
	rec batch.Record

	// These fields are for PartJSON, whose text is generated while it is read. pos is the position
	// after the generated text, and unread the end of that text. next returns more text, and stop
	// ends the generation.
	pos    int64
	unread []byte
	next   func() ([]byte, bool)
	stop   func()
}

// Open returns a reader for a part of the record.
func (l Location) Open(part Part) *Reader {
	r := &Reader{loc: l, part: part, mu: locks.NewTurn[locks.RecordReaderMu]()}
	r.unregister = l.seg.Env.Shared.Budget.OnDemand(r.yield)
	return r
}

// Close releases the reader's memory.
func (r *Reader) Close() {
	r.unregister()
	_ = r.mu.Lock(context.Background()) // can't fail, because the context never ends
	defer r.mu.Unlock()
	r.drop()
}

// yield releases the batch, unless a read is in progress or the batch has just been decoded.
func (r *Reader) yield() {
	if !r.mu.TryLock() {
		return
	}
	defer r.mu.Unlock()
	if r.d != nil && r.d.Decoder.Reclaimable() {
		r.drop()
	}
}

// drop releases the batch. The caller must hold mu.
func (r *Reader) drop() {
	r.rewind()
	if d := r.d; d != nil {
		r.d, r.rec = nil, batch.Record{} // first, because rec refers to the memory that the next reader gets
		d.Release()
	}
}

// ReadAt reads from the part. At its end, it returns fewer bytes and no error. If the context ends
// while ReadAt waits for memory, it returns the context's error.
func (r *Reader) ReadAt(ctx context.Context, b []byte, off int64) (int, error) {
	if err := r.mu.Lock(ctx); err != nil {
		return 0, err
	}
	defer r.mu.Unlock()
	if r.d == nil {
		if err := r.decode(ctx); err != nil {
			return 0, err
		}
		defer r.d.Decoder.Arrived()
	}
	switch r.part {
	case PartValue:
		return copy(b, r.rec.Value[min(off, int64(len(r.rec.Value))):]), nil
	case PartKey:
		return copy(b, r.rec.Key[min(off, int64(len(r.rec.Key))):]), nil
	case PartJSON:
	}
	return r.readJSON(b, off), nil
}

// decode decodes the batch. The caller must hold mu.
func (r *Reader) decode(ctx context.Context) error {
	d := batch.NewDecodingFor(ctx)
	if err := r.loc.seg.ReadBatch(d, r.loc.batch, r.loc.size); err != nil {
		d.Release()
		return err
	}
	if !d.Records.Find(r.loc.Offset, &r.rec) || r.rec.Offset != r.loc.Offset {
		d.Release()
		return r.loc.seg.Env.NoRecord(r.loc.Offset)
	}
	r.d = d
	return nil
}

// readJSON continues after the last read, or starts again at the beginning if off is somewhere
// else.
func (r *Reader) readJSON(b []byte, off int64) int {
	if r.next == nil || off != r.pos-int64(len(r.unread)) {
		r.rewind()
		pieces := r.loc.formatter().Pieces(&r.d.Records.Header, &r.rec)
		r.next, r.stop = iter.Pull(pieces)
	}
	for r.pos <= off && r.more() {
	}
	if skip := off - (r.pos - int64(len(r.unread))); skip > 0 {
		r.unread = r.unread[min(skip, int64(len(r.unread))):]
	}
	n := 0
	for n < len(b) && (len(r.unread) > 0 || r.more()) {
		c := copy(b[n:], r.unread)
		r.unread = r.unread[c:]
		n += c
	}
	return n
}

// more generates more text. It returns false at the end.
func (r *Reader) more() bool {
	piece, ok := r.next()
	r.unread = piece
	r.pos += int64(len(piece))
	return ok
}

// rewind goes back to the beginning of the text.
func (r *Reader) rewind() {
	if r.stop != nil {
		r.stop()
	}
	r.pos, r.unread, r.next, r.stop = 0, nil, nil, nil
}
