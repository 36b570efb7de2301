package fs

import (
	"cmp"
	"context"
	"fmt"
	"syscall"

	"klogfs/logstore/produce"
)

// Flush is called at each close(2). It finishes the record, unless a process that may continue to
// write has the file open.
func (h *writeHandle) Flush(ctx context.Context) syscall.Errno {
	h.noteWriter(ctx)
	defer h.awaitWarnings(ctx)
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

// endsRecord reports whether a close by a thread ends a record. The caller must hold mu.
func (h *writeHandle) endsRecord(thread uint32) bool {
	if h.isEmptyValue() && h.emptyErr == nil {
		h.emptyErr = killed(thread) // it may be the process that was about to write
	}
	if h.value != nil && h.wrote {
		h.replaceEmptyBlobs(h.isNestedIn)
	}
	if !h.w.Pending() {
		h.expectEmptyValue(thread)
		return false
	}
	isLast := h.isLastClose(thread)
	isAuthor := h.authors.has(thread)
	isShell := thread == h.by.opener || h.shells.has(thread)
	if !isLast && isAuthor {
		h.noteShells(thread)
	}
	if !isLast && (!isShell || h.by.isOpenInUser()) {
		return false
	}
	if isAuthor && h.authors.count() == 1 { // Flush has looked at it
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

// isLastClose reports whether a close by a thread counts as the last one. If klogfs can't see that, a line waits for
// Release. Other records end, because this is the last chance to return an error. The caller must hold mu.
func (h *writeHandle) isLastClose(thread uint32) bool {
	kind := h.by.classifyClose(thread)
	if kind == stillOpen && h.sharesItsNode {
		h.n.m.late.add(h)
	}
	if kind == lastClose || kind == stillOpen {
		return kind == lastClose
	}
	if _, hasLines := h.w.(*produce.LineWriter); hasLines {
		h.n.m.late.add(h)
		return false
	}
	isOnlyAuthor := h.authors.count() == 1 && h.authors.has(thread) // the thread that wrote may have ended
	return kind == hiddenProcess || isOnlyAuthor || inSameProcess(thread, h.by.user)
}

// expectEmptyValue keeps the next writer and an unmount from overtaking an empty value, which only Release stores.
// The caller must hold mu.
func (h *writeHandle) expectEmptyValue(thread uint32) {
	if h.isEmptyValue() && h.by.classifyClose(thread) != stillOpen {
		h.n.m.late.add(h)
	}
}

// noteShells remembers the ancestors of an author, up to the opener. In `timeout 5 script > write.blob`, the signal may
// find the script between two commands.
func (h *writeHandle) noteShells(author uint32) {
	process := processOf(author)
	if process != h.by.process {
		h.shells.addWithAncestors(parentOf(process), h.by.process)
	}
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
	h.late.begin()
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
		h.forgetAuthors()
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
