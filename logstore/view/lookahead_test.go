package view

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/logstore/clean"
	"klogfs/logstore/disk"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/partition"
)

// setCores sets the number of cores for a test. With one, nothing is decoded ahead.
func setCores(t *testing.T, n int) {
	t.Helper()
	before := runtime.GOMAXPROCS(n)
	t.Cleanup(func() { runtime.GOMAXPROCS(before) })
}

// longLog returns a compressed log of 8 MB with batches of many sizes. A few are larger than what is decoded
// ahead.
func longLog(t *testing.T, d disk.FS) *testLog {
	t.Helper()
	l := newStore(d).open(t, "t", true, map[string]string{
		"compression.type": "zstd", "cleanup.policy": "compact", "segment.bytes": "3000000", "max.message.bytes": "4000000",
	})
	random := rand.New(rand.NewPCG(7, 7))
	for size := 0; size < 8<<20; {
		records := make([]format.ProducerRecord, 1+random.IntN(1<<random.IntN(8)))
		for i := range records {
			value := hexValue(random, 400)
			if random.IntN(10_000) == 0 {
				value += zeros(2 << 20)
			}
			records[i] = format.ProducerRecord{Timestamp: -1, Key: fmt.Append(nil, random.IntN(20_000)), Value: []byte(value)}
			size += len(value)
		}
		if _, err := l.producer.Append(records...); err != nil {
			t.Fatal(err)
		}
	}
	return l
}

// waitAhead waits until a reader's stream has decoded what it may, and returns the size of the text.
func (r *Reader) waitAhead(t *testing.T) int64 {
	t.Helper()
	if err := r.mu.Lock(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer r.mu.Unlock()
	ahead, err := r.ahead.take(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	r.ahead.rest = ahead
	if err := r.streaming.Lock(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer r.streaming.Unlock()
	size := int64(0)
	for _, run := range r.stream.ahead.runs {
		<-run.done
		size += int64(len(run.text))
	}
	return size
}

// readSome reads from a position on, and returns the position after the text.
func readSome(t *testing.T, r *Reader, pos int64, reads int) int64 {
	t.Helper()
	for range reads {
		b, err := r.Read(pos, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		pos += int64(len(b.B))
		b.Release()
	}
	return pos
}

// linesOf reads a log to its end, and returns the lines and the errors. After the first 3 MB it calls change.
func linesOf(t *testing.T, l *testLog, f format.Format, change func(*Reader)) []string {
	t.Helper()
	var out strings.Builder
	r := l.View(f).Open()
	defer r.Close()
	for pos, reads := int64(0), 1; ; reads++ {
		b, err := r.Read(pos, 1<<20)
		switch {
		case err != nil:
			fmt.Fprintf(&out, "\nat %d: %v\n", pos, err)
			pos++
			continue
		case len(b.B) == 0:
			return strings.Split(out.String(), "\n")
		}
		out.Write(b.B)
		pos += int64(len(b.B))
		b.Release()
		if reads == 3 {
			change(r)
		}
	}
}

// contains reports whether all has some lines in the same order.
func contains(all, some []string) bool {
	for _, line := range all {
		if len(some) > 0 && line == some[0] {
			some = some[1:]
		}
	}
	return len(some) == 0
}

// TestLookahead changes a log whose text was decoded ahead. The reader must get all lines and errors that the log
// then has, in their order. It may have got others only if the log had them before.
func TestLookahead(t *testing.T) {
	for _, tc := range []struct {
		name   string
		format format.Format
		damage bool
		change func(*testLog)
	}{
		{"unchanged", format.JSONL, false, func(*testLog) {}},
		{"damaged", format.Values, true, func(*testLog) {}},
		{"truncated", format.Values, false, func(l *testLog) {
			if _, err := l.Log.TruncateTo(l.Log.EndOffset() * 6 / 10); err != nil {
				t.Fatal(err)
			}
			for i := range 100 {
				record := format.ProducerRecord{Timestamp: -1, Key: []byte("new"), Value: fmt.Append(nil, "new ", i)}
				if _, err := l.producer.Append(record); err != nil {
					t.Fatal(err)
				}
			}
		}},
		{"compacted", format.TSV, false, func(l *testLog) {
			l.Log.Shared.AllowGaps = func(map[*partition.Log]int64) error { return nil }
			if _, err := clean.New(l.Log.Shared, nil).Compactor(l.Log).Compact(t.Context()); err != nil {
				t.Fatal(err)
			}
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			d := memdisk.New()
			l := longLog(t, d)
			if tc.damage {
				flipBit(t, d, segmentPath(0), 2_500_000)
			}
			setCores(t, 1)
			before := linesOf(t, l, tc.format, func(*Reader) {})
			setCores(t, 4)
			got := linesOf(t, l, tc.format, func(r *Reader) {
				if r.waitAhead(t) == 0 {
					t.Error("nothing was decoded ahead")
				}
				tc.change(l)
			})
			setCores(t, 1)
			after := linesOf(t, l, tc.format, func(*Reader) {})
			if !contains(got, after) || !contains(append(before, after...), got) {
				t.Errorf("%d lines, of %d before and %d after the change", len(got), len(before), len(after))
			}
			if damaged := strings.Contains(strings.Join(got, ""), "at "); damaged != tc.damage {
				t.Errorf("an error was returned: %t", damaged)
			}
		})
	}
}

// flipBit damages a byte of a file.
func flipBit(t *testing.T, d disk.FS, name string, pos int64) {
	t.Helper()
	f, err := d.Edit(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var b [1]byte
	if _, err := f.ReadAt(b[:], pos); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 1
	if _, err := f.WriteAt(b[:], pos); err != nil {
		t.Fatal(err)
	}
}

// TestLookaheadOnlyReadingOn checks that nothing is decoded ahead for a reader that jumps, has just begun, or is
// closed.
func TestLookaheadOnlyReadingOn(t *testing.T) {
	setCores(t, 4)
	l := longLog(t, memdisk.New())
	r := l.View(format.Values).Open()
	for _, pos := range []int64{0, 3 << 20, 1 << 20, 5 << 20} {
		readSome(t, r, pos, 1)
		if n := r.waitAhead(t); n != 0 {
			t.Errorf("%d bytes were decoded ahead after a jump to %d", n, pos)
		}
	}
	readSome(t, r, 0, 3)
	if r.waitAhead(t) == 0 {
		t.Error("nothing was decoded ahead")
	}
	r.Close()
	if n := l.opts.lookahead.Load(); n != 0 {
		t.Errorf("%d bytes are in use after the reader was closed", n)
	}
}

// TestLookaheadMemory checks that many readers share the memory to decode ahead, and that paused ones leave it to
// others. They can still read on.
func TestLookaheadMemory(t *testing.T) {
	setCores(t, 2)
	v := longLog(t, memdisk.New()).View(format.Values)
	used := &v.views.opts.lookahead
	readers, pos := make([]*Reader, 20), int64(0)
	for i := range readers {
		readers[i] = v.Open()
		defer readers[i].Close()
		pos = readSome(t, readers[i], 0, 3)
		readers[i].waitAhead(t)
		if n := used.Load(); n > lookaheadPerCore*5/4 {
			t.Fatalf("%d bytes are used to decode ahead", n)
		}
	}
	fixture.Eventually(t, func() bool { return used.Load() == 0 })
	r := v.Open()
	defer r.Close()
	readSome(t, r, 0, 3)
	if r.waitAhead(t) == 0 {
		t.Error("nothing was decoded ahead while other readers paused")
	}
	want := readFrom(t, r, pos, 1<<20)
	if readFrom(t, readers[0], pos, 1<<20) != want {
		t.Error("a reader got other text after a pause")
	}
}

// TestLookaheadOnHangingDisk checks that readers of a disk that hangs don't block those of another disk.
func TestLookaheadOnHangingDisk(t *testing.T) {
	setCores(t, 2)
	d := &blockedDisk{Disk: memdisk.New(), least: 16 << 10, waiting: make(chan struct{}, 1)}
	hanging, other := longLog(t, d), longLog(t, memdisk.New())
	other.opts = hanging.opts // the same store
	readers, pos := make([]*Reader, 4), int64(0)
	for i := range readers {
		readers[i] = hanging.View(format.Values).Open()
		defer readers[i].Close()
		pos = readSome(t, readers[i], 0, 1)
	}
	gate := make(chan struct{})
	d.gate.Store(&gate)
	var reads sync.WaitGroup
	for _, r := range readers {
		reads.Go(func() { readSome(t, r, pos, 4) })
	}
	<-d.waiting
	finishes(t, "a reader of another disk", func() { linesOf(t, other, format.Values, func(*Reader) {}) })
	close(gate)
	reads.Wait()
}

// BenchmarkValues reads the values of a log with lines of about 100 bytes.
func BenchmarkValues(b *testing.B) {
	for _, codec := range []string{"uncompressed", "lz4", "zstd"} {
		b.Run("codec="+codec, func(b *testing.B) {
			l := newLog(b, map[string]string{"compression.type": codec})
			lines := make([]string, 500)
			for size, n := 0, 0; size < 50<<20; {
				for i := range lines {
					lines[i] = fmt.Sprintf(`{"order_id":%d,"customer":"c%05d","sku":"SKU-%04d","qty":%d,"price":%d.%02d}`,
						n, n*7919%100_000, n*31%10_000, n%9, n*13%500, n%100)
					size += len(lines[i])
					n++
				}
				l.append(b, lines...)
			}
			// The kernel splits reads into a buffer that isn't aligned.
			for name, sizes := range map[string][]int{"aligned": {1 << 20}, "unaligned": {1<<20 - 48, 48}} {
				b.Run(name, func(b *testing.B) {
					r := l.View(format.Values).Open()
					defer r.Close()
					for b.Loop() {
						end, err := readUntil(r, 0, sizes...)
						if err != nil {
							b.Fatal(err)
						}
						b.SetBytes(end)
					}
				})
			}
		})
	}
}
