package fs

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
)

// gatedWriter is a writer whose writes each wait for a result.
type gatedWriter struct {
	fakeWriter
	results chan error
}

func (w gatedWriter) WriteContext(ctx context.Context, b []byte) (int, error) {
	if err := <-w.results; err != nil {
		return 0, err
	}
	return w.fakeWriter.WriteContext(ctx, b)
}

func openBehind(t *testing.T, flags uint32) (*writeHandle, gatedWriter) {
	w := gatedWriter{fakeWriter{&fakePartition{}}, make(chan error)}
	m := &Mount{log: slog.New(slog.DiscardHandler), opts: Options{WriteBehind: true}}
	n := &writeNode{node: node{m: m}, to: w.p, open: func() Writer { return w }}
	return n.handle(t.Context(), syscall.O_WRONLY|flags), w
}

// waitsFor checks that a call returns only after the result of a write, and returns its errno.
func waitsFor(t *testing.T, w gatedWriter, result error, call func() syscall.Errno) syscall.Errno {
	t.Helper()
	errno := make(chan syscall.Errno, 1)
	go func() { errno <- call() }()
	if synctest.Wait(); len(errno) > 0 {
		t.Fatalf("the call has returned %v before the lines were stored", <-errno)
	}
	w.results <- result
	return <-errno
}

func writeText(t *testing.T, h *writeHandle, text string) syscall.Errno {
	_, errno := h.Write(t.Context(), []byte(text), 0)
	return errno
}

func TestWriteBehindWaits(t *testing.T) {
	for name, call := range map[string]func(*writeHandle) syscall.Errno{
		"close":   func(h *writeHandle) syscall.Errno { return h.Flush(context.Background()) },
		"release": func(h *writeHandle) syscall.Errno { return h.Release(context.Background()) },
		"fsync":   func(h *writeHandle) syscall.Errno { return h.Fsync(context.Background(), 0) },
		"the end of the mount": func(h *writeHandle) syscall.Errno {
			h.n.m.finishBehind()
			if errno := writeText(t, h, "late\n"); errno == 0 {
				t.Error("a write after the end of the mount succeeds")
			}
			return toErrno(h.behind.err)
		},
		"fsync of another file": func(h *writeHandle) syscall.Errno { return h.n.Fsync(context.Background(), nil, 0) },
	} {
		// A program would repeat a call after EAGAIN, but the file has stopped.
		for result, want := range map[error]syscall.Errno{nil: 0, source.ErrDenied: syscall.EACCES, source.ErrTooFewReplicas: syscall.EIO} {
			fixture.Synctest(t, func(t *testing.T) {
				h, w := openBehind(t, 0)
				if a, b := writeText(t, h, "a\n"), writeText(t, h, "b\n"); a != 0 || b != 0 {
					t.Fatalf("the writes: %v, %v", a, b)
				}
				if got := waitsFor(t, w, result, func() syscall.Errno { return call(h) }); got != want {
					t.Errorf("%s after %v: got %v, want %v", name, result, got, want)
				}
				if result == nil && !slices.Equal(w.p.records, []string{"a", "b"}) || result != nil && writeText(t, h, "c\n") != want {
					t.Errorf("%s after %v: the log has %q, or the file goes on", name, result, w.p.records)
				}
				if used := h.n.m.memory.used; used != 0 {
					t.Errorf("%s after %v: %d bytes are still held", name, result, used)
				}
			})
		}
	}
}

// TestWriteBehindLimits checks the cases in which the write itself waits.
func TestWriteBehindLimits(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		h, w := openBehind(t, syscall.O_DSYNC)
		waitsFor(t, w, nil, func() syscall.Errno { return writeText(t, h, "O_DSYNC\n") })

		h, w = openBehind(t, 0)
		h.n.m.memory.used = openMemoryLimit + openMemoryReserve
		waitsFor(t, w, nil, func() syscall.Errno { return writeText(t, h, "no memory\n") })

		h, w = openBehind(t, 0)
		full := strings.Repeat("x", leastBehind-1) + "\n"
		writeText(t, h, full) // in flight
		writeText(t, h, full)
		if got := waitsFor(t, w, errors.New("lost"), func() syscall.Errno { return writeText(t, h, "too much\n") }); got != syscall.EIO {
			t.Errorf("the write that waits for room: %v", got)
		}
	})
}

// TestWriteBehindOfKilledWriter checks that lines are stored even if the writer doesn't wait for them.
func TestWriteBehindOfKilledWriter(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		h, w := openBehind(t, 0)
		writeText(t, h, "a\n")
		killed, kill := context.WithCancel(t.Context())
		kill()
		if got := h.Flush(killed); got != syscall.EINTR {
			t.Errorf("close: %v", got)
		}
		if got := waitsFor(t, w, nil, func() syscall.Errno { return h.Release(killed) }); got != 0 || len(w.p.records) != 1 {
			t.Errorf("release: %v, and the log has %q", got, w.p.records)
		}
	})
}
