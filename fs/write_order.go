package fs

import (
	"fmt"
	"syscall"
)

// writeOrder is what an open file remembers of the offsets of its writes.
type writeOrder struct {
	// furthest is the largest offset at which a write has ended, and last the thread of the last write.
	furthest int64
	last     uint32
	// shared is set once the offset has jumped between the writes of two processes.
	shared bool
}

func (o *writeOrder) note(thread uint32, end int64) {
	o.furthest = max(o.furthest, end)
	o.last = thread
}

// mayJump reports whether a write may begin a line at another offset than the end of the last write. A program may begin
// again at 0, because the file looks empty. Processes that share the open file may have an old offset, because
// sendfile(2) and copy_file_range(2) don't lock it.
func (o *writeOrder) mayJump(thread uint32, to int64) bool {
	if to > o.furthest {
		return false
	}
	o.shared = o.shared || thread != o.last && !inSameProcess(thread, o.last)
	return to == 0 || o.shared
}

// checkOrder stops the file if parts are written out of order, as by a parallel download. They would mix lines. The
// caller must hold mu.
func (h *writeHandle) checkOrder(off int64) {
	size := h.size.Load()
	if h.stopped != nil || off == size || !h.w.Pending() && h.order.mayJump(h.by.user, off) {
		return
	}
	h.discard(fmt.Errorf("parts were written out of order: %w", syscall.EINVAL))
	h.stopped = fmt.Errorf("a write at byte %d follows one that ended at byte %d, so this open file takes no more; "+
		"write the parts in order, or to an ordinary file that you copy here: %w", off, size, syscall.EINVAL)
}
