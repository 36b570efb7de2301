package fs

import (
	"cmp"
	"context"
	"fmt"
	"syscall"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
)

// Flush is called at each close(2). It finishes the record, unless a process that may continue to
// write has the file open.
func (h *writeHandle) Flush(ctx context.Context) syscall.Errno {
	h.noteWriter(ctx)
	defer h.awaitWarnings(ctx)
	thread := kernel.Thread(ctx)
	if h.writes.Load() == 0 {
		return h.finish(ctx, func() bool { return h.endsRecord(thread) })
	}
	if cause := h.by.KilledWorker(thread); cause != nil { // another writer still has the file open
		h.mu.Lock()
		h.discard(cause)
		h.mu.Unlock()
	}
	return h.awaitBehind(ctx, "append at close")
}

// endsRecord reports whether a close by a thread ends a record. The caller must hold mu.
func (h *writeHandle) endsRecord(thread caller.ID) bool {
	if h.isEmptyValue() && h.emptyErr == nil {
		h.emptyErr = thread.Killed() // it may be the process that was about to write
	}
	if h.value != nil && h.wrote {
		h.replaceEmptyBlobs(h.isNestedIn)
	}
	if !h.w.Pending() && !h.isEmptyValue() {
		return false
	}
	state, cause := h.by.Close(thread)
	if state == caller.Killed {
		h.discard(cause)
	}
	if state == caller.Hidden || state == caller.LastClose && !h.w.Pending() { // only Release stores an empty value
		h.n.m.late.add(h)
		return false
	}
	return state == caller.LastClose
}

type discarder interface{ Discard(cause error) error }

// discard loses the unfinished record, and names it in the file errors. The caller must hold mu.
func (h *writeHandle) discard(cause error) {
	if w, ok := h.w.(discarder); ok {
		h.report("discard", w.Discard(cause))
	}
}

// isEmptyValue reports whether the file was truncated, and nothing was written. The caller must hold mu.
func (h *writeHandle) isEmptyValue() bool { return h.value != nil && h.emptied && !h.wrote }

// Release finishes the record, because nobody can write any more. If the file was truncated and
// nothing was written, it produces an empty value. Flush can't do that, because a shell closes a
// copy of its descriptor before it writes.
func (h *writeHandle) Release(ctx context.Context) syscall.Errno {
	h.late.Begin()
	defer func() {
		h.n.m.late.remove(h)
		h.n.m.writing.remove(h)
		h.mu.Lock()
		defer h.mu.Unlock()
		h.release()
	}()
	ctx = context.WithoutCancel(ctx) // an unmount cancels all requests
	return h.finish(ctx, func() bool {
		if !h.isEmptyValue() || h.dropsEmptyValue() {
			return h.w.Pending()
		}
		if h.emptyErr != nil {
			h.report("discard", fmt.Errorf("%w; nothing was written, and no empty value was stored", h.emptyErr))
		}
		return h.emptyErr == nil
	})
}

// finish produces the unfinished record if due returns true. It holds mu for that call.
func (h *writeHandle) finish(ctx context.Context, due func() bool) syscall.Errno {
	h.mu.Lock()
	ends := due() && !h.unlinked
	var err error
	if ends {
		h.request = ctx
		err = h.w.FlushContext(ctx)
		h.by.ForgetWorkers()
		h.closeErrno = toErrno(err)
	}
	lost := h.closeErrno
	h.idle.Store(!h.w.Pending())
	sync := ends && h.sync
	h.mu.Unlock() // other threads that write to the same open file must not wait for the disk
	if err == nil && sync {
		err = h.n.to.Sync()
	}
	return cmp.Or(h.errno("append at close", err), lost, h.awaitBehind(ctx, "append at close"))
}
