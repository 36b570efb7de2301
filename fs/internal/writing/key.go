package writing

import (
	"bytes"
	"context"
	"fmt"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/kernel"
)

// ErrTemporary refuses a temporary file in keys/.
var ErrTemporary = fmt.Errorf("a temporary file would become a key, and stay in the topic: %w; "+
	"write the key's own file with > or cp, or let the program keep its temporary files elsewhere", syscall.EPERM)

// key is the open file of a key. Unless it is truncated, it begins with the value that the key has at the first read or write.
//
// Locks work as on NFS. A file that can read takes the value again after it has got a lock, and an unlock stores what was written.
// So a program can count, for example with Python's open(path, "r+") and fcntl.flock.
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

// Write changes the value. It refuses the lock file of nano, which creates that file with the same flags as cp.
func (h *key) Write(ctx context.Context, data []byte, off int64) (uint32, syscall.Errno) {
	const lockStart, lockSize = "b0nano ", 1024
	isLock := off == 0 && len(data) == lockSize && bytes.HasPrefix(data, []byte(lockStart))
	if !isLock {
		return h.value.Write(ctx, data, off)
	}
	h.mu.Lock()
	h.unlinked = true // otherwise the close would store an empty value
	h.mu.Unlock()
	return 0, h.all.mount.Fail("write key", h.node.Path, ErrTemporary)
}

// Setlk is called after the file has got a lock, and before it gives up an exclusive one.
func (h *key) Setlk(ctx context.Context, _ uint64, lock *fuse.FileLock, _ uint32) syscall.Errno {
	if lock.Typ == syscall.F_UNLCK { // an empty value waits for the close: Python may still have the text in its buffer
		return h.finish(ctx, func() bool { return h.w.Pending() && h.writer.failed == nil })
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	isChanged := h.w.Pending() || h.isEmpty() && h.writer.replaces
	if h.by.Mode == syscall.O_RDWR && (!isChanged || h.writer.failed != nil) {
		h.writer.restart()
	}
	return 0
}

// shownSize also returns the size of the value that the file would take now.
func (h *key) shownSize(ctx context.Context) (size int64, ok bool, err error) {
	if h.writer.hasValue.Load() {
		return h.size.Load(), true, nil
	}
	_, newest, err := h.writer.newest(ctx)
	return newest.size, true, err
}

// Truncate changes the size of the value.
func (h *key) Truncate(ctx context.Context, size int64) syscall.Errno {
	h.mu.Lock()
	h.emptiedAt = h.all.clock.Load()
	h.wrote = h.w.Pending() // what was stored no longer counts
	h.mu.Unlock()
	return h.value.Truncate(ctx, size)
}

// Flush ends the value, unless a process that may continue it has the file open.
func (h *key) Flush(ctx context.Context) syscall.Errno { return h.close(ctx, h.endsValue) }

// Release ends the value.
func (h *key) Release(ctx context.Context) syscall.Errno { return h.endValue(ctx, h.isRewritten) }

// isRewritten reports whether a later value outlasts this file's truncation, as in an ordinary file. Another file has stored
// one, as in a shell's `(flock 9; echo new > key) 9> key`, or the same process is writing one, as the cp of uutils does.
func (h *key) isRewritten() bool {
	isWriting := func(o *handle) bool {
		return h.by.Process != 0 && o.by.Process == h.by.Process && o.size.Load() > 0 && o.by.Workers.Count() > 0
	}
	return len(h.others(isWriting)) > 0 || h.file.storedAt.Load() > h.emptiedAt
}
