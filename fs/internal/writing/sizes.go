package writing

import (
	"cmp"
	"context"
	"slices"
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
// file must not overwrite what the one before it has written. f is the open file that go-fuse has passed to the node.
func (all *Files) SizeFor(ctx context.Context, id, node gofs.StableAttr, f gofs.FileHandle) (size int64, ok bool, err error) {
	if named, ok := f.(Handle); ok && kernel.Of(ctx).Seeks {
		return named.shownSize(ctx)
	}
	handles := all.handlesOf(id, func(h *handle) bool { return h.node.ID == node })
	if !slices.ContainsFunc(handles, (*handle).mayShowSize) { // saves the search
		return 0, false, nil
	}
	if own := handleOf(kernel.Thread(ctx), handles); own != nil {
		return own.kind.shownSize(ctx)
	}
	return 0, false, nil
}

// handleOf returns the one of a node's handles that a thread has, or nil. They look the same in /proc, so it takes the newest
// of the thread's own process, or else of its nearest ancestor.
func handleOf(thread caller.ID, handles []*handle) *handle {
	if only := handles[0]; thread == 0 && only.by.Opener == 0 && only.isKey() { // each hidden caller has its own node of a key
		return only
	}
	slices.SortFunc(handles, func(a, b *handle) int { return cmp.Compare(b.openedAt, a.openedAt) })
	for process := range thread.Family() {
		for _, h := range handles {
			if h.by.Process == process && h.isOpenIn(thread) {
				return h
			}
		}
	}
	return nil
}

func (h *handle) isKey() bool {
	_, is := h.kind.(*key)
	return is
}

func (h *handle) mayShowSize() bool { return h.hasOwnSize() || h.isKey() }

func (h *handle) hasOwnSize() bool { return h.size.Load() > 0 && !h.idle.Load() && !h.appends.Load() }

func (h *handle) shownSize(context.Context) (size int64, ok bool, err error) {
	return h.size.Load(), h.hasOwnSize(), nil
}

// isOpenIn reports whether a thread is known to have this open file.
func (h *handle) isOpenIn(thread caller.ID) bool {
	open, err := h.by.IsOpenIn(thread)
	return open && err == nil
}

// toldSize is a size that stat(2) has shown to a process.
type toldSize struct {
	ino     uint64
	process caller.ID
	size    int64
}

// Show notes that the caller was told the size of a file, because it may write there next.
func (all *Files) Show(ctx context.Context, ino uint64, size int64) {
	all.shown.Add(toldSize{ino, kernel.Thread(ctx).Process(), size})
}

// shownAt returns when the writer's process was last shown a size.
func (h *handle) shownAt(size int64) time.Time {
	return h.all.shown.Get(toldSize{h.node.File.Ino, h.by.User().Process(), size})
}
