package writing

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"

	"klogfs/fs/internal/kernel"
	"klogfs/internal/source"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/produce"
	"klogfs/logstore/record"
)

// keyWriter writes the next value of a key. If the file only appends, its bytes follow the value that the key has when
// the file is closed. So no >> undoes another one.
type keyWriter struct {
	source.ValueWriter
	log source.KeyedTopic
	key []byte
	// h is the open file. Its mu guards the writer.
	h      *handle
	router format.Router
	// replaces is set once the file has done more than append.
	replaces bool
	// hasValue is set once the file has taken the key's value, or needs none.
	hasValue atomic.Bool
	// failed fails all changes until a restart, because a part of the value is missing.
	failed error
	// base is the record with whose value the new one begins. appended counts the bytes after that value.
	base     keyRecord
	appended atomic.Int64
}

// NewKeyWriter returns the writer for the file of a key.
func NewKeyWriter(log source.KeyedTopic, key []byte) source.Writer {
	return &keyWriter{ValueWriter: log.NewValueWriter(key), log: log, key: key}
}

// A keyRecord identifies a record of a key, and has the size of its value. It is zero if the key has none.
type keyRecord struct {
	exists       bool
	partition    uint32
	offset, size int64
}

// newest returns the newest record of the key, or nil.
func (w *keyWriter) newest(request context.Context) (source.Record, keyRecord, error) {
	var p source.Partition
	var r source.Record
	err := kernel.UntilTerminated(request, func(ctx context.Context) (err error) {
		p, r, err = w.log.FindKey(ctx, w.key)
		return err
	})
	if errors.Is(err, layout.ErrNoRecord) {
		return nil, keyRecord{}, nil
	}
	if err != nil {
		return nil, keyRecord{}, err
	}
	size, err := r.PartSize(record.PartValue)
	return r, keyRecord{true, p.ID(), r.Offset(), size}, err
}

// SetHost passes the host on.
func (w *keyWriter) SetHost(host produce.Host) { setHost(w.ValueWriter, host) }

// SetRouter passes the router on.
func (w *keyWriter) SetRouter(r format.Router) {
	w.router = r
	SetRouter(w.ValueWriter, r)
}

// Discard loses the value.
func (w *keyWriter) Discard(cause error) error {
	w.appended.Store(0)
	lost := w.ValueWriter.(hostedWriter).Discard(cause)
	w.failed = cmp.Or(w.failed, lost)
	return lost
}

// take begins the value with the key's newest one, unless the file has a value.
func (w *keyWriter) take(ctx context.Context) error {
	if w.hasValue.Load() {
		return nil
	}
	if err := w.rebase(ctx); err != nil {
		return err
	}
	w.h.size.Store(w.base.size)
	w.hasValue.Store(true)
	return nil
}

// change takes the value, and calls a function that changes it.
func (w *keyWriter) change(f func() (int, error)) (n int, _ error) {
	if w.failed == nil {
		w.failed = w.take(w.h.request)
	}
	if w.failed == nil {
		n, w.failed = f()
	}
	return n, w.failed
}

// WriteAt writes at a position.
func (w *keyWriter) WriteAt(b []byte, off int64) (int, error) {
	return w.change(func() (int, error) {
		w.replaces = true
		return w.ValueWriter.WriteAt(b, off)
	})
}

// Truncate changes the size.
func (w *keyWriter) Truncate(size int64) error {
	if size == 0 { // so a damaged value can be replaced
		w.hasValue.Store(true)
	}
	_, err := w.change(func() (int, error) {
		w.replaces = true
		return 0, w.ValueWriter.Truncate(size)
	})
	return err
}

// WriteContext appends.
func (w *keyWriter) WriteContext(ctx context.Context, b []byte) (int, error) {
	return w.change(func() (int, error) {
		n, err := w.ValueWriter.WriteContext(ctx, b)
		if w.replaces {
			return n, err
		}
		w.h.file.storing.Lock()
		defer w.h.file.storing.Unlock()
		w.appended.Add(int64(n))
		if err == nil {
			err = w.checkSize(ctx)
		}
		if err != nil {
			_ = w.Discard(err) // it only repeats the error
			return 0, err
		}
		return n, nil
	})
}

// checkSize returns an error unless the appends of all open files fit into one record. Shells would ignore that error at close(2).
func (w *keyWriter) checkSize(ctx context.Context) error {
	_, newest, err := w.newest(ctx)
	if err != nil {
		return err
	}
	var others int64
	for _, o := range w.h.others(func(*handle) bool { return true }) {
		others += o.w.(*keyWriter).appended.Load()
	}
	if newest.size+others <= w.base.size { // this writer has checked that size
		return nil
	}
	return w.log.NewValueWriter(w.key).Truncate(newest.size + others + w.appended.Load())
}

// rebase puts the key's newest value before the appended bytes.
func (w *keyWriter) rebase(ctx context.Context) error {
	r, newest, err := w.newest(ctx)
	if err != nil || newest == w.base {
		return err
	}
	var value []byte
	if newest.exists {
		err = kernel.UntilTerminated(ctx, func(ctx context.Context) (err error) {
			value, err = r.ReadPart(ctx, record.PartValue)
			return err
		})
	}
	if err != nil {
		return err
	}
	appended := make([]byte, w.appended.Load())
	w.ReadAt(appended, w.base.size)
	if err := w.h.memory.Hold(len(value) + len(appended)); err != nil {
		return err
	}
	w.Begin(append(value, appended...))
	w.base = newest
	return nil
}

// FlushContext stores the value, unless a write has failed.
func (w *keyWriter) FlushContext(ctx context.Context) (err error) {
	w.h.file.storing.Lock()
	defer w.h.file.storing.Unlock()
	if w.failed == nil {
		err = w.store(ctx)
		w.failed = err
	}
	if w.failed == nil {
		w.failed = w.h.memory.Hold(int(w.h.size.Load()))
	}
	if w.h.appends.Load() { // later appends continue the key's newest value
		w.restart()
	}
	return err
}

// store appends the record. The file keeps the value, because the kernel's offsets go on.
func (w *keyWriter) store(ctx context.Context) error {
	if !w.replaces {
		if err := w.rebase(ctx); err != nil {
			return err
		}
		if !w.Pending() && w.base.exists { // the file has only created the key, and another one has given it a value
			return nil
		}
	}
	older, err := w.log.LastOfKey(w.key)
	if err != nil {
		return err
	}
	w.Supersede(older.Partition, older.Timestamp)
	kept := make([]byte, w.h.size.Load())
	w.ReadAt(kept, 0)
	if err := w.ValueWriter.FlushContext(ctx); err != nil {
		return err
	}
	w.h.file.storedAt.Store(w.h.all.clock.Add(1))
	w.restart()
	w.Begin(kept)
	w.replaces = true
	w.hasValue.Store(true)
	return nil
}

// restart makes the file like one that was just opened without O_TRUNC.
func (w *keyWriter) restart() {
	_ = w.h.memory.Hold(0) // only growth is refused
	w.ValueWriter = w.log.NewValueWriter(w.key)
	w.SetHost(w.h.host())
	w.SetRouter(w.router)
	w.base = keyRecord{}
	w.replaces = false
	w.failed = nil
	w.appended.Store(0)
	w.hasValue.Store(false)
}
