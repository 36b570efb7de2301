package fs

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// recentWriters knows which threads have just written to which files. Programs that copy set the mode and the owner
// after the data is stored. If that failed, they would report that the copy has, and a retry would store it twice.
type recentWriters struct {
	mu sync.Mutex
	// now gets new writes. When it is full, it replaces before.
	now, before map[writer]time.Time
}

type writer struct {
	ino    uint64
	thread uint32
}

// recently is how long after its last write or close a program may set attributes.
const recently = time.Minute

// add notes that the caller has written to a file.
func (w *recentWriters) add(ctx context.Context, ino uint64) {
	const most = 8192
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.now == nil || len(w.now) >= most {
		w.now, w.before = map[writer]time.Time{}, w.now
	}
	w.now[writer{ino, callerID(ctx)}] = time.Now()
}

// has reports whether a thread of the caller's process has just written to a file.
func (w *recentWriters) has(ctx context.Context, ino uint64) bool {
	threads := []uint32{callerID(ctx)}
	tasks, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", threads[0])) // none if klogfs can't see the caller
	for _, task := range tasks {
		if id, err := strconv.ParseUint(task.Name(), 10, 32); err == nil {
			threads = append(threads, uint32(id))
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, thread := range threads {
		if key := (writer{ino, thread}); time.Since(w.now[key]) < recently || time.Since(w.before[key]) < recently {
			return true
		}
	}
	return false
}

// refusesAccessChange reports whether a request must fail because it changes the mode or the owner of a writable
// file. Neither ever changes, but a program that has just written the file isn't told so. With anyMode, no mode is refused.
func (n *node) refusesAccessChange(ctx context.Context, in *fuse.SetAttrIn, anyMode bool) bool {
	_, mode := in.GetMode()
	return (mode && !anyMode || n.m.changesOwner(in)) && !n.m.writers.has(ctx, n.StableAttr().Ino)
}
