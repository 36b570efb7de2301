package writing

import (
	"context"
	"sync/atomic"
	"time"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
)

// Writers knows which threads have just written to which files. cp -p and rsync set the mode and the owner after the data is
// stored, and rclone compares the size. If that failed, they would report that the copy has, and a retry would store it twice.
type Writers struct {
	last caller.Recent[writer, Write]
	// copied is when a program last wrote to any file without O_APPEND. It saves most searches for a copy.
	copied atomic.Pointer[time.Time]
}

type writer struct {
	ino    uint64
	thread caller.ID
}

// A Write is the last one of a thread.
type Write struct {
	When time.Time
	// Size is the size that an ordinary file would have. It is 0 after appends: a logger would try to rotate the file.
	Size int64
}

// recently is how long after its last write or close a program may set attributes.
const recently = time.Minute

// Add notes that the caller has written to a file.
func (w *Writers) Add(ctx context.Context, ino uint64) {
	w.last.Set(writer{ino, kernel.Thread(ctx)}, Write{When: time.Now()})
}

// addCopy is like Add, for a file that the caller has given a size.
func (w *Writers) addCopy(ctx context.Context, ino uint64, size int64) {
	now := time.Now()
	w.last.Set(writer{ino, kernel.Thread(ctx)}, Write{now, size})
	w.copied.Store(&now)
}

// Has reports whether a thread of the caller's process has just written to a file.
func (w *Writers) Has(ctx context.Context, ino uint64) bool {
	return time.Since(w.newest(ctx, ino).When) < recently
}

// CopyOf returns what the caller's process has just copied to a file.
func (w *Writers) CopyOf(ctx context.Context, ino uint64) (Write, bool) {
	if copied := w.copied.Load(); copied == nil || time.Since(*copied) >= recently {
		return Write{}, false
	}
	last := w.newest(ctx, ino)
	return last, last.Size > 0 && time.Since(last.When) < recently
}

func (w *Writers) newest(ctx context.Context, ino uint64) (last Write) {
	for _, thread := range kernel.Thread(ctx).Threads() {
		if write := w.last.Get(writer{ino, thread}); write.When.After(last.When) {
			last = write
		}
	}
	return last
}
