package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"klogfs/batch"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/produce"
)

func write(ctx context.Context, p *Partition, lines string) error {
	p.Prepare(ctx)
	_, err := produce.NewLineWriter(p, format.Values).WriteContext(ctx, []byte(lines))
	return err
}

func failWith(err error) func([]byte) error { return func([]byte) error { return err } }

// failOneIn returns a fault that takes a millisecond, and gives one of n calls one of some errors.
func failOneIn(t *testing.T, n int, errs ...error) func([]byte) error {
	return func([]byte) error {
		timelimit.Sleep(t.Context(), time.Millisecond)
		if i := fixture.SharedRand.IntN(n * len(errs)); i < len(errs) {
			return errs[i]
		}
		return nil
	}
}

// TestExactlyOnce lets eight writers append while requests and answers get lost, and writers give up. Each line that
// was acknowledged must be there once and in order, and no line whose error says that it wasn't stored.
func TestExactlyOnce(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newFakeCluster()
		c.before, c.after = failOneIn(t, 5, kerr.NetworkException, kerr.NotEnoughReplicas), failOneIn(t, 5, kerr.NetworkException, kerr.NotLeaderForPartition)
		p := c.open(t, source.Options{})
		const writers, lines = 8, 300
		var results [writers][lines]error
		var wg sync.WaitGroup
		for w := range writers {
			wg.Go(func() {
				for i := range lines {
					ctx, cancel := context.WithTimeout(t.Context(), time.Duration(1+fixture.SharedRand.IntN(40))*time.Millisecond)
					results[w][i] = write(ctx, p, fmt.Sprintf("%d %d\n", w, i))
					cancel()
				}
			})
		}
		wg.Wait()
		var stored [writers][]int
		for _, value := range c.values() {
			var w, i int
			fmt.Sscan(value, &w, &i)
			stored[w] = append(stored[w], i)
		}
		kinds := map[string]int{}
		for w, got := range stored {
			if !slices.IsSorted(got) || len(slices.Compact(slices.Clone(got))) != len(got) {
				t.Fatalf("writer %d has the lines %v", w, got)
			}
			for i, err := range results[w] {
				switch has := slices.Contains(got, i); {
				case errors.Is(err, produce.ErrUnconfirmed):
					kinds["unconfirmed"]++
				case has != (err == nil):
					t.Fatalf("line %d of writer %d: stored is %t after the error %v", i, w, has, err)
				default:
					kinds[fmt.Sprint("stored ", has)]++
				}
			}
		}
		if len(kinds) != 3 || len(c.log) >= len(c.values()) {
			t.Errorf("results are %v in %d batches, want all three kinds and shared batches", kinds, len(c.log))
		}
	})
}

// TestWriteAgain checks what follows a write of "a" that was stored, but not acknowledged.
func TestWriteAgain(t *testing.T) {
	tooFew := fmt.Errorf("%w: %w", cluster.ErrTooFewReplicas, kerr.NotEnoughReplicasAfterAppend)
	for name, test := range map[string]struct {
		answer error
		pause  time.Duration
		next   string
		want   []string
	}{
		"again after EAGAIN":    {tooFew, 0, "a", []string{"a"}},
		"another line":          {tooFew, 0, "b", []string{"a", "b"}},
		"the same line later":   {tooFew, time.Minute, "a", []string{"a", "a"}},
		"again after a timeout": {kerr.NetworkException, 0, "a", []string{"a", "a"}},
	} {
		fixture.Synctest(t, func(t *testing.T) {
			c := newFakeCluster()
			c.after = failWith(test.answer)
			p := c.open(t, source.Options{})
			if err := write(t.Context(), p, "a\n"); !errors.Is(err, produce.ErrUnconfirmed) {
				t.Errorf("%s: the first write: %v", name, err)
			}
			c.change(func() { c.after = nil })
			timelimit.Sleep(t.Context(), test.pause)
			if err := write(t.Context(), p, test.next+"\n"); err != nil || !slices.Equal(c.values(), test.want) {
				t.Errorf("%s: %q, %v, want %q", name, c.values(), err, test.want)
			}
		})
	}
}

// TestRepeatedAfterTimeout lets a program repeat a write that was stored, but not confirmed. That must not store it twice.
// After the write of another program, the leader can't tell the batch from a new one, so the repetition must fail.
func TestRepeatedAfterTimeout(t *testing.T) {
	for between, want := range map[string][]string{"": {"first", "doubt", "more", "last"}, "other\n": {"first", "doubt", "other", "last"}} {
		fixture.Synctest(t, func(t *testing.T) {
			c := newFakeCluster()
			p := c.open(t, source.Options{Timeout: 10 * time.Second})
			w := produce.NewLineWriter(p, format.Values)
			_, first := w.Write([]byte("first\n"))
			c.change(func() { c.after = failWith(kerr.NetworkException) })
			for range 2 {
				if _, err := w.Write([]byte("doubt\n")); !errors.Is(err, produce.ErrUnconfirmed) {
					t.Fatalf("without an answer: %v", err)
				}
			}
			c.change(func() { c.after = nil })
			other := write(t.Context(), p, between)
			if _, err := w.Write([]byte("doubt\nmore\n")); errors.Is(err, produce.ErrUnconfirmed) != (between != "") {
				t.Errorf("the repetition after %q: %v", between, err)
			}
			_, last := w.Write([]byte("last\n"))
			if err := errors.Join(first, other, last); err != nil || !slices.Equal(c.values(), want) {
				t.Errorf("the log has %q, %v, want %q", c.values(), err, want)
			}
		})
	}
}

// TestLoggerAfterTimeout checks that a logger gets rid of a line that can't be sent again, after an error has said so.
func TestLoggerAfterTimeout(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newFakeCluster()
		p := c.open(t, source.Options{Timeout: 10 * time.Second})
		w := produce.NewLineWriter(p, format.Values)
		c.change(func() { c.after = failWith(kerr.NetworkException) })
		_, timeout := w.Write([]byte("doubt\n"))
		c.change(func() { c.after = nil })
		other := write(t.Context(), p, "other\n")
		_, refused := w.Write([]byte("doubt\na\n"))
		_, last := w.Write([]byte("doubt\na\nb\n"))
		if timeout == nil || other != nil || refused == nil || last != nil || !slices.Equal(c.values(), []string{"doubt", "other", "a", "b"}) {
			t.Errorf("%v, %v, %v, %v, and the log has %q", timeout, other, refused, last, c.values())
		}
	})
}

// TestWriteGoesOn checks that parts of two lines never become one record, if a program goes on after an error.
func TestWriteGoesOn(t *testing.T) {
	for name, test := range map[string]struct {
		before, failed string
		after, want    []string
	}{
		"both ends cut": {"one\nAAA", "aaa\ntwo\nBBB", []string{"bbb\nCCC", "ccc\nthree\n"}, []string{"one", "CCCccc", "three"}},
		"start cut":     {"one\nAAA", "aaa\n", []string{"two\n", "three\n"}, []string{"one", "two", "three"}},
		"end cut":       {"one\n", "two\nBBB", []string{"bbb\n", "three\n"}, []string{"one", "three"}},
		"whole lines":   {"one\n", "two\n", []string{"three\n"}, []string{"one", "three"}},
		"repeated":      {"one\nAAA", "aaa\nBBB", []string{"aaa\nBBB", "bbb\n"}, []string{"one", "AAAaaa", "BBBbbb"}},
	} {
		c := newFakeCluster()
		w := produce.NewLineWriter(c.open(t, source.Options{}), format.Values)
		_, first := w.Write([]byte(test.before))
		c.change(func() { c.before = failWith(cluster.ErrDenied) })
		_, failed := w.Write([]byte(test.failed))
		c.change(func() { c.before = nil })
		var last error
		for _, text := range test.after {
			_, last = w.Write([]byte(text))
		}
		if err := errors.Join(first, last, w.Flush()); err != nil || failed == nil || !slices.Equal(c.values(), test.want) {
			t.Errorf("%s: the log has %q, want %q; the errors are %v and %v", name, c.values(), test.want, failed, err)
		}
	}
}

func TestWriteErrors(t *testing.T) {
	for answer, want := range map[error]error{
		fmt.Errorf("%w: %w", cluster.ErrTooFewReplicas, kerr.NotEnoughReplicas): source.ErrTooFewReplicas,
		cluster.ErrDenied: source.ErrDenied, cluster.ErrTooLarge: produce.ErrTooLarge, cluster.ErrInvalidRecord: config.ErrInvalidRecord,
	} {
		fixture.Synctest(t, func(t *testing.T) {
			c := newFakeCluster()
			c.before = failWith(answer)
			if err := write(t.Context(), c.open(t, source.Options{}), "a\n"); !errors.Is(err, want) || errors.Is(err, produce.ErrUnconfirmed) {
				t.Errorf("the answer %q gives %v, want %v", answer, err, want)
			}
		})
	}
}

// TestRefusedInSharedBatch checks that only the writer of a refused line gets the error.
func TestRefusedInSharedBatch(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c, shared := newFakeCluster(), false
		c.before = func(b []byte) error {
			timelimit.Sleep(t.Context(), time.Second)
			if strings.Contains(string(b), "bad") {
				shared = shared || header(b).Count > 1
				return cluster.ErrInvalidRecord
			}
			return nil
		}
		p := c.open(t, source.Options{})
		var wg sync.WaitGroup
		for _, line := range []string{"a", "b", "bad", "c"} {
			wg.Go(func() {
				if err := write(t.Context(), p, line+"\n"); errors.Is(err, config.ErrInvalidRecord) != (line == "bad") {
					t.Errorf("write %s: %v", line, err)
				}
			})
			synctest.Wait()
		}
		wg.Wait()
		if got := c.values(); !shared || !slices.Equal(got, []string{"a", "b", "c"}) {
			t.Errorf("the log has %q, shared is %t", got, shared)
		}
	})
}

// TestUnknownLimit writes to a topic whose max.message.bytes the user may not read.
func TestUnknownLimit(t *testing.T) {
	for _, codec := range []batch.Codec{batch.CodecNone, batch.CodecZstd} {
		c, refused := newFakeCluster(), 0
		c.config, c.before = nil, func(b []byte) error {
			if len(b) > 10_000 {
				refused++
				return cluster.ErrTooLarge
			}
			return nil
		}
		p := c.open(t, source.Options{Options: logstore.Options{Compression: codec}})
		var lines []string
		for range 20_000 {
			lines = append(lines, fmt.Sprint(fixture.SharedRand.Uint64()))
		}
		first := write(t.Context(), p, strings.Join(lines, "\n")+"\n")
		learned := refused
		err := errors.Join(first, write(t.Context(), p, strings.Join(lines, "\n")+"\n"))
		if err != nil || !slices.Equal(c.values(), slices.Concat(lines, lines)) || learned == 0 || refused > learned {
			t.Errorf("%s: %v, %d records, %d and %d batches refused", codec, err, len(c.values()), learned, refused-learned)
		}
	}
}

// TestLostSequence writes after the leader has lost the producer's last batch.
func TestLostSequence(t *testing.T) {
	c := newFakeCluster()
	p := c.open(t, source.Options{})
	err := errors.Join(write(t.Context(), p, "a\n"), write(t.Context(), p, "lost\n"))
	c.elect(1)
	c.change(func() { c.producers[0] = c.producers[0][:1] })
	if err = errors.Join(err, write(t.Context(), p, "b\n")); err != nil || !slices.Equal(c.values(), []string{"a", "b"}) {
		t.Errorf("the log has %q, %v", c.values(), err)
	}
}

// TestWithoutIdempotence checks that a batch is never sent again if the cluster may have it.
func TestWithoutIdempotence(t *testing.T) {
	for _, refusal := range []error{cluster.ErrUnsupported, cluster.ErrDenied} {
		c := newFakeCluster()
		c.noProducer = refusal
		p := c.open(t, source.Options{})
		c.change(func() { c.epoch, c.after = c.epoch+1, failWith(kerr.NetworkException) }) // the known leader is outdated
		if err := write(t.Context(), p, "lost answer\n"); !errors.Is(err, produce.ErrUnconfirmed) {
			t.Errorf("%v: got %v", refusal, err)
		}
		c.change(func() { c.after = nil })
		if err := write(t.Context(), p, "next\n"); err != nil || !slices.Equal(c.values(), []string{"lost answer", "next"}) {
			t.Errorf("%v: got %v and the records %q", refusal, err, c.values())
		}
	}
}
