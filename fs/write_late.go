package fs

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"
)

// lateRecords has the open files that may have been closed for the last time, and whose record only Release can store.
type lateRecords struct {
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
	h.late.expect()
}

func (l *lateRecords) remove(h *writeHandle) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.closedAt, h)
	h.late.end()
}

func (l *lateRecords) all() map[*writeHandle]time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.closedAt)
}

// await lets the records of closed files be stored before the caller uses their topic.
func (l *lateRecords) await(ctx context.Context, to Target, limit time.Duration) {
	files := l.all()
	if len(files) == 0 {
		return
	}
	var waits sync.WaitGroup
	for h := range files {
		if h.late.isExpected() && topicOf(h.n.to) == topicOf(to) {
			waits.Go(func() { h.late.await(ctx.Done(), limit) })
		}
	}
	waits.Wait()
}

// awaitAll is like await, for all topics.
func (l *lateRecords) awaitAll(ctx context.Context) {
	var waits sync.WaitGroup
	for h := range l.all() {
		waits.Go(func() { h.late.await(ctx.Done(), releaseWait) })
	}
	waits.Wait()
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
