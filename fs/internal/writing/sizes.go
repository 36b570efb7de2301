package writing

import (
	"context"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
)

// A file that produces looks empty. But a program may ask for its size, and write there: Java's with RandomAccessFile.length or
// FileChannel.size, and Python's with seek(0, 2). So a writer is told the size of its own text, and klogfs remembers what it has told.

// SeekEnd implements Handle.
func (h *handle) SeekEnd() (int64, bool) {
	if h.appends.Load() {
		return 0, false
	}
	h.soughtEnd.Store(true)
	return h.size.Load(), true
}

// SizeFor returns the size of an unfinished text that the caller has open on a node. A command that has inherited the
// file must not overwrite what the one before it has written.
func (all *Files) SizeFor(ctx context.Context, id, node gofs.StableAttr) (size int64, isOwn bool, err error) {
	for _, h := range all.handlesOf(id, func(h *handle) bool { return h.node.ID == node }) {
		size, isOwn, err = h.kind.sizeFor(kernel.Thread(ctx))
		if isOwn {
			return size, true, err
		}
	}
	return 0, false, nil
}

func (h *handle) sizeFor(thread caller.ID) (size int64, isOwn bool, err error) {
	size = h.size.Load()
	return size, size > 0 && !h.idle.Load() && !h.appends.Load() && h.isOpenIn(thread), nil
}

// isOpenIn reports whether a thread is known to have this open file.
func (h *handle) isOpenIn(thread caller.ID) bool {
	open, err := h.by.IsOpenIn(thread)
	return open && err == nil
}

// shownSize is a size that stat(2) has shown to a process.
type shownSize struct {
	ino     uint64
	process caller.ID
	size    int64
}

// Show notes that the caller was told the size of a file, because it may write there next.
func (all *Files) Show(ctx context.Context, ino uint64, size int64) {
	all.shown.Add(shownSize{ino, kernel.Thread(ctx).Process(), size})
}

// shownAt returns when the writer's process was last shown a size.
func (h *handle) shownAt(size int64) time.Time {
	return h.all.shown.Get(shownSize{h.node.File.Ino, h.by.User().Process(), size})
}
