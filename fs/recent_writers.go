package fs

import (
	"cmp"
	"context"
	"sync"
	"time"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// recentWriters knows which threads have just written to which files. Programs that copy set the mode and the owner
// after the data is stored, and compare the size. If that failed, they would report that the copy has, and a retry would
// store it twice.
type recentWriters struct {
	mu sync.Mutex
	// now gets new writes. When it is full, it replaces before.
	now, before map[writer]recentWrite
	// copied is when a program last wrote to any file without O_APPEND. It saves most searches for a copy.
	copied time.Time
}

type writer struct {
	ino    uint64
	thread caller.ID
}

type recentWrite struct {
	when time.Time
	// size is the size that an ordinary file would have. It is 0 after appends: a logger would try to rotate the file.
	size int64
}

// recently is how long after its last write or close a program may set attributes.
const recently = time.Minute

// add notes that the caller has written to a file.
func (w *recentWriters) add(ctx context.Context, ino uint64) { w.addCopy(ctx, ino, 0) }

// addCopy is like add, for a file that the caller has given a size.
func (w *recentWriters) addCopy(ctx context.Context, ino uint64, size int64) {
	const most = 8192
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.now == nil || len(w.now) >= most {
		w.before = w.now
		w.now = map[writer]recentWrite{}
	}
	now := time.Now()
	w.now[writer{ino, kernel.Thread(ctx)}] = recentWrite{now, size}
	if size > 0 {
		w.copied = now
	}
}

// has reports whether a thread of the caller's process has just written to a file.
func (w *recentWriters) has(ctx context.Context, ino uint64) bool {
	return time.Since(w.newest(ctx, ino).when) < recently
}

// copyOf returns what the caller's process has just copied to a file.
func (w *recentWriters) copyOf(ctx context.Context, ino uint64) (recentWrite, bool) {
	w.mu.Lock()
	possible := time.Since(w.copied) < recently
	w.mu.Unlock()
	if !possible {
		return recentWrite{}, false
	}
	last := w.newest(ctx, ino)
	return last, last.size > 0 && time.Since(last.when) < recently
}

func (w *recentWriters) newest(ctx context.Context, ino uint64) (last recentWrite) {
	threads := kernel.Thread(ctx).Threads()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, thread := range threads {
		write := cmp.Or(w.now[writer{ino, thread}], w.before[writer{ino, thread}])
		if write.when.After(last.when) {
			last = write
		}
	}
	return last
}

// refusesAccessChange reports whether a request must fail because it changes the mode or the owner of a writable
// file. Neither ever changes, but a program that has just written the file isn't told so. With anyMode, no mode is refused.
func (n *node) refusesAccessChange(ctx context.Context, in *fuse.SetAttrIn, anyMode bool) bool {
	_, mode := in.GetMode()
	return (mode && !anyMode || n.m.changesOwner(in)) && !n.m.writers.has(ctx, n.StableAttr().Ino)
}
