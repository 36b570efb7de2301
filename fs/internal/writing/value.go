package writing

import (
	"cmp"
	"context"
	"fmt"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
	"klogfs/internal/source"
)

// value is an open file whose content becomes one value. Until then, it works like an ordinary file. mu guards its fields.
type value struct {
	*handle
	content source.ValueWriter
	// first is the offset of the value's first byte.
	first int64
	wrote bool
	// emptied is set if the file was created or truncated to 0. If nothing is written, the
	// value is empty, unless emptyErr says why it isn't.
	emptied  bool
	emptyErr error
}

func newValue(h *handle, content source.ValueWriter, flags uint32) value {
	setHost(content, h.host())
	return value{handle: h, content: content, emptied: flags&(syscall.O_TRUNC|syscall.O_CREAT) != 0}
}

// Write changes the value.
func (h *value) Write(ctx context.Context, data []byte, off int64) (uint32, syscall.Errno) {
	h.expectNoRelease()
	return h.write(ctx, false, func() (int, error) {
		h.wrote = true
		if !h.appends.Load() {
			return h.writeAt(data, off)
		}
		n, err := h.content.WriteContext(ctx, data)
		h.size.Add(int64(n))
		return n, err
	})
}

// writeAt writes a part of the value. A program that has just copied a blob sees its size. If it appends the next one
// there, that value begins there, and not with a hole: see sizes.go. The caller must hold mu.
func (h *value) writeAt(data []byte, off int64) (int, error) {
	isFirst := !h.emptied && h.size.Load() == 0
	if isFirst && off > 0 && (h.soughtEnd.Load() && h.file.hadSeveral.Load() || time.Since(h.shownAt(off)) < recently) {
		h.first = off
	}
	if off < h.first {
		err := fmt.Errorf("a write at byte %d is below the first one, at byte %d; open the file with O_TRUNC: %w", off, h.first, syscall.EINVAL)
		h.discard(err)
		return 0, err
	}
	n, err := h.content.WriteAt(data, off-h.first)
	h.size.Store(max(h.size.Load(), off+int64(n)))
	return n, err
}

// Read reads what was written.
func (h *value) Read(_ context.Context, b []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	h.mu.Lock()
	defer h.mu.Unlock()
	n := h.content.ReadAt(b, off-h.first)
	return fuse.ReadResultData(b[:n]), 0
}

// Truncate cuts the value, or extends it, as cp does for a file that ends in a hole.
func (h *value) Truncate(ctx context.Context, size int64) syscall.Errno {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.request = ctx
	h.emptied = h.emptied || size == 0
	h.wrote = h.wrote || size > 0
	h.idle.Store(false)
	h.by.Workers.Add(kernel.Thread(ctx))
	h.first = min(h.first, size)
	err := h.content.Truncate(size - h.first)
	h.size.Store(size)
	return h.errno("truncate", err)
}

// Fsync makes earlier records durable, and this one when the file is closed.
func (h *value) Fsync(context.Context, uint32) syscall.Errno {
	h.mu.Lock()
	h.sync = true
	h.mu.Unlock()
	errno, _ := h.syncLog()
	return errno
}

// isEmpty reports whether the file was truncated, and nothing was written. The caller must hold mu.
func (h *value) isEmpty() bool { return h.emptied && !h.wrote }

// endsValue reports whether a close by a thread ends the value. Only Release can end an empty one, because a shell
// closes a copy of its descriptor before it writes. The caller must hold mu.
func (h *value) endsValue(thread caller.ID) bool {
	if !h.isEmpty() {
		return h.endsRecord(thread)
	}
	state, cause := h.by.Close(thread)
	h.emptyErr = cmp.Or(h.emptyErr, cause, thread.Killed()) // it may be the process that was about to write
	if state != caller.StillOpen {
		h.expectRelease()
	}
	return false
}

// endValue answers the request RELEASE. It stores an empty value unless isReplaced says that another file has taken its place.
func (h *value) endValue(ctx context.Context, isReplaced func() bool) syscall.Errno {
	due := func() bool {
		if !h.isEmpty() || isReplaced() {
			return h.w.Pending()
		}
		if h.emptyErr != nil {
			h.report("discard", fmt.Errorf("%w; nothing was written, and no empty value was stored", h.emptyErr))
		}
		return h.emptyErr == nil
	}
	return h.end(ctx, func(ctx context.Context) syscall.Errno { return h.finish(ctx, due) })
}
