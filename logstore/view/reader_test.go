package view

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"klogfs/internal/test/testbatch"
	"klogfs/logstore/clean"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/partition"
)

// TestReadSizes reads with sizes that grow and shrink, and from random positions on.
func TestReadSizes(t *testing.T) {
	l := newLog(t, map[string]string{"compression.type": "zstd"})
	var all strings.Builder
	for i := range 40 {
		lines := make([]string, 200)
		for j := range lines {
			lines[j] = strings.Repeat("x", (i*j)%90)
		}
		l.append(t, lines...)
		all.WriteString(strings.Join(lines, "\n") + "\n")
	}
	checkReads(t, l.View(format.Values), all.String())
}

// TestReadAheadSize checks that text is read ahead in the size of the longest read. Many programs begin with short
// ones.
func TestReadAheadSize(t *testing.T) {
	r := longLog(t, memdisk.New()).View(format.Values).Open()
	defer r.Close()
	pos := int64(0)
	for _, size := range []int{0, 0, 100, 100, 1 << 20, 48, 1 << 20, 1 << 20} {
		b, err := r.Read(pos, size)
		if err != nil || len(b.B) != size {
			t.Fatalf("%d bytes at %d, %v, want %d", len(b.B), pos, err, size)
		}
		pos += int64(size)
		b.Release()
	}
	r.ahead.rest = nil
	if b, err := r.ahead.take(t.Context()); err != nil || len(b.B) != 1<<20 {
		t.Errorf("the next text has %d bytes, %v", len(b.B), err)
	}
}

// TestCanceledReadKeepsText cancels a read that has some text and waits for more. The next read must return all of it.
func TestCanceledReadKeepsText(t *testing.T) {
	l := newLog(t, nil)
	l.append(t, "one", "two")
	r := l.View(format.Values).Open()
	defer r.Close()
	start, err := r.Read(0, 3)
	if err != nil {
		t.Fatal(err)
	}
	r.next = 0
	hanging := make(chan *Bytes)
	r.ahead.rest, r.ahead.results, r.ahead.cancel = start, hanging, func() {}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := r.ReadContext(canceled, 0, 100); !errors.Is(err, context.Canceled) {
		t.Errorf("a canceled read returned %v", err)
	}
	close(hanging)
	if text := readFrom(t, r, 0, 100); text != "one\ntwo\n" {
		t.Errorf("the next reads returned %q", text)
	}
}

// TestLargeBatches reads batches that are formatted in chunks. Some of their records are large, too.
func TestLargeBatches(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 6))
	lines := []string{"first"}
	for i := range 20_000 {
		lines = append(lines, strings.Repeat(fmt.Sprint(i, " "), random.IntN(20)))
		if i%10_000 == 5000 {
			lines = append(lines, strings.Repeat("large ", 300_000))
		}
	}
	d := memdisk.New()
	writeFile(t, d, segmentPath(0), append(testbatch.Values(t, 0, 1000, lines...), testbatch.Values(t, int64(len(lines)), 1000, "last")...))
	l := newStore(d).open(t, "t", false, nil)
	lines = append(lines, "last")
	checkReads(t, l.View(format.Values), strings.Join(lines, "\n")+"\n")
	checkReads(t, l.Select(format.Values, fromTo(400, 15_000)), strings.Join(lines[400:15_000], "\n")+"\n")
	if text := readAll(t, l.View(format.JSONL), 1<<20); strings.Count(text, "\n") != len(lines) {
		t.Errorf("%d objects, want %d", strings.Count(text, "\n"), len(lines))
	}
}

// checkReads reads a view with random sizes, from random positions on.
func checkReads(t *testing.T, v *View, want string) {
	t.Helper()
	random := rand.New(rand.NewPCG(3, 4))
	r := v.Open()
	defer r.Close()
	for range 20 {
		pos := random.IntN(len(want))
		for range 30 {
			size := 1 << random.IntN(18)
			b, err := r.Read(int64(pos), size)
			if err != nil {
				t.Fatal(err)
			}
			if got := want[pos:min(pos+size, len(want))]; string(b.B) != got {
				t.Fatalf("%d bytes at %d differ", size, pos)
			}
			pos += len(b.B)
			b.Release()
		}
	}
}

// TestTruncatedByBroker checks that a reader at the end of a log gets the records that a broker appends
// after it has truncated the log. They have lower offsets than those that were read before.
func TestTruncatedByBroker(t *testing.T) {
	for _, kept := range []int64{0, 2} { // the number of records that are left
		d := memdisk.New()
		old, oldText := testbatch.Log(t, 0, 5, "old"), testbatch.Lines(0, 5, "old")
		writeFile(t, d, segmentPath(0), old)
		l := newStore(d).open(t, "t", false, nil)
		r := l.View(format.Values).Open()
		defer r.Close()
		pos := int64(0)
		check := func(want string) {
			t.Helper()
			if err := l.Log.Refresh(); err != nil {
				t.Fatal(err)
			}
			b, err := r.Read(pos, 1000)
			if err != nil || string(b.B) != want {
				t.Fatalf("%d records are left: read %q, %v, want %q", kept, b.B, err, want)
			}
			pos += int64(len(b.B))
			b.Release()
		}
		check(oldText)
		log := testbatch.Log(t, 0, kept, "old")
		writeFile(t, d, segmentPath(0), log)
		check("")
		for next := kept; next < 7; next++ {
			more, moreText := testbatch.Log(t, next, next+1, "new"), testbatch.Lines(next, next+1, "new")
			log = append(log, more...)
			writeFile(t, d, segmentPath(0), log)
			check(moreText)
		}
	}
}

// BenchmarkValuesOfSegments reads a log whose segments have one record each. The time for a segment
// should not depend on their number.
func BenchmarkValuesOfSegments(b *testing.B) {
	for _, segments := range []int{100, 2000} {
		b.Run(fmt.Sprintf("segments=%d", segments), func(b *testing.B) {
			l := newLog(b, map[string]string{"segment.bytes": "120"})
			for i := range segments {
				l.append(b, fmt.Sprint("a record in its own segment ", i))
			}
			size := len(readAll(b, l.View(format.Values), 1000))
			b.SetBytes(int64(size))
			for b.Loop() {
				if got := len(readAll(b, l.View(format.Values), 1000)); got != size {
					b.Fatalf("%d bytes, want %d", got, size)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(segments), "ns/segment")
		})
	}
}

// BenchmarkSizeAfterRoll appends a record that rolls the log, and looks at the size of the text, as stat does.
// The time of the look should not depend on the number of segments.
func BenchmarkSizeAfterRoll(b *testing.B) {
	for _, segments := range []int{100, 10_000} {
		for readers := range 2 {
			b.Run(fmt.Sprintf("segments=%d/readers=%d", segments, readers), func(b *testing.B) {
				l := newLog(b, map[string]string{"segment.bytes": "120"})
				v := l.View(format.Values)
				for range readers {
					defer v.Open().Close()
				}
				rollAndLook := func() time.Duration {
					l.append(b, "a record in its own segment")
					start := time.Now()
					if _, err := v.Announce(b.Context()); err != nil {
						b.Fatal(err)
					}
					return time.Since(start)
				}
				for range segments {
					rollAndLook()
				}
				var took time.Duration
				for b.Loop() {
					took += rollAndLook()
				}
				b.ReportMetric(float64(took)/float64(b.N), "ns/look")
			})
		}
	}
}

// TestViewAfterCanceledReader checks that a view has all segments, even if its last reader was closed
// after a canceled call that hadn't measured them yet.
func TestViewAfterCanceledReader(t *testing.T) {
	l := newLog(t, map[string]string{"segment.bytes": "100"})
	l.append(t, "first")
	l.append(t, "second")
	v := l.View(format.TSV)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	r := v.Open()
	if _, err := r.SizeContext(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("a canceled call returned %v", err)
	}
	r.Close()
	want := "\\N\tfirst\n\\N\tsecond\n"
	if n, err := v.SizeContext(t.Context()); n != int64(len(want)) || err != nil {
		t.Errorf("the view has a size of %d, %v, want %d", n, err, len(want))
	}
	if got := readAll(t, v, 100); got != want {
		t.Errorf("the view has %q, want %q", got, want)
	}
}

// TestSegmentRemovedByBroker checks that a reader at the end of a log gets the records that a broker
// appends after it has removed the last segment.
func TestSegmentRemovedByBroker(t *testing.T) {
	d := memdisk.New()
	first, firstText := testbatch.Log(t, 0, 2, "old"), testbatch.Lines(0, 2, "old")
	last, lastText := testbatch.Log(t, 2, 9, "old"), testbatch.Lines(2, 9, "old")
	writeFile(t, d, segmentPath(0), first)
	writeFile(t, d, segmentPath(2), last)
	l := newStore(d).open(t, "t", false, nil)
	r := l.View(format.Values).Open()
	defer r.Close()
	pos, err := readUntil(r, 0, 1000)
	if err != nil || pos != int64(len(firstText+lastText)) {
		t.Fatalf("read %d bytes, %v", pos, err)
	}
	if err := d.Remove(segmentPath(2)); err != nil {
		t.Fatal(err)
	}
	l.refresh(t)
	if next, err := readUntil(r, pos, 1000); err != nil || next != pos {
		t.Errorf("after the removal: read %d bytes, %v", next-pos, err)
	}
	added, want := testbatch.Log(t, 2, 5, "new"), testbatch.Lines(2, 5, "new")
	writeFile(t, d, segmentPath(0), append(first, added...))
	l.refresh(t)
	if b, err := r.Read(pos, 1000); err != nil || string(b.B) != want {
		t.Errorf("got %q, %v, want %q", b.B, err, want)
	}
}

// TestCompactedAfterDeletion checks that an open reader gets all records of a compacted segment whose
// first records were deleted. The segment still has them, but the view doesn't.
func TestCompactedAfterDeletion(t *testing.T) {
	l := newLog(t, map[string]string{"cleanup.policy": "compact,delete", "segment.bytes": "400"})
	want := ""
	for i := range 10 {
		if _, err := l.producer.Append(format.ProducerRecord{Key: fmt.Append(nil, i), Value: fmt.Append(nil, "value ", i)}); err != nil {
			t.Fatal(err)
		}
		if i >= 3 {
			want += fmt.Sprintln("value", i)
		}
	}
	if _, err := l.Log.DeleteRecords(3); err != nil {
		t.Fatal(err)
	}
	v := l.View(format.Values)
	if n, err := v.SizeContext(t.Context()); err != nil || n != int64(len(want)) {
		t.Errorf("the view has a size of %d, %v, want %d", n, err, len(want))
	}
	r := v.Open()
	defer r.Close()
	l.Log.Shared.AllowGaps = func(map[*partition.Log]int64) error { return nil }
	if _, err := clean.New(l.Log.Shared, nil).Compactor(l.Log).Compact(t.Context()); err != nil {
		t.Fatal(err)
	}
	b, err := r.Read(0, 1000)
	if err != nil || string(b.B) != want {
		t.Errorf("got %q, %v, want %q", b.B, err, want)
	}
}

// hookedContext calls a function when it is first asked for its error.
type hookedContext struct {
	context.Context
	hook func()
}

func (c *hookedContext) Err() error {
	if hook := c.hook; hook != nil {
		c.hook = nil
		hook()
	}
	return c.Context.Err()
}

// TestAppendWhileMeasured appends a record while a reader measures the text, and then replaces it. The
// reader must not be beyond the known end of the text, or it would miss a part of the next record.
func TestAppendWhileMeasured(t *testing.T) {
	l := newLog(t, nil)
	l.append(t, "1")
	r := l.View(format.TSV).Open()
	defer r.Close()
	ctx := &hookedContext{t.Context(), func() {
		appended := make(chan error)
		go func() { // the reader holds locks that a writer must not have
			_, err := l.producer.Append(format.ProducerRecord{Value: []byte("a long record that is truncated")})
			appended <- err
		}()
		if err := <-appended; err != nil {
			t.Error(err)
		}
	}}
	if _, err := r.SizeContext(ctx); err != nil || ctx.hook != nil {
		t.Fatal(err, "or the text was already measured")
	}
	b, err := r.Read(0, len("\\N\t1\n\\N\ta long record that is truncated\n"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := l.Log.TruncateTo(1); err != nil {
		t.Fatal(err)
	}
	l.append(t, "another long record")
	if b, err := r.Read(int64(len(b.B)), 1000); err != nil || string(b.B) != "\\N\tanother long record\n" {
		t.Errorf("got %q, %v", b.B, err)
	}
}
