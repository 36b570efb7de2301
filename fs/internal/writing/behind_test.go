package writing

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"klogfs/batch"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
	"klogfs/logstore/segment"
)

// gatedLog is a partition whose appends each wait for a result.
type gatedLog struct {
	produce.Target
	config  config.Topic
	results chan error
	records []string
}

func (l *gatedLog) Name() string                           { return "t-0" }
func (l *gatedLog) Config() config.Topic                   { return l.config }
func (l *gatedLog) Choose(int) ([]produce.Log, int, error) { return []produce.Log{l}, 0, nil }
func (l *gatedLog) Refuse(partition.RefusedLine)           {}
func (l *gatedLog) Encoding() produce.Encoding             { return produce.Encoding{Config: &l.config} }
func (l *gatedLog) CheckRoom(int64) error                  { return nil }

func (l *gatedLog) StoreBatches(_ context.Context, data []byte, batches []segment.Batch, _ int64) (int, error) {
	if err := <-l.results; err != nil {
		return 0, err
	}
	var decoder batch.Decoder
	var records batch.Records
	var r batch.Record
	for _, b := range batches {
		if err := decoder.Decode(data[:b.Size], &records); err != nil {
			return 0, err
		}
		for records.Next(&r) {
			l.records = append(l.records, string(r.Value))
		}
		data = data[b.Size:]
	}
	return len(batches), nil
}

func newGatedLog() *gatedLog {
	return &gatedLog{config: config.NewTopic(nil, nil, batch.CodecNone), results: make(chan error)}
}

func openBehind(t *testing.T, flags uint32) (*lines, *gatedLog) {
	l := newGatedLog()
	return openBehindOn(t, &fakeTarget{}, l, flags), l
}

func openBehindOn(t *testing.T, to source.Target, log produce.Target, flags uint32) *lines {
	newWriter := func() source.Writer { return produce.NewLineWriter(log, format.Values) }
	return open(t, newFiles(true), to, newWriter, syscall.O_APPEND|flags).(*lines)
}

// waitsFor checks that a call returns only after the result of a write, and returns its errno.
func waitsFor(t *testing.T, w *gatedLog, result error, call func() syscall.Errno) syscall.Errno {
	t.Helper()
	errno := make(chan syscall.Errno, 1)
	go func() { errno <- call() }()
	if synctest.Wait(); len(errno) > 0 {
		t.Fatalf("the call has returned %v before the lines were stored", <-errno)
	}
	w.results <- result
	return <-errno
}

func writeText(h *lines, text string) syscall.Errno {
	_, errno := h.Write(context.Background(), []byte(text), 0)
	return errno
}

func TestWriteBehindWaits(t *testing.T) {
	for name, call := range map[string]func(*lines) syscall.Errno{
		"close":   func(h *lines) syscall.Errno { return h.Flush(context.Background()) },
		"release": func(h *lines) syscall.Errno { return h.Release(context.Background()) },
		"fsync":   func(h *lines) syscall.Errno { return h.Fsync(context.Background(), 0) },
		"the end of the mount": func(h *lines) syscall.Errno {
			h.all.FinishBehind()
			if errno := writeText(h, "late\n"); errno == 0 {
				t.Error("a write after the end of the mount succeeds")
			}
			return h.fakeMount().Errno(h.behind.err)
		},
		"fsync of another file": func(h *lines) syscall.Errno {
			return h.all.AwaitBehind(context.Background(), func(*Node) bool { return true })
		},
	} {
		// A program would repeat a call after EAGAIN, but the file has stopped.
		for result, want := range map[error]syscall.Errno{nil: 0, source.ErrDenied: syscall.EACCES, source.ErrTooFewReplicas: syscall.EIO} {
			fixture.Synctest(t, func(t *testing.T) {
				h, w := openBehind(t, 0)
				if a, b := writeText(h, "a\n"), writeText(h, "b\n"); a != 0 || b != 0 {
					t.Fatalf("the writes: %v, %v", a, b)
				}
				if got := waitsFor(t, w, result, func() syscall.Errno { return call(h) }); got != want {
					t.Errorf("%s after %v: got %v, want %v", name, result, got, want)
				}
				if result == nil && !slices.Equal(w.records, []string{"a", "b"}) || result != nil && writeText(h, "c\n") != want {
					t.Errorf("%s after %v: the log has %q, or the file goes on", name, result, w.records)
				}
				if used := h.fakeMount().used; used != 0 {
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
		waitsFor(t, w, nil, func() syscall.Errno { return writeText(h, "O_DSYNC\n") })

		h, w = openBehind(t, 0)
		h.fakeMount().isFull = true
		waitsFor(t, w, nil, func() syscall.Errno { return writeText(h, "no memory\n") })

		h, w = openBehind(t, 0)
		full := strings.Repeat("x", leastBehind-1) + "\n"
		writeText(h, full) // in flight
		writeText(h, full)
		if got := waitsFor(t, w, errors.New("lost"), func() syscall.Errno { return writeText(h, "too much\n") }); got != syscall.EIO {
			t.Errorf("the write that waits for room: %v", got)
		}
	})
}

// TestWriteBehindOfKilledWriter checks that lines are stored even if the writer doesn't wait for them. Its close
// must fail with another errno than EINTR, which dd ignores.
func TestWriteBehindOfKilledWriter(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		h, w := openBehind(t, 0)
		writeText(h, "a\n")
		killed, kill := context.WithCancel(t.Context())
		kill()
		if got := h.Flush(killed); got != syscall.ECANCELED {
			t.Errorf("close: %v", got)
		}
		if got := waitsFor(t, w, nil, func() syscall.Errno { return h.Release(killed) }); got != 0 || len(w.records) != 1 {
			t.Errorf("release: %v, and the log has %q", got, w.records)
		}
	})
}

// TestWriteBehindOfBadLine checks that a bad line fails its own write, and that a later error still counts the lines of
// the input.
func TestWriteBehindOfBadLine(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		h, w := openBehind(t, 0)
		w.config.MaxMessageBytes = 1000
		if good, bad := writeText(h, "a\n"), writeText(h, strings.Repeat("x", 950)+"\n"); good != 0 || bad != syscall.EMSGSIZE {
			t.Fatalf("the writes: %v, %v", good, bad)
		}
		if errno := waitsFor(t, w, nil, func() syscall.Errno { return writeText(h, "b\n") }); errno != 0 {
			t.Fatalf("the line after the bad one: %v", errno)
		}
		w.results <- nil
		writeText(h, "c\n")
		errno := waitsFor(t, w, source.ErrDenied, func() syscall.Errno { return h.Flush(t.Context()) })
		if errno != syscall.EACCES || !slices.Equal(w.records, []string{"a", "b"}) || !strings.HasSuffix(h.behind.err.Error(), "stored up to line 3") {
			t.Errorf("the log has %q, and the error is %v", w.records, h.behind.err)
		}
	})
}

// TestWriteBehindGoesOn checks that an error fails only two writes, but each later close.
func TestWriteBehindGoesOn(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		h, w := openBehind(t, 0)
		writeText(h, "a\n")
		w.results <- source.ErrDenied
		synctest.Wait()
		got := []syscall.Errno{writeText(h, "b\n"), writeText(h, "b\nc\n"), writeText(h, "b\nc\nd\n")}
		got = append(got, waitsFor(t, w, nil, func() syscall.Errno { return h.Flush(t.Context()) }))
		want := []syscall.Errno{syscall.EACCES, syscall.EACCES, 0, syscall.EACCES}
		if !slices.Equal(got, want) || !slices.Equal(w.records, []string{"b", "c", "d"}) {
			t.Errorf("got %v, and the log has %q", got, w.records)
		}
		if first := h.fakeMount().reported[0]; !strings.Contains(first, "line 1 was not stored") {
			t.Errorf("errors has %q", first)
		}
	})
}

// sendingLog is a partition of a cluster that takes batches without waiting.
type sendingLog struct {
	*gatedLog
	sent atomic.Int32
}

type sending = interface {
	Wait(ctx context.Context) (int, error)
}

type waitFunc func(ctx context.Context) (int, error)

func (f waitFunc) Wait(ctx context.Context) (int, error) { return f(ctx) }

func (l *sendingLog) Choose(int) ([]produce.Log, int, error) { return []produce.Log{l}, 0, nil }

func (l *sendingLog) SendBatches(data []byte, batches []segment.Batch, now int64, _ sending) sending {
	l.sent.Add(1)
	return waitFunc(func(ctx context.Context) (int, error) { return l.StoreBatches(ctx, data, batches, now) })
}

// TestWriteBehindInFlight checks that lines are sent while earlier ones are in flight. After a failure, the error waits for
// the result of the later lines, and tells whether they may be stored.
func TestWriteBehindInFlight(t *testing.T) {
	for later, want := range map[error]string{source.ErrDenied: "no line was stored", produce.ErrUnconfirmed: "perhaps some of the later lines"} {
		fixture.Synctest(t, func(t *testing.T) {
			gated := newGatedLog()
			l := &sendingLog{gatedLog: gated}
			h := openBehindOn(t, &fakeTarget{}, l, 0)
			for _, line := range slices.Repeat([]string{"a\n"}, chunksAhead+2) {
				writeText(h, line)
				<-time.After(2 * behindLinger)
			}
			for range chunksAhead {
				l.results <- source.ErrDenied
			}
			errno := waitsFor(t, gated, later, func() syscall.Errno { return h.Flush(t.Context()) })
			if errno != syscall.EACCES || int(l.sent.Load()) != chunksAhead+1 || !strings.Contains(h.behind.err.Error(), want) {
				t.Errorf("%v after %d chunks, and the error is %v", errno, l.sent.Load(), h.behind.err)
			}
		})
	}
}

// topicOfSize is a topic that only has some partitions.
type topicOfSize struct {
	source.Target
	size int
}

var _ source.TopicLog = topicOfSize{}

func (topicOfSize) Choose(int) ([]produce.Log, int, error) { return nil, 0, nil }
func (t topicOfSize) Refused() *partition.RefusedLine      { return nil }
func (t topicOfSize) Partitions() []source.Partition {
	return slices.Repeat([]source.Partition{anyPartition{}}, t.size)
}

type anyPartition struct{ source.Partition }

func (anyPartition) ID() uint32 { return 1 }

// TestWriteBehindWindow counts the chunks that are sent while the cluster answers none.
func TestWriteBehindWindow(t *testing.T) {
	for name, c := range map[string]struct {
		to    source.Target
		bytes int
	}{
		"a partition":       {&fakeTarget{}, mostBehind},
		"a topic with one":  {topicOfSize{&fakeTarget{}, 1}, mostBehind},
		"a topic with many": {topicOfSize{&fakeTarget{}, 64}, 2 * mostBehind},
	} {
		fixture.Synctest(t, func(t *testing.T) {
			l := &sendingLog{gatedLog: newGatedLog()}
			h := openBehindOn(t, c.to, l, 0)
			for range 10 {
				writeText(h, "a\n")
				<-time.After(2 * behindLinger)
			}
			if got := l.sent.Load(); got != 4 || h.behind.most != c.bytes {
				t.Errorf("%s has %d chunks of up to %d bytes in flight, want 4 of %d", name, got, h.behind.most, c.bytes)
			}
			close(l.results)
			if errno := h.Flush(t.Context()); errno != 0 {
				t.Errorf("close of %s: %v", name, errno)
			}
		})
	}
}
