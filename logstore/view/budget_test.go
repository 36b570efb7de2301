package view

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
)

// compressedLog returns a log as a producer with zstd writes it, and the same log in a read-only
// store with this much memory for decoding.
func compressedLog(t *testing.T, budget int64, values ...string) (writer, reader *testLog) {
	t.Helper()
	d := memdisk.New()
	writer = newStore(d).open(t, "t", true, map[string]string{"compression.type": "zstd", "max.message.bytes": "16777216"})
	for _, v := range values {
		writer.append(t, v)
	}
	s := newStore(d)
	s.env.Segments.Budget = batch.NewBudget(budget)
	return writer, s.open(t, "t", false, nil)
}

// drain reads from a position to the end of the text, and returns the number of bytes.
func drain(t testing.TB, r *Reader, pos int64) int64 {
	t.Helper()
	end, err := readUntil(r, pos, 1<<20)
	if err != nil {
		t.Errorf("read at %d: %v", end, err)
	}
	return end - pos
}

// zeros returns a value that is small in a compressed batch.
func zeros(size int) string { return string(make([]byte, size)) }

// TestReaderMeasuresLargeBatch checks that a reader at the end of the text can measure a new batch
// that needs most of the memory.
func TestReaderMeasuresLargeBatch(t *testing.T) {
	writer, l := compressedLog(t, 8<<20, hexValue(rand.New(rand.NewPCG(1, 1)), 900_000))
	r := l.View(format.Values).Open()
	pos := drain(t, r, 0)
	writer.append(t, zeros(6<<20))
	if err := l.Log.Refresh(); err != nil {
		t.Fatal(err)
	}
	finishes(t, "a reader before a batch of 6 MB", func() {
		if n := drain(t, r, pos); n != 6<<20+1 {
			t.Errorf("%d bytes were read", n)
		}
		r.Close()
	})
}

// TestIdleReadersFreeMemory checks that readers don't keep memory that others need, if they poll the
// end of the text or stopped within a batch.
func TestIdleReadersFreeMemory(t *testing.T) {
	random := rand.New(rand.NewPCG(2, 2))
	_, l := compressedLog(t, 16<<20, hexValue(random, 4_000_000), hexValue(random, 900_000))
	const size, idle = 4_900_002, 8
	v := l.View(format.Values)
	var polls sync.WaitGroup
	stop := make(chan struct{})
	finishes(t, "a reader beside idle ones", func() {
		for range idle {
			end, middle := v.Open(), v.Open()
			defer middle.Close()
			if n := drain(t, end, 0); n != size {
				t.Errorf("%d bytes were read", n)
			}
			polls.Go(func() {
				defer end.Close()
				for {
					select {
					case <-stop:
						return
					case <-time.After(100 * time.Millisecond):
						drain(t, end, size)
					}
				}
			})
			b, err := middle.Read(2_000_000, 64<<10)
			if err != nil {
				t.Error(err)
				return
			}
			b.Release()
		}
	})
	close(stop)
	polls.Wait()
}

// TestReadersTakeTurns has readers of a batch that takes more than half of the memory. They take it
// from each other.
func TestReadersTakeTurns(t *testing.T) {
	want := hexValue(rand.New(rand.NewPCG(3, 3)), 5_000_000)
	writer, l := compressedLog(t, 8<<20, want)
	v := l.View(format.JSONL)
	whole := readAll(t, writer.View(format.JSONL), 1000)
	if !strings.Contains(whole, want) {
		t.Fatal("the record has another value")
	}
	finishes(t, "one of three readers", func() {
		readers := []*Reader{v.Open(), v.Open(), v.Open()}
		const size = 1_000_000
		for pos := 0; pos < len(whole); pos += size {
			for _, r := range readers {
				b, err := r.Read(int64(pos), size)
				if err != nil {
					t.Error(err)
					return
				}
				if string(b.B) != whole[pos:min(pos+size, len(whole))] {
					t.Errorf("bytes at %d differ", pos)
				}
				b.Release()
			}
		}
		for _, r := range readers {
			r.Close()
		}
	})
	checkMemoryFreed(t, l)
}

// checkMemoryFreed waits until no memory for decoding is in use.
func checkMemoryFreed(t *testing.T, l *testLog) {
	t.Helper()
	fixture.Eventually(t, func() bool { return l.Log.Shared.Segments.Budget.Used() == 0 })
}

// TestCancelWaiting cancels calls that wait for memory, or for another call that does.
func TestCancelWaiting(t *testing.T) {
	_, l := compressedLog(t, 8<<20, zeros(5<<20))
	other := batch.Decoder{Budget: l.Log.Shared.Segments.Budget}
	if err := other.Hold(8 << 20); err != nil {
		t.Fatal(err)
	}
	v := l.View(format.Values)
	r := v.Open()
	ctx, cancel := context.WithCancel(t.Context())
	finishes(t, "a canceled call", func() {
		failed := make(chan error)
		for range 3 {
			go func() {
				_, err := v.SizeContext(ctx)
				failed <- err
			}()
			go func() {
				_, err := r.ReadContext(ctx, 0, 100)
				failed <- err
			}()
		}
		select {
		case err := <-failed:
			t.Errorf("without memory: %v", err)
			return
		case <-time.After(50 * time.Millisecond):
		}
		cancel()
		for range 6 {
			if err := <-failed; !errors.Is(err, context.Canceled) {
				t.Errorf("a canceled call returned %v", err)
			}
		}
	})
	other.Trim(0)
	finishes(t, "a read after a canceled one", func() {
		if n := drain(t, r, 0); n != 5<<20+1 {
			t.Errorf("%d bytes were read", n)
		}
		r.Close()
	})
}

// TestBatchOverBudget checks that a batch that needs more than all memory is an error. Readers must
// not wait for it.
func TestBatchOverBudget(t *testing.T) {
	_, l := compressedLog(t, 4<<20, zeros(5<<20), "next")
	finishes(t, "a batch over the budget", func() {
		r := l.View(format.Values).Open()
		defer r.Close()
		if _, err := r.Read(0, 100); !errors.Is(err, batch.ErrTooLarge) {
			t.Errorf("a batch of 5 MB: %v", err)
		}
	})
}
