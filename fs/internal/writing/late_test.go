package writing

import (
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
)

// hiddenWriter writes to a file of a store like a process in another PID namespace.
type hiddenWriter struct {
	t   *testing.T
	all *Files
	to  source.Partition
	p   *logstore.Partition
}

func newHiddenWriter(t *testing.T) hiddenWriter {
	t.Helper()
	store := teststore.Open(t, t.TempDir(), teststore.WithoutTimers(logstore.Options{}))
	p := teststore.NewTopic(t, store, "t", nil)
	return hiddenWriter{t, newFiles(false), local.New(store).Partitions(t.Context())[0], p}
}

// write opens, writes and closes, but sends no Release.
func (w hiddenWriter) write(text string) Handle {
	h := open(w.t, w.all, w.to, func() source.Writer { return w.to.NewLineWriter(format.Values) }, 0)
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
		w := newHiddenWriter(t)
		first := w.write("a")
		go w.write("b\n")
		synctest.Wait()
		_ = first.Release(t.Context()) // the values show the result
		synctest.Wait()
		w.write("unfinished")
		time.Sleep(time.Minute)
		w.write("c")
		w.write("d")
		w.all.FinishLate(false)
		if got := teststore.Text(t, w.p, format.Values); got != "a\nb\nc\nd\n" {
			t.Errorf("the values are %q", got)
		}
	})
}

// TestEmptyBlobAtUnmount checks that an empty blob is stored even if an unmount drops its Release.
func TestEmptyBlobAtUnmount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHiddenWriter(t)
		errno := open(t, w.all, w.to, func() source.Writer { return w.to.NewValueWriter(nil) }, syscall.O_TRUNC).Flush(t.Context())
		w.all.FinishLate(false)
		if got := teststore.Text(t, w.p, format.Values); errno != 0 || got != "\n" {
			t.Errorf("close returned %v, and the values are %q", errno, got)
		}
	})
}

// TestEachCloseFails checks that the writer gets the error even if the close of its child has lost the record.
func TestEachCloseFails(t *testing.T) {
	w := newHiddenWriter(t)
	h := open(t, w.all, w.to, func() source.Writer { return w.p.NewBatchWriter() }, 0)
	if _, errno := h.Write(t.Context(), []byte{0, 0}, 0); errno != 0 {
		t.Fatal(errno)
	}
	for i := range 2 {
		if errno := h.Flush(t.Context()); errno != syscall.EINVAL {
			t.Errorf("close %d returned %v", i, errno)
		}
	}
}
