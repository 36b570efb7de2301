package fs

import (
	"context"
	"errors"
	"sync/atomic"

	"klogfs/logstore"
	"klogfs/logstore/produce"
	"klogfs/logstore/record"
)

// keyWriter writes the next value of a key. If the file only appends, its bytes follow the value that the key has when
// the file is closed. So no >> undoes another one.
type keyWriter struct {
	ValueWriter
	n *keyNode
	// h is the open file. Its mu guards the writer.
	h *writeHandle
	// replaces is set once the file has done more than append.
	replaces bool
	// base is the record with whose value the new one begins, or nil. appended counts the bytes after that value.
	base     *recordNode
	appended atomic.Int64
}

// newest returns the newest record of the key, or nil.
func (n *keyNode) newest() (*recordNode, error) {
	r, err := n.record()
	if errors.Is(err, logstore.ErrNoRecord) {
		err = nil
	}
	return r, err
}

func valueOf(ctx context.Context, r *recordNode) ([]byte, error) {
	if r == nil {
		return nil, nil
	}
	return r.r.ReadPart(ctx, record.PartValue)
}

func sizeOf(r *recordNode) int64 {
	if r == nil {
		return 0
	}
	return r.size
}

// SetHost passes the host on.
func (w *keyWriter) SetHost(host produce.Host) {
	if hosted, ok := w.ValueWriter.(interface{ SetHost(produce.Host) }); ok {
		hosted.SetHost(host)
	}
}

// Discard loses the value.
func (w *keyWriter) Discard(cause error) error {
	w.appended.Store(0)
	if value, ok := w.ValueWriter.(discarder); ok {
		return value.Discard(cause)
	}
	return nil
}

// WriteAt writes at a position.
func (w *keyWriter) WriteAt(b []byte, off int64) (int, error) {
	w.replaces = true
	return w.ValueWriter.WriteAt(b, off)
}

// Truncate changes the size.
func (w *keyWriter) Truncate(size int64) error {
	w.replaces = true
	return w.ValueWriter.Truncate(size)
}

// WriteContext appends.
func (w *keyWriter) WriteContext(ctx context.Context, b []byte) (int, error) {
	n, err := w.ValueWriter.WriteContext(ctx, b)
	if w.replaces {
		return n, err
	}
	w.h.file.storing.Lock()
	defer w.h.file.storing.Unlock()
	w.appended.Add(int64(n))
	if err == nil {
		err = w.checkSize()
	}
	if err != nil {
		_ = w.Discard(err) // it only repeats the error
		w.replaces = true  // nothing is left to append
		return 0, err
	}
	return n, nil
}

// checkSize returns an error unless the appends of all open files fit into one record. Shells would ignore that error at close(2).
func (w *keyWriter) checkSize() error {
	newest, err := w.n.newest()
	if err != nil {
		return err
	}
	size := sizeOf(newest) + w.n.m.writing.appendedTo(w.h.file)
	if size <= sizeOf(w.base)+w.appended.Load() {
		return nil
	}
	return w.n.log.NewValueWriter(w.n.key).Truncate(size)
}

// rebase puts the key's newest value before the appended bytes.
func (w *keyWriter) rebase(ctx context.Context) error {
	newest, err := w.n.newest()
	if err != nil || isSameRecord(newest, w.base) {
		return err
	}
	value, err := valueOf(ctx, newest)
	if err != nil {
		return err
	}
	appended := make([]byte, w.appended.Load())
	w.ReadAt(appended, sizeOf(w.base))
	if err := w.h.Hold(len(value) + len(appended)); err != nil {
		return err
	}
	w.Begin(append(value, appended...))
	w.base = newest
	return nil
}

func isSameRecord(a, b *recordNode) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.p.ID() == b.p.ID() && a.r.Offset() == b.r.Offset()
}

// FlushContext stores the value. Later appends continue it.
func (w *keyWriter) FlushContext(ctx context.Context) error {
	w.h.file.storing.Lock()
	defer w.h.file.storing.Unlock()
	defer w.restart()
	if w.replaces {
		return w.ValueWriter.FlushContext(ctx)
	}
	if err := w.rebase(ctx); err != nil {
		return err
	}
	if !w.Pending() && w.base != nil { // the file has only created the key, and another one has given it a value
		return nil
	}
	return w.ValueWriter.FlushContext(ctx)
}

func (w *keyWriter) restart() {
	w.appended.Store(0)
	if !w.h.appends.Load() { // the kernel's offsets go on
		return
	}
	w.h.release()
	w.ValueWriter = w.n.log.NewValueWriter(w.n.key)
	w.SetHost(w.h)
	w.base = nil
	w.replaces = false
}

// appendedTo returns how many bytes the open files of a key have appended, and not yet stored.
func (w *writeHandles) appendedTo(file *writtenFile) (size int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for h := range file.open {
		size += h.w.(*keyWriter).appended.Load()
	}
	return size
}
