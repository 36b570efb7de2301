package writing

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
	// emptied is set by O_TRUNC and by truncating to 0. The text then begins at byte 0.
	emptied bool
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
// because sendfile(2) and copy_file_range(2) don't lock it. The cat of busybox uses the first.
func (o *writeOrder) mayJump(thread caller.ID, to int64) bool {
	if to < o.first || to > o.furthest {
		return false
	}
	o.shared = o.shared || thread != o.last && !thread.InProcessOf(o.last)
	return to == 0 || o.shared
}

// checkOrder stops the file if parts are written out of order, as by the threads of aria2c or DuckDB. They would mix lines.
// The caller must hold mu.
func (h *lines) checkOrder(off int64) {
	soughtEnd := h.soughtEnd.Swap(false)
	if h.order.lastAt.IsZero() && h.mayBeginAt(off, soughtEnd) {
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
	const remedy = "write through a pipe, or to an ordinary file that you append with cat; DuckDB needs SET async_threads = 0"
	h.stopped = fmt.Errorf("a write at byte %d is out of order, because byte %d is next, so this open file takes no more; %s%s: %w",
		off, size, cut, remedy, syscall.EINVAL)
}

// mayBeginAt reports whether the first write may begin at off. dd seek=N begins anywhere. But in an emptied file, a gap means that
// an earlier part is still to come, unless the writer was told that the file ends there.
func (h *lines) mayBeginAt(off int64, soughtEnd bool) bool {
	return off == 0 || !h.order.emptied || h.isAtShownEnd(off, soughtEnd)
}

// isAtShownEnd reports whether the writer has been told since its last write that the file ends at an offset.
func (h *lines) isAtShownEnd(off int64, soughtEnd bool) bool {
	hasOthers := h.file.hadSeveral.Load()
	if hasOthers && soughtEnd { // lseek(2) returns the size in the kernel, which other writers change at any moment
		return true
	}
	return (hasOthers || !h.w.Pending()) && h.shownAt(off).After(h.order.lastAt)
}
