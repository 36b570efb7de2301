package fs

import (
	"context"
	"errors"
	"sync"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
	"klogfs/logstore/layout"
	"klogfs/logstore/record"
)

// keyReader is the file of a key that is open only for reading. It keeps its value until it gets an exclusive lock, as in
// a shell's `(flock 9; read n <&9; echo $((n + 1)) > key) 9< key`.
type keyReader struct {
	n      *keyNode
	opener caller.ID
	done   func()
	// value is that of the node. The kernel fills the node's pages from it.
	value gofs.FileHandle

	mu sync.Mutex
	// newer is nil unless a lock has found another value.
	newer  *contentHandle
	memory memoryShare
}

var _ gofs.FileSetlker = (*keyReader)(nil)

// Read reads the value.
func (h *keyReader) Read(ctx context.Context, b []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	h.mu.Lock()
	from := h.value
	if h.newer != nil && !kernel.Of(ctx).FillsPages {
		from = h.newer
	}
	h.mu.Unlock()
	return from.(gofs.FileReader).Read(ctx, b, off)
}

// Setlk takes the newest value when the file has got an exclusive lock. A key that was removed is empty.
func (h *keyReader) Setlk(ctx context.Context, _ uint64, lock *fuse.FileLock, _ uint32) syscall.Errno {
	if lock.Typ != syscall.F_WRLCK {
		return 0
	}
	if err := h.n.m.awaitClosed(ctx, h.n.log.Name()); err != nil {
		return toErrno(err)
	}
	var value []byte
	newest, err := h.n.record(ctx)
	if err == nil && newest.p.ID() == h.n.r.p.ID() && newest.r.Offset() == h.n.r.r.Offset() {
		return 0
	}
	if err == nil {
		err = kernel.UntilTerminated(ctx, func(ctx context.Context) (err error) {
			value, err = newest.r.ReadPart(ctx, record.PartValue)
			return err
		})
	}
	if err != nil && !errors.Is(err, layout.ErrNoRecord) {
		return h.n.m.errno("lock key", h.n.name, err)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if err := h.memory.Hold(len(value)); err != nil {
		return h.n.m.errno("lock key", h.n.name, err)
	}
	h.newer = &contentHandle{content{data: value}}
	h.n.locked.Store(h)
	return 0
}

// showSize sets the size of the newer value for the opener and its children. Others may have the node open, too.
func (h *keyReader) showSize(ctx context.Context, a *fuse.Attr) {
	if kernel.Thread(ctx).DescendsFrom(h.opener) {
		h.mu.Lock()
		defer h.mu.Unlock()
		setSize(a, int64(len(h.newer.data)))
	}
}

// Release closes the value.
func (h *keyReader) Release(ctx context.Context) syscall.Errno {
	h.n.locked.CompareAndSwap(h, nil)
	h.memory.release()
	h.done()
	if r, ok := h.value.(gofs.FileReleaser); ok {
		return r.Release(ctx)
	}
	return 0
}
