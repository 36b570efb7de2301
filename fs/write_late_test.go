package fs

import (
	"log/slog"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"klogfs/internal/schema"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
)

// hiddenWriter writes to a file of a store like a process in another PID namespace.
type hiddenWriter struct {
	t *testing.T
	n *writeNode
	p *logstore.Partition
}

func newHiddenWriter(t *testing.T, k kind) hiddenWriter {
	t.Helper()
	store := teststore.Open(t, t.TempDir(), teststore.WithoutTimers(logstore.Options{}))
	p := teststore.NewTopic(t, store, "t", nil)
	m := &Mount{log: slog.New(slog.DiscardHandler)}
	to := Local(store).Partitions(t.Context())[0]
	return hiddenWriter{t, &writeNode{node: node{m: m}, to: to, open: m.newWriter(k, to, to, schema.ID{})}, p}
}

// write opens, writes and closes, but sends no Release.
func (w hiddenWriter) write(text string) *writeHandle {
	h := w.n.handle(w.t.Context(), syscall.O_WRONLY)
	_, errno := h.Write(w.t.Context(), []byte(text), 0)
	if errno != 0 || h.Flush(w.t.Context()) != 0 {
		w.t.Errorf("writing %q has failed", text)
	}
	return h
}

// TestLateLines checks that a last line is stored before the next writer's, and also if an unmount drops its Release.
// The line of a file that has stayed open holds up nobody, and isn't stored.
func TestLateLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHiddenWriter(t, kindWrite)
		first := w.write("a")
		go w.write("b\n")
		synctest.Wait()
		_ = first.Release(t.Context()) // the values show the result
		synctest.Wait()
		w.write("unfinished")
		time.Sleep(time.Minute)
		w.write("c")
		w.write("d")
		w.n.m.finishLate()
		if got := teststore.Text(t, w.p, logstore.FormatValues); got != "a\nb\nc\nd\n" {
			t.Errorf("the values are %q", got)
		}
	})
}

// TestEmptyBlobAtUnmount checks that an empty blob is stored even if an unmount drops its Release.
func TestEmptyBlobAtUnmount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHiddenWriter(t, kindWriteBlob)
		errno := w.n.handle(t.Context(), syscall.O_WRONLY|syscall.O_TRUNC).Flush(t.Context())
		w.n.m.finishLate()
		if got := teststore.Text(t, w.p, logstore.FormatValues); errno != 0 || got != "\n" {
			t.Errorf("close returned %v, and the values are %q", errno, got)
		}
	})
}

// TestEachCloseFails checks that the writer gets the error even if the close of its child has lost the record.
func TestEachCloseFails(t *testing.T) {
	w := newHiddenWriter(t, kindWriteBlob)
	w.n.open = func() Writer { return w.p.NewBatchWriter() }
	h := w.n.handle(t.Context(), syscall.O_WRONLY)
	if _, errno := h.Write(t.Context(), []byte{0, 0}, 0); errno != 0 {
		t.Fatal(errno)
	}
	for i := range 2 {
		if errno := h.Flush(t.Context()); errno != syscall.EINVAL {
			t.Errorf("close %d returned %v", i, errno)
		}
	}
}
