package storetest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/txn"
	"klogfs/logstore/view"
)

// TestTruncateAgainstModel truncates a log repeatedly, with open readers, and compares it with a
// list.
//
// TruncateTo removes the records from an offset on, including the whole batch that contains it. It updates the indexes, the
// snapshots, the epochs and the cleaner's checkpoint. An open view continues with the records after the new end, and returns
// them once. With read_committed, it can return a transaction's records again if their marker was removed and another one
// commits them.
func TestTruncateAgainstModel(t *testing.T) {
	t.Parallel()
	fixture.Check(t, func(rt *rapid.T) {
		dirs, opts := []string{"/log"}, logstore.Options{Disk: memdisk.New(), ByHand: true}
		s, err := logstore.Open(dirs, opts)
		if err != nil {
			rt.Fatal(err)
		}
		defer func() { _ = s.Close() }() // it may be closed already
		p := teststore.NewTopic(t, s, "t", map[string]string{"segment.bytes": "700", "index.interval.bytes": "100"})
		var model []string
		next := int32(0)
		for step := range rapid.IntRange(1, 10).Draw(rt, "steps") {
			r := p.View(format.Values).Open()
			pos := readOn(rt, r, 0, nil)
			switch rapid.IntRange(0, 4).Draw(rt, "what") {
			case 0:
				r.Close()
				if err := s.Close(); err != nil {
					rt.Fatal(err)
				}
				if s, err = logstore.Open(dirs, opts); err != nil {
					rt.Fatal(err)
				}
				p = teststore.Partition(t, s, "t-0")
				r = p.View(format.Values).Open()
				pos = readOn(rt, r, 0, nil)
			case 1, 2:
				to := rapid.Int64Range(0, int64(len(model))+3).Draw(rt, "to")
				end, err := p.Views.Log.TruncateTo(to)
				if err != nil || end > to || end != p.EndOffset() || end < min(to, int64(len(model)))-2 {
					rt.Fatalf("truncated to %d of %d: %d, %v", to, len(model), end, err)
				}
				model = model[:end]
				next = int32(end) // all records are from one producer
			}
			lines := []string{fmt.Sprint("a", step), strings.Repeat("b", rapid.IntRange(0, 300).Draw(rt, "length")), "c"}
			raw := testbatch.New(t, batch.BuilderOptions{Producer: &batch.Producer{ID: 1, BaseSequence: next}}, testbatch.Keyed(now(), lines...))
			if info, err := p.AppendBatch(raw); err != nil || info.FirstOffset != int64(len(model)) {
				rt.Fatalf("append at %d: %+v, %v", len(model), info, err)
			}
			next += 3
			model = append(model, lines...)
			readOn(rt, r, pos, lines)
			r.Close()
			checkModel(rt, t, p, model)
		}
	})
}

// readOn reads a view to its end. If want isn't nil, it must get these lines.
func readOn(rt *rapid.T, r *view.Reader, pos int64, want []string) int64 {
	var got strings.Builder
	for {
		b, err := r.Read(pos, 1<<20)
		if err != nil {
			rt.Fatalf("read on at %d: %v", pos, err)
		}
		if len(b.B) == 0 {
			break
		}
		got.Write(b.B)
		pos += int64(len(b.B))
		b.Release()
	}
	if want != nil && got.String() != strings.Join(want, "\n")+"\n" {
		rt.Fatalf("an open reader continues with %q, want %q", got.String(), want)
	}
	return pos
}

// TestCrashInTruncation stops a truncation at each of its calls. Afterwards, the log has all
// records or a prefix of them. If the call has returned, the log is truncated.
func TestCrashInTruncation(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	const records, to = 40, 13
	for at := 1; ; at++ {
		for _, power := range []bool{false, true} {
			w := newWorld(rand.New(rand.NewPCG(uint64(at), 2)), t.Fatalf)
			if err := w.open(); err != nil {
				t.Fatal(err)
			}
			if err := w.s.CreateTopic("t", 1, map[string]string{"segment.bytes": "400", "index.interval.bytes": "100"}); err != nil {
				t.Fatal(err)
			}
			p := w.partition("t")
			var lines []string
			for i := range records {
				lines = append(lines, fmt.Sprintf("line %d", i))
				teststore.Produce(t, p, lines[i])
			}
			if err := errors.Join(p.Sync(), p.Views.Log.Shared.WriteCheckpoints(p.Views.Log.Dir)); err != nil {
				t.Fatal(err)
			}
			stopAt(w.d, w.d.Ops()+at, at%2 == 0)
			end, err := p.Views.Log.TruncateTo(to)
			if err == nil && end != to || err != nil && !errors.Is(err, memdisk.ErrStopped) && !errors.Is(err, memdisk.ErrShort) {
				t.Fatalf("call %d: truncated to %d, %v", at, end, err)
			}
			w.end(power)
			if err := w.open(); err != nil {
				t.Fatal(err)
			}
			p = w.partition("t")
			got := w.lines(p)
			if len(got) < to || err == nil && len(got) != to || !slices.Equal(got, lines[:len(got)]) || p.EndOffset() != int64(len(got)) {
				t.Fatalf("call %d, power lost %v, returned %v: %d records, end offset %d: %s", at, power, err == nil, len(got), p.EndOffset(), cmp.Diff(lines, got))
			}
			if st := p.Status(); st.Offline != "" || st.Lost != nil || st.CorruptBatches != 0 {
				t.Fatalf("call %d: %+v", at, st)
			}
			teststore.Produce(t, p, "and on")
			w.check()
			teststore.Close(t, w.s)
			if err == nil && power {
				t.Logf("%d calls", at)
				return
			}
		}
	}
}

// TestTruncateCleaned truncates a segment with gaps in its offsets, twice, and kills the
// process after each truncation and after the start that follows. No record below the
// new end is lost.
func TestTruncateCleaned(t *testing.T) {
	t.Parallel()
	opts := logstore.Options{Disk: memdisk.New(), Config: config.Server{"log.cleaner.enable": "false"}}
	s := mustOpen(t, flippedDir, opts)
	p := teststore.NewTopic(t, s, "t", teststore.Compacted("segment.bytes", "2000"))
	for i := range 80 {
		key := "often"
		if i%5 == 0 {
			key = fmt.Sprint(i)
		}
		teststore.Put(t, p, key, fmt.Sprint(i))
	}
	compact(t, p)
	for _, to := range []int64{70, 65} {
		if _, err := p.Views.Log.TruncateTo(to); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			d := opts.Disk.(*memdisk.Disk).Kill()
			_ = s.Close() // its disk isn't used any more
			opts.Disk = d
			s = mustOpen(t, flippedDir, opts)
			p = teststore.Partition(t, s, "t-0")
			for i := int64(0); i < to; i += 5 {
				if got, err := valueAt(p, i); got != fmt.Sprint(i) {
					t.Fatalf("truncated to %d and killed: offset %d is %q, %v; the log ends at %d", to, i, got, err, p.EndOffset())
				}
			}
		}
	}
	teststore.Close(t, s)
}

// TestReadThroughTruncations checks that a reader finds no damage in a log that is truncated
// meanwhile.
func TestReadThroughTruncations(t *testing.T) {
	s := openStore(t, "/log", logstore.Options{Disk: memdisk.New(), Isolation: txn.ReadCommitted})
	p := teststore.NewTopic(t, s, "t", nil)
	done, read := make(chan struct{}), make(chan error, 1)
	go func() {
		for {
			select {
			case <-done:
				read <- nil
				return
			default:
			}
			r := p.View(format.Values).Open()
			b, err := r.Read(0, 1<<20)
			r.Close()
			if err != nil {
				read <- err
				return
			}
			b.Release()
		}
	}()
	for range 500 {
		teststore.Produce(t, p, "a")
		teststore.Produce(t, p, "b")
		if _, err := p.Views.Log.TruncateTo(0); err != nil {
			t.Fatal(err)
		}
	}
	close(done)
	if err := <-read; err != nil {
		t.Error(err)
	}
}
