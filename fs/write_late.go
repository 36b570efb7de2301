package fs

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"

	"klogfs/fs/internal/kernel"
)

// lateRecords has the open files that may have been closed for the last time, and whose record only Release can store.
type lateRecords struct {
	releases kernel.Releases
	mu       sync.Mutex
	closedAt map[*writeHandle]time.Time
}

func (l *lateRecords) add(h *writeHandle) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closedAt == nil {
		l.closedAt = map[*writeHandle]time.Time{}
	}
	l.closedAt[h] = time.Now()
	l.releases.Expect(&h.late, topicOf(h.n.to))
}

func (l *lateRecords) remove(h *writeHandle) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.closedAt, h)
	l.releases.End(&h.late)
}

func (l *lateRecords) all() map[*writeHandle]time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.closedAt)
}

// await lets the records of closed files be stored before the caller uses their topic.
func (l *lateRecords) await(ctx context.Context, to Target, limit time.Duration) {
	l.releases.Await(ctx, topicOf(to), limit)
}

// awaitAll is like await, for all topics.
func (l *lateRecords) awaitAll(ctx context.Context) {
	l.releases.Await(ctx, kernel.AllTopics, kernel.ReleaseWait)
}

func topicOf(to Target) string {
	if p, ok := to.(Partition); ok {
		return p.TopicPartition().Topic
	}
	return to.Name()
}

// finishLate stores the records of the files that were closed just before the unmount, which drops queued requests.
// If the connection was aborted instead, the files may still be open, and their records unfinished.
func (m *Mount) finishLate() {
	const justBefore = time.Second
	closedAt := m.late.all()
	if len(closedAt) == 0 {
		return
	}
	ended := time.Now()
	mounted, err := mountedAt(m.point)
	aborted := err != nil || mounted != nil && mounted.Minor == m.inProc.Device
	inOrder := slices.SortedFunc(maps.Keys(closedAt), func(a, b *writeHandle) int { return closedAt[a].Compare(closedAt[b]) })
	for _, h := range inOrder {
		if aborted || ended.Sub(closedAt[h]) > justBefore {
			h.mu.Lock()
			h.discard(fmt.Errorf("the mount has ended before the file was closed: %w", syscall.ENOTCONN))
			h.mu.Unlock()
			continue
		}
		_ = h.Release(context.Background()) // it logs its error
	}
}
