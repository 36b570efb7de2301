package writing

import (
	"cmp"
	"context"
	"syscall"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
)

// close answers the request FLUSH, which comes at each close(2). It finishes the record if ends says so for the closing thread.
func (h *handle) close(ctx context.Context, ends func(thread caller.ID) bool) syscall.Errno {
	h.noteWriter(ctx)
	thread := kernel.Thread(ctx)
	if h.writes.Load() == 0 {
		return h.finish(ctx, func() bool { return ends(thread) })
	}
	// Another writer still has the file open. Python and Go close copies to start a program, and must not wait for that writer.
	if cause := h.by.KilledWorker(thread); cause != nil {
		h.mu.Lock()
		h.discard(cause)
		h.mu.Unlock()
	}
	return 0
}

// endsRecord reports whether a close by a thread ends an unfinished record. The caller must hold mu.
func (h *handle) endsRecord(thread caller.ID) bool {
	if !h.w.Pending() {
		return false
	}
	state, cause := h.by.Close(thread)
	switch state {
	case caller.Killed:
		h.discard(cause)
	case caller.Hidden:
		h.expectRelease()
	case caller.StillOpen, caller.LastClose:
	}
	// A write that has arrived meanwhile proves that the file is open. Closes don't wait while it does, so the search may be wrong.
	return state == caller.LastClose && h.writes.Load() == 0
}

// discard loses the unfinished record, and names it in the file errors. The caller must hold mu.
func (h *handle) discard(cause error) {
	if w, ok := h.w.(hostedWriter); ok {
		h.report("discard", w.Discard(cause))
	}
}

// finish produces the unfinished record if due returns true. It holds mu for that call.
func (h *handle) finish(ctx context.Context, due func() bool) syscall.Errno {
	h.mu.Lock()
	ends := due() && !h.unlinked
	var err error
	if ends {
		h.request = ctx
		err = h.w.FlushContext(ctx)
		h.by.ForgetWorkers()
		h.closeErrno = h.all.mount.Errno(err)
	}
	lost := h.closeErrno
	h.idle.Store(!h.w.Pending())
	sync := ends && h.sync
	h.mu.Unlock() // other threads that write to the same open file must not wait for the disk
	if err == nil && sync {
		err = h.node.To.Sync()
	}
	return cmp.Or(h.errno("append at close", err), lost)
}

// end answers the request RELEASE, after which nobody can write any more. It calls finish, and then forgets the handle.
func (h *handle) end(ctx context.Context, finish func(context.Context) syscall.Errno) syscall.Errno {
	h.late.release.Begin()
	defer func() {
		h.expectNoRelease()
		h.all.remove(h)
		h.mu.Lock()
		defer h.mu.Unlock()
		_ = h.memory.Hold(0) // only growth is refused
	}()
	return finish(context.WithoutCancel(ctx)) // an unmount cancels all requests
}
