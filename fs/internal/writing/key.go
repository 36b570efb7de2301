package writing

import (
	"context"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
)

// key is the open file of a key. Unless it is truncated, it begins with the value that the key has at the first read or write.
//
// A lock works as on NFS: getting one forgets that value, and giving up an exclusive one stores the new value. So a program
// can count, for example with Python's open(path, "r+") and fcntl.flock.
type key struct {
	value
	writer *keyWriter
	// emptiedAt is Files.clock when the file was opened or last truncated. mu guards it.
	emptiedAt int64
}

var _ gofs.FileSetlker = (*key)(nil)

func newKey(h *handle, w *keyWriter, flags uint32) *key {
	w.h = h
	w.replaces = flags&syscall.O_TRUNC != 0
	w.hasValue.Store(w.replaces)
	return &key{newValue(h, w, flags), w, h.all.clock.Load()}
}

// Read reads the value.
func (h *key) Read(ctx context.Context, b []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	h.expectNoRelease()
	if errno := h.all.awaitClosed(ctx, h.node.topic(), kernel.ReleaseWait); errno != 0 {
		return nil, errno
	}
	h.mu.Lock()
	err := h.writer.take(ctx)
	h.mu.Unlock()
	if err != nil {
		return nil, h.all.mount.Fail("read key", h.node.Path, err)
	}
	return h.value.Read(ctx, b, off)
}

// Setlk is called after the file has got a lock, and before it gives up an exclusive one.
func (h *key) Setlk(ctx context.Context, _ uint64, lock *fuse.FileLock, _ uint32) (errno syscall.Errno) {
	if lock.Typ == syscall.F_UNLCK {
		errno = h.finish(ctx, func() bool {
			isDue := h.isChanged()
			h.wrote = h.wrote || isDue // so Release stores no empty value again
			return isDue
		})
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.isChanged() {
		h.writer.restart()
		h.emptied = h.isEmpty() // a file that has created the key still stores an empty value
		h.wrote = false
	}
	return errno
}

// isChanged reports whether the file has a value that isn't stored. The caller must hold mu.
func (h *key) isChanged() bool {
	isEmptied := h.isEmpty() && h.writer.replaces && h.emptyErr == nil
	return h.w.Pending() || isEmptied && !h.isRewritten()
}

// sizeFor also returns the size of the value that the file would take now.
func (h *key) sizeFor(thread caller.ID) (size int64, isOwn bool, err error) {
	isHidden := thread == 0 && h.by.Opener == 0 // each such caller has a node of its own
	if !isHidden && !h.isOpenIn(thread) {
		return 0, false, nil
	}
	if h.writer.hasValue.Load() {
		return h.size.Load(), true, nil
	}
	_, newest, err := h.writer.newest()
	return newest.size, true, err
}

// Write changes the value.
func (h *key) Write(ctx context.Context, data []byte, off int64) (uint32, syscall.Errno) {
	h.file.wroteAt.Store(h.all.clock.Add(1))
	return h.value.Write(ctx, data, off)
}

// Truncate changes the size of the value.
func (h *key) Truncate(ctx context.Context, size int64) syscall.Errno {
	h.mu.Lock()
	h.emptiedAt = h.all.clock.Load()
	h.mu.Unlock()
	return h.value.Truncate(ctx, size)
}

// Flush ends the value, unless a process that may continue it has the file open.
func (h *key) Flush(ctx context.Context) syscall.Errno { return h.close(ctx, h.endsValue) }

// Release ends the value.
func (h *key) Release(ctx context.Context) syscall.Errno { return h.endValue(ctx, h.isRewritten) }

// isRewritten reports whether another file has written to the key since this one was truncated. As in an ordinary file, that
// outlasts the truncation, as in a shell's `(flock 9; echo new > key) 9> key`.
func (h *key) isRewritten() bool { return h.file.wroteAt.Load() > h.emptiedAt }
