package fs

import (
	"fmt"
	"syscall"
	"time"

	"klogfs/fs/internal/caller"
)

// writeOrder is what an open file remembers of the offsets of its writes.
type writeOrder struct {
	// first is the offset of the first write, and furthest the largest one at which a write has ended.
	first, furthest int64
	// last is the thread of the last write, and lastAt its time. That is zero before the first write.
	last   caller.ID
	lastAt time.Time
	// shared is set once the offset has jumped between the writes of two processes.
	shared bool
}

func (o *writeOrder) note(thread caller.ID, end int64) {
	o.furthest = max(o.furthest, end)
	o.last = thread
	o.lastAt = time.Now()
}

// mayJump reports whether a write may begin a line at another offset than the end of the last write. A program that has
// begun at 0 may do so again, because the file looks empty. Processes that share the open file may have an old offset,
// because sendfile(2) and copy_file_range(2) don't lock it.
func (o *writeOrder) mayJump(thread caller.ID, to int64) bool {
	if to < o.first || to > o.furthest {
		return false
	}
	o.shared = o.shared || thread != o.last && !thread.InProcessOf(o.last)
	return to == 0 || o.shared
}

// checkOrder stops the file if parts are written out of order, as by a parallel download. They would mix lines. The
// first write may begin anywhere. The caller must hold mu.
func (h *writeHandle) checkOrder(off int64) {
	soughtEnd := h.soughtEnd.Swap(false)
	if h.order.lastAt.IsZero() {
		h.order.first = off
		return
	}
	size := h.size.Load()
	if h.stopped != nil || off == size || h.isAtShownEnd(off, soughtEnd) || !h.w.Pending() && h.order.mayJump(h.by.User(), off) {
		return
	}
	h.discard(fmt.Errorf("parts were written out of order: %w", syscall.EINVAL))
	var cut string
	if h.order.first > 0 {
		cut = fmt.Sprintf("its first record began at byte %d, and may be the rest of a line; ", h.order.first)
	}
	h.stopped = fmt.Errorf("a write at byte %d follows one that ended at byte %d, so this open file takes no more; "+
		"%swrite the parts in order, or to an ordinary file that you copy here: %w", off, size, cut, syscall.EINVAL)
}

// isAtShownEnd reports whether the writer has been told since its last write that the file ends at an offset.
func (h *writeHandle) isAtShownEnd(off int64, soughtEnd bool) bool {
	hasOthers := h.file.hadSeveral.Load()
	if hasOthers && soughtEnd { // lseek(2) returns the size in the kernel, which other writers change at any moment
		return true
	}
	return (hasOthers || !h.w.Pending()) && h.shownAt(off).After(h.order.lastAt)
}

// shownAt returns when the writer's process was last shown a size.
func (h *writeHandle) shownAt(size int64) time.Time {
	return h.n.m.shown.Get(shownSize{h.n.id.Ino, h.by.User().Process(), size})
}

// writeValueAt writes a part of a value. If a program appends a blob at the size of its previous one, the value begins
// there, and not with a hole. The caller must hold mu.
func (h *writeHandle) writeValueAt(data []byte, off int64) (int, error) {
	isFirst := !h.emptied && h.size.Load() == 0
	if isFirst && off > 0 && (h.soughtEnd.Load() && h.file.hadSeveral.Load() || time.Since(h.shownAt(off)) < recently) {
		h.order.first = off
	}
	if off < h.order.first {
		err := fmt.Errorf("a write at byte %d is below the first one, at byte %d; open the file with O_TRUNC: %w", off, h.order.first, syscall.EINVAL)
		h.discard(err)
		return 0, err
	}
	n, err := h.value.WriteAt(data, off-h.order.first)
	h.size.Store(max(h.size.Load(), off+int64(n)))
	return n, err
}

// shownSize is a size that stat(2) has shown to a process.
type shownSize struct {
	ino     uint64
	process caller.ID
	size    int64
}
