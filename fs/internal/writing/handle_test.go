package writing

import (
	"context"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
)

// slowDisk is a partition whose syncs wait until done is closed.
type slowDisk struct {
	source.Target
	syncing chan struct{}
	done    chan struct{}
}

func (d *slowDisk) Sync() error {
	d.syncing <- struct{}{}
	<-d.done
	return nil
}

// TestWritersShareSyncs checks that threads that write to the same open file with O_DSYNC don't
// wait for each other's syncs. So one sync can serve all of them.
func TestWritersShareSyncs(t *testing.T) {
	p := &fakeTarget{}
	const writers = 3
	disk := &slowDisk{p, make(chan struct{}, writers), make(chan struct{})}
	h := open(t, newFiles(false), disk, func() source.Writer { return p }, syscall.O_DSYNC)
	errnos := make(chan syscall.Errno, writers)
	for range writers {
		go func() {
			_, errno := h.Write(context.Background(), []byte("line\n"), 0)
			if errno == 0 {
				errno = h.Fsync(context.Background(), 0) // as package kernel does for O_DSYNC
			}
			errnos <- errno
		}()
	}
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	for i := range writers {
		select {
		case <-disk.syncing:
		case <-ctx.Done():
			t.Errorf("only %d of %d writers sync at the same time", i, writers)
		}
	}
	close(disk.done)
	for range writers {
		if errno := <-errnos; errno != 0 {
			t.Error(errno)
		}
	}
	if n := len(p.records); n != writers {
		t.Errorf("%d records are stored, want %d", n, writers)
	}
}

// waitingWriter is a writer whose writes wait until done is closed.
type waitingWriter struct {
	*fakeTarget
	writing, done chan struct{}
}

func (w waitingWriter) WriteContext(_ context.Context, b []byte) (int, error) {
	close(w.writing)
	<-w.done
	return len(b), nil
}

// TestCloseDuringWrite closes a copy of a descriptor while a write waits for a cluster. A program does that each time
// it starts another one.
func TestCloseDuringWrite(t *testing.T) {
	p := &fakeTarget{}
	w := waitingWriter{p, make(chan struct{}), make(chan struct{})}
	defer close(w.done)
	h := open(t, newFiles(false), p, func() source.Writer { return w }, 0)
	go h.Write(t.Context(), []byte("line\n"), 0)
	<-w.writing
	var closed atomic.Bool
	go func() { closed.Store(h.Flush(t.Context()) == 0) }()
	fixture.Eventually(t, closed.Load)
}
