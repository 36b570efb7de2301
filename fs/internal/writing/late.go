package writing

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"klogfs/fs/internal/kernel"
)

// lateClose is the state of a handle whose last close has left the record to Release.
type lateClose struct {
	// closedAt is the time of that close, or nil. It is atomic because a write clears it before taking handle.mu: the write first
	// waits for the topic's late closes, and must not wait for its own. The unmount reads it without the lock, too.
	closedAt atomic.Pointer[time.Time]
	release  kernel.Release
}

// expectRelease notes that the file may have been closed for the last time, and that only Release can store its record.
// Readers, the next writer and an unmount must not overtake that.
func (h *handle) expectRelease() {
	h.late.closedAt.Store(new(time.Now()))
	h.all.opts.Releases.Expect(&h.late.release, h.node.topic())
}

// expectNoRelease notes that the file was released, or is still in use.
func (h *handle) expectNoRelease() {
	if h.late.closedAt.Swap(nil) != nil {
		h.all.opts.Releases.End(&h.late.release)
	}
}

// awaitClosed waits for the files of a topic that expect their Release, until the caller is terminated.
func (all *Files) awaitClosed(request context.Context, topic string, limit time.Duration) syscall.Errno {
	err := all.mount.UntilEnded(request, func(ctx context.Context) error { return all.opts.Releases.Await(ctx, topic, limit) })
	return all.mount.Errno(err)
}

// FinishLate stores the records of the files that were closed just before the unmount, which drops queued requests.
// If the connection was aborted instead, the files may still be open, and their records unfinished.
func (all *Files) FinishLate(aborted bool) {
	const justBefore = time.Second
	ended := time.Now()
	closedAt := map[*handle]time.Time{}
	for _, h := range all.handles() {
		if at := h.late.closedAt.Load(); at != nil {
			closedAt[h] = *at
		}
	}
	inOrder := slices.SortedFunc(maps.Keys(closedAt), func(a, b *handle) int { return closedAt[a].Compare(closedAt[b]) })
	for _, h := range inOrder {
		if aborted || ended.Sub(closedAt[h]) > justBefore {
			h.mu.Lock()
			h.discard(fmt.Errorf("the mount has ended before the file was closed: %w", syscall.ENOTCONN))
			h.mu.Unlock()
			continue
		}
		_ = h.kind.Release(context.Background()) // it logs its error
	}
}
