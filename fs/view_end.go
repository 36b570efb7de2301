package fs

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/source"
)

// A busy log has new records at each read, so a slow program would never find its end. Therefore an open view stops at the records
// that the log had at the open, or when the program last got the size. If the program reads there again after that end of file, it
// follows the view, and gets whatever comes.

// viewEnd is what an open view knows about the end of its text.
type viewEnd struct {
	mu sync.Mutex
	// isPassed is set once the reader no longer stops.
	isPassed bool
	// givenAt is the position of the last read if that was an end of file, or else −1.
	givenAt int64
	// told is the last exact size that the program has got, and readTo is where its furthest read has ended.
	told, readTo int64
	// newFrom is where the records after the open begin at the latest: the first size, or the first end of file.
	newFrom int64
	// cleanings are those of the logs when the end was set.
	cleanings int64
}

func newViewEnd() viewEnd { return viewEnd{givenAt: -1, newFrom: math.MaxInt64} }

// filesOf returns the open files of this view that a thread's process has. It may have asked by name, and so on another node.
func (n *viewNode) filesOf(thread caller.ID) []*viewHandle {
	open := n.m.openViews.like(n)
	if len(open) == 0 {
		return nil
	}
	process := thread.Process()
	isOpener := slices.ContainsFunc(open, func(h *viewHandle) bool { return h.n == n && h.process == process })
	mayHaveInherited := !isOpener && n.reader() != nil && n.isOpenIn(thread)
	isOthers := func(h *viewHandle) bool { return h.process != process && (!mayHaveInherited || h.n != n) }
	return slices.DeleteFunc(slices.Clone(open), isOthers)
}

// tell notes a size that the program has got.
func (h *viewHandle) tell(size announced) {
	e := &h.end
	e.mu.Lock()
	defer e.mu.Unlock()
	e.newFrom = min(e.newFrom, size.bytes)
	if size.exact {
		e.told = size.bytes
	}
	if !e.isPassed {
		h.r.StopAtKnownEnd(true)
	}
}

// beginRead lets a read go on if it comes right after the end of file. The kernel's pages must have all text up to its size.
func (h *viewHandle) beginRead(r *kernel.Request, off int64) {
	e := &h.end
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.isPassed && (off == e.givenAt || r.FillsPages) {
		e.isPassed = true
		h.r.StopAtKnownEnd(false)
	}
}

// endRead notes the result of a read.
func (h *viewHandle) endRead(off int64, size int) {
	h.n.tell(func(t *told) { t.noteRead(off, size) })
	e := &h.end
	e.mu.Lock()
	defer e.mu.Unlock()
	e.givenAt = -1
	if size > 0 {
		e.readTo = max(e.readTo, off+int64(size))
		return
	}
	e.givenAt = off
	e.newFrom = min(e.newFrom, off)
}

// isJump reports whether a read(2) begins beyond all that the program has read from this file, or was told about it.
func (h *viewHandle) isJump(r *kernel.Request, off int64) bool {
	e := &h.end
	e.mu.Lock()
	defer e.mu.Unlock()
	return !r.FillsPages && off > max(e.readTo, e.told)
}

// readsOn reports whether a read(2) begins where the furthest one has ended. Other readers may take a short read for the end.
func (h *viewHandle) readsOn(r *kernel.Request, off int64) bool {
	h.end.mu.Lock()
	defer h.end.mu.Unlock()
	return !r.FillsPages && off == h.end.readTo
}

// endsEarly reports whether the end must move on after a short read. During an append, a size can have records that the log doesn't
// count yet. A program that jumps has its position from elsewhere. And the cleaner may have removed the newest record of a key in
// favor of one after the end.
func (h *viewHandle) endsEarly(request context.Context, off int64, size int, check keptCheck) (bool, error) {
	isMissed := size == 0 && h.isJump(kernel.Of(request), off)
	e := &h.end
	e.mu.Lock()
	isPassed, told, before := e.isPassed, e.told, e.cleanings
	e.mu.Unlock()
	if isPassed {
		return false, nil
	}
	isEarly := isMissed || off+int64(size) < told
	if !isEarly && h.cleanings() != before {
		err := kernel.UntilTerminated(request, func(ctx context.Context) error {
			hasKept, err := check(ctx)
			isEarly = !hasKept
			return err
		})
		if err != nil {
			return false, err
		}
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.cleanings = h.cleanings()
	return isEarly, nil
}

// keptCheck is HasKept for the end that a view had at one moment.
type keptCheck func(context.Context) (bool, error)

// keptCheck must be called before a read, because other programs can move the end.
func (h *viewHandle) keptCheck() keptCheck {
	if text := textOf(h.r); text != nil {
		return text.KeptCheck()
	}
	end := h.r.(source.TextReader).End()
	return func(ctx context.Context) (bool, error) { return h.n.p.HasKept(ctx, end) }
}

func (h *viewHandle) cleanings() int64 {
	if text := textOf(h.r); text != nil {
		return text.Cleanings()
	}
	return h.n.p.Cleanings()
}

// stopAgain sets the end to that of the log.
func (h *viewHandle) stopAgain() {
	h.end.mu.Lock()
	defer h.end.mu.Unlock()
	h.r.StopAtKnownEnd(!h.end.isPassed)
}

// hasEnd reports whether the program has got a size or an end of file.
func (h *viewHandle) hasEnd() bool {
	h.end.mu.Lock()
	defer h.end.mu.Unlock()
	return h.end.newFrom < math.MaxInt64
}

// outlast is called when a read has failed. During an outage, a follower gets an end of file, or waits if its last size has
// more text. After a wait, the read must be repeated.
func (h *viewHandle) outlast(request context.Context, off int64, cause error) (repeats bool, _ error) {
	const pause = 100 * time.Millisecond
	h.end.mu.Lock()
	isFollower, isDue := off >= h.end.newFrom, off < h.end.told
	h.end.mu.Unlock()
	switch {
	case !isOutage(cause) || !isFollower || kernel.Of(request).FillsPages:
		return false, cause
	case !isDue && h.isPassed():
		return false, nil
	}
	err := kernel.UntilTerminated(request, func(ctx context.Context) error { return timelimit.Sleep(ctx, pause) })
	return err == nil, err
}

func (h *viewHandle) isPassed() bool {
	h.end.mu.Lock()
	defer h.end.mu.Unlock()
	return h.end.isPassed
}
