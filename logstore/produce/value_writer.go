package produce

import (
	"bytes"
	"context"
	"fmt"

	"klogfs/batch"
	"klogfs/logstore/format"
)

// ValueWriter appends a single record: its value is everything that is written until Flush. It is
// not safe for concurrent use.
type ValueWriter struct {
	hosted
	routed
	to    Target
	key   []byte
	value []byte
	// start is the position of the value's first byte. Positions count from the first write after
	// the ValueWriter was created.
	start int64
	// begun is true if there is something to flush.
	begun bool
	// failed is the error of a write. Later ones return it, too, and Flush appends no record, because a part of the
	// value is missing.
	failed error
	trial  trial
	// older is the key's newest record so far.
	older struct {
		partition int
		timestamp int64
	}
}

// NewValueWriter returns a writer for the value of a record with the given key, or without a key
// if it is nil.
func NewValueWriter(to Target, key []byte) *ValueWriter { return &ValueWriter{to: to, key: key} }

// Begin sets the value that the following writes change.
func (w *ValueWriter) Begin(value []byte) { w.value = value }

// Supersede makes the record count as newer than one of its key in a partition. Between partitions, the timestamps decide, and
// that of another producer may be ahead.
func (w *ValueWriter) Supersede(partition int, timestamp int64) {
	w.older.partition = partition
	w.older.timestamp = timestamp
}

// Write appends to the value.
func (w *ValueWriter) Write(b []byte) (int, error) { return w.WriteAt(b, w.start+int64(len(w.value))) }

// WriteContext is like Write, which never waits.
func (w *ValueWriter) WriteContext(_ context.Context, b []byte) (int, error) { return w.Write(b) }

// WriteAt writes to the value like to a file: a gap before the bytes is filled with zeros. It
// returns ErrTooLarge if the record would be over max.message.bytes, and ENOSPC if the disk is too
// full.
func (w *ValueWriter) WriteAt(b []byte, off int64) (int, error) {
	if w.failed != nil {
		return 0, w.failed
	}
	at := max(off-w.start, 0)
	if end := at + int64(len(b)); end > int64(len(w.value)) {
		if w.failed = w.resize(end); w.failed != nil {
			return 0, w.failed
		}
	}
	n := copy(w.value[at:], b)
	if w.failed = w.check(); w.failed != nil {
		return 0, w.failed
	}
	if c := w.to.Config(); w.trial.due(&c, len(w.value)) {
		if w.failed = w.trial.try(&c, w.value); w.failed != nil {
			return 0, w.failed
		}
	}
	w.begun = true
	return n, nil
}

// ReadAt reads from the value, as written so far. It returns the number of bytes read.
func (w *ValueWriter) ReadAt(b []byte, off int64) int {
	at := off - w.start
	if at < 0 || at >= int64(len(w.value)) {
		return 0
	}
	return copy(b, w.value[at:])
}

// Truncate changes the size of the value. It adds zeros if necessary.
func (w *ValueWriter) Truncate(size int64) error {
	if w.failed == nil {
		w.failed = w.resize(max(size-w.start, 0))
	}
	w.begun = w.begun || size > w.start
	return w.failed
}

func (w *ValueWriter) resize(size int64) error {
	c, have := w.to.Config(), int64(len(w.value))
	if size <= have {
		if w.value = w.value[:size]; size < int64(cap(w.value))/2 {
			w.value = bytes.Clone(w.value)
		}
		return w.hold(int(size))
	}
	if limit := limitOf(&c); size+int64(len(w.key)) > limit.bytes {
		return limit.exceeded(fmt.Sprintf("value of %d bytes for %s", size, w.to.Name()))
	}
	if err := w.hold(int(size)); err != nil {
		return err
	}
	w.value = append(w.value, make([]byte, size-have)...)
	whole := int64(batch.HeaderSize + batch.RecordSize(0, 0, w.key, w.value, nil))
	// The size of a compressed batch is known only when it is finished.
	if c.Compression == batch.CodecNone && whole > c.MaxMessageBytes {
		w.value = w.value[:have]
		return fmt.Errorf("record batch of %d bytes for %s is over max.message.bytes (%d): %w", whole, w.to.Name(), c.MaxMessageBytes, ErrTooLarge)
	}
	return nil
}

// Pending reports whether there is something to flush.
func (w *ValueWriter) Pending() bool { return w.begun }

// Flush appends the record. Later writes start a new value.
func (w *ValueWriter) Flush() error { return w.FlushContext(context.Background()) }

// FlushContext is like Flush. The context limits how long it waits for a cluster.
func (w *ValueWriter) FlushContext(ctx context.Context) error {
	defer w.holdLess(0)
	value, failed := w.value, w.failed
	w.start += int64(len(value))
	w.value, w.begun, w.failed, w.trial = nil, false, nil, trial{}
	if failed != nil {
		return nil
	}
	if value == nil {
		value = []byte{}
	}
	r := format.ProducerRecord{Key: w.key, Value: value}
	partitions, i, err := choosePartition(w.to, w.router, &r)
	if err != nil {
		return err
	}
	if i != w.older.partition && w.older.timestamp >= partitions[i].Encoding().Now {
		r.Timestamp = w.older.timestamp + 1
	}
	return appendRecord(ctx, w.to, partitions[i], r)
}

// Discard loses the value, because its writer can't finish it. Writes fail until Flush. It returns the error that they
// get, or nil if there is no value.
func (w *ValueWriter) Discard(cause error) error {
	if intact := w.begun && w.failed == nil; !intact {
		return nil
	}
	w.failed = fmt.Errorf("%w; the unfinished value of %d bytes was not stored", cause, len(w.value))
	w.value = nil
	w.holdLess(0)
	return w.failed
}

// check returns the error that Flush would return for the value so far, because shells ignore that of close(2). The router may
// refuse it, or it may fit on no disk that it can be written to.
func (w *ValueWriter) check() error {
	parts, _, err := w.to.Choose(0)
	if err != nil {
		return err
	}
	const anyPartition = -1
	i, err := route(w.to, w.router, &format.ProducerRecord{Key: w.key, Value: w.value}, len(parts), anyPartition)
	if err != nil {
		return err
	}
	if i != anyPartition {
		parts = parts[i : i+1]
	}
	for _, p := range parts {
		if err = p.CheckRoom(int64(len(w.value))); err == nil {
			return nil
		}
	}
	return err
}
