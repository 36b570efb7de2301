package writing

import (
	"context"
	"syscall"
)

// key is the open file of a key.
type key struct {
	value
	writer *keyWriter
}

func newKey(h *handle, w *keyWriter, flags uint32) *key {
	w.h = h
	w.replaces = flags&syscall.O_TRUNC != 0
	return &key{newValue(h, w, flags), w}
}

// Load begins the value of a key's file with the present one. After an error, the file is closed.
func Load(ctx context.Context, file Handle) error {
	h := file.(*key)
	err := h.writer.rebase(ctx)
	if err != nil {
		h.all.remove(h.handle) // Release isn't called after an error
	}
	return err
}

// Write changes the value.
func (h *key) Write(ctx context.Context, data []byte, off int64) (uint32, syscall.Errno) {
	h.all.mu.Lock()
	h.all.clock++
	h.file.wrote[h.by.Process] = h.all.clock
	h.all.mu.Unlock()
	return h.value.Write(ctx, data, off)
}

// Flush ends the value, unless a process that may continue it has the file open.
func (h *key) Flush(ctx context.Context) syscall.Errno { return h.close(ctx, h.endsValue) }

// Release ends the value.
func (h *key) Release(ctx context.Context) syscall.Errno { return h.endValue(ctx, h.isRewritten) }

// isRewritten reports whether the process has written to the key after it opened this file. As in an ordinary file, that
// outlasts the truncation.
func (h *key) isRewritten() bool {
	h.all.mu.Lock()
	defer h.all.mu.Unlock()
	return h.by.Process != 0 && h.file.wrote[h.by.Process] > h.openedAt
}
