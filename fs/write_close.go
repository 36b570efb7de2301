package fs

import (
	"cmp"
	"context"
	"fmt"
	"syscall"
)

// Flush is called at each close(2). It finishes the record, unless a process that may continue to
// write has the file open. If a process wrote a value through several open files, closing the
// last one finishes it.
func (h *writeHandle) Flush(ctx context.Context) syscall.Errno {
	h.noteWriter(ctx)
	if h.value == nil {
		defer h.awaitWarnings(ctx)
		return h.closedBy(ctx)
	}
	var failed syscall.Errno
	for _, o := range h.n.m.writing.ofProcess(h) {
		if errno := o.closedBy(ctx); errno != 0 {
			failed = errno
		}
	}
	return failed
}

// closedBy finishes the record if a thread's close ends it.
func (h *writeHandle) closedBy(ctx context.Context) syscall.Errno {
	thread := callerID(ctx)
	if cause := h.authors.killedAtClose(thread); cause != nil {
		h.mu.Lock()
		h.discard(cause)
		h.mu.Unlock()
	}
	if h.writes.Load() > 0 { // a writer still has the file open
		return h.awaitBehind(ctx, "append at close")
	}
	return h.finish(ctx, func() bool { return h.endsRecord(thread) })
}

// endsRecord reports whether a close by a thread ends a record. If klogfs can't see the thread, it does: this is the last
// chance to return an error. The caller must hold mu.
func (h *writeHandle) endsRecord(thread uint32) bool {
	if h.isEmptyValue() && h.emptyErr == nil {
		h.emptyErr = killed(thread) // it may be the process that was about to write
	}
	if !h.w.Pending() {
		return false
	}
	isLast := thread == 0 || h.by.isLastClose(thread)
	isAuthor := h.authors.has(thread)
	isShell := thread == h.by.opener || h.shells.has(thread)
	if !isLast && isAuthor {
		h.noteShells(thread)
	}
	if !isLast && (!isShell || h.by.isOpenInUser()) {
		return false
	}
	if isAuthor && h.authors.count() == 1 { // closedBy has looked at it
		return isLast
	}
	cause := h.authors.anyKilled()
	if cause == nil && !isAuthor {
		cause = cmp.Or(killed(h.by.opener), h.shells.anyKilled())
	}
	if cause != nil {
		h.discard(cause)
	}
	return isLast && cause == nil
}

// noteShells remembers the ancestors of an author, up to the opener. In `timeout 5 script > write.blob`, the signal may
// find the script between two commands.
func (h *writeHandle) noteShells(author uint32) {
	process := processOf(author)
	opener := processOf(h.by.opener)
	if process != opener {
		h.shells.addWithAncestors(parentOf(process), opener)
	}
}

// discard loses the unfinished record, and names it in the file errors. The caller must hold mu.
func (h *writeHandle) discard(cause error) {
	if w, ok := h.w.(interface{ Discard(cause error) error }); ok {
		h.report("discard", w.Discard(cause))
	}
}

// isEmptyValue reports whether the file was truncated, and nothing was written. The caller must hold mu.
func (h *writeHandle) isEmptyValue() bool { return h.value != nil && h.emptied && !h.wrote }

// Release finishes the record, because nobody can write any more. If the file was truncated and
// nothing was written, it produces an empty value. Flush can't do that, because a shell closes a
// copy of its descriptor before it writes. There is no empty value either if the process has
// opened the file again and written there, as some versions of cp do.
func (h *writeHandle) Release(ctx context.Context) syscall.Errno {
	defer func() {
		h.n.m.writing.remove(h)
		h.mu.Lock()
		defer h.mu.Unlock()
		h.release()
	}()
	if h.behind != nil { // nothing may end this wait: until then, the writer's memory is in use
		ctx = context.WithoutCancel(ctx)
	}
	return h.finish(ctx, func() bool {
		if !h.isEmptyValue() || h.n.m.writing.rewritten(h) {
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
		h.forgetAuthors()
	}
	sync := ends && h.sync
	h.mu.Unlock() // other threads that write to the same open file must not wait for the disk
	if err == nil && sync {
		err = h.n.to.Sync()
	}
	return cmp.Or(h.errno("append at close", err), h.awaitBehind(ctx, "append at close"))
}
