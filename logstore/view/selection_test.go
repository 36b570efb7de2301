package view

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/txn"
)

// fromTo selects the offsets from one up to, but not including, another.
func fromTo(from, to int64) Selection {
	s := From(from)
	s.To = to
	return s
}

// timedRecord is a record with its text.
type timedRecord struct {
	offset, timestamp int64
	line              string
}

// appendTimed appends batches whose timestamps are not in order.
func appendTimed(t *testing.T, l *testLog, random *rand.Rand, batches int) []timedRecord {
	t.Helper()
	var all []timedRecord
	for i := range batches {
		records := make([]format.ProducerRecord, 1+random.IntN(20))
		offset := l.Log.EndOffset()
		for j := range records {
			ms := 1 + int64(1000*i) + random.Int64N(5000)
			value := strings.Repeat(fmt.Sprintf("%d.%d ", i, j), 1+random.IntN(40))
			records[j] = format.ProducerRecord{Timestamp: ms, Value: []byte(value)}
			all = append(all, timedRecord{offset + int64(j), ms, value + "\n"})
		}
		if _, err := l.producer.Append(records...); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

// TestSelections compares random selections by offset and time with a model.
func TestSelections(t *testing.T) {
	random := rand.New(rand.NewPCG(7, 8))
	for _, codec := range []string{"none", "zstd"} {
		l := newLog(t, map[string]string{"compression.type": codec, "segment.bytes": "20000", "message.timestamp.before.max.ms": fmt.Sprint(math.MaxInt64)})
		all := appendTimed(t, l, random, 100)
		end := l.Log.EndOffset()
		for i := range 100 {
			s := Everything()
			if i%2 == 0 {
				s.From = random.Int64N(end)
				s.To = s.From + random.Int64N(end-s.From+10)
			} else {
				s.Since = random.Int64N(100000)
				s.Before = s.Since + random.Int64N(30000)
			}
			if i%7 == 0 {
				s.To, s.Before = math.MaxInt64, math.MaxInt64
			}
			var text strings.Builder
			lines := 0
			for _, r := range all {
				if r.offset >= s.From && r.offset < s.To && r.timestamp >= s.Since && r.timestamp < s.Before {
					text.WriteString(r.line)
					lines++
				}
			}
			want := text.String()
			if got := readAll(t, l.Select(format.Values, s), 1+random.IntN(50000)); got != want {
				t.Fatalf("%s: %+v has %d bytes, want %d", codec, s, len(got), len(want))
			}
			if got := strings.Count(readAll(t, l.Select(format.JSONL, s), 1<<20), "\n"); got != lines {
				t.Fatalf("%s: %+v has %d objects, want %d", codec, s, got, lines)
			}
		}
	}
}

// TestSelectionGrows checks selections of records that are appended later. A range without an end, or with one past the end
// of the log, grows with the log.
func TestSelectionGrows(t *testing.T) {
	l := newLog(t, map[string]string{"segment.bytes": "200"})
	for i := range 10 {
		l.append(t, fmt.Sprint(i))
		var open, closed string
		for j := 3; j <= i; j++ {
			open += fmt.Sprintln(j)
			if j < 6 {
				closed += fmt.Sprintln(j)
			}
		}
		if got := readAll(t, l.Select(format.Values, From(3)), 100); got != open {
			t.Errorf("after %d: %q, want %q", i, got, open)
		}
		if got := readAll(t, l.Select(format.Values, fromTo(3, 6)), 100); got != closed {
			t.Errorf("after %d: %q, want %q", i, got, closed)
		}
	}
}

// TestSelectionNearDamage checks that a selection is damaged only if it may have offsets of the
// damaged batch.
func TestSelectionNearDamage(t *testing.T) {
	for _, damaged := range []int64{0, 3, 6} {
		l := newStore(damagedDisk(t, damaged)).open(t, "t", false, nil)
		for from := int64(0); from < 12; from += 2 {
			for to := from; to <= 12; to += 1 + to%3 {
				r := l.Select(format.TSV, fromTo(from, to)).Open()
				n, err := readUntil(r, 0, 1<<20)
				r.Close()
				if hit := from <= damaged && damaged < to; hit != batch.IsCorruption(err) {
					t.Errorf("offset %d is damaged, %d to %d ends after %d bytes with %v", damaged, from, to, n, err)
				}
			}
		}
	}
}

// TestSelectLogAppendTime selects records by the time when they were appended.
func TestSelectLogAppendTime(t *testing.T) {
	s := newStore(memdisk.New())
	l := s.open(t, "t", true, map[string]string{"message.timestamp.type": "LogAppendTime", "segment.bytes": "300"})
	for i := range 20 {
		s.now = int64(1000 + i*10)
		l.append(t, fmt.Sprint(i))
	}
	only := Everything()
	only.Since, only.Before = 1050, 1080
	if got := readAll(t, l.Select(format.Values, only), 100); got != "5\n6\n7\n" {
		t.Errorf("got %q", got)
	}
	if l.Log.Config().TimestampType != batch.LogAppendTime {
		t.Error("the topic has another timestamp type")
	}
}

// TestLaterTimeRangesReadLittle checks that only the first time range reads a long segment after it.
func TestLaterTimeRangesReadLittle(t *testing.T) {
	d := &readDisk{Disk: memdisk.New()}
	var read atomic.Int64
	d.fail = func(name string, size int) error {
		if name == segmentPath(1) {
			read.Add(int64(size))
		}
		return nil
	}
	var long []byte
	for offset := int64(1); len(long) <= measureAtOnce; offset++ {
		long = append(long, testbatch.Values(t, offset, 2000, strings.Repeat("x", 1<<20))...)
	}
	writeFile(t, d, segmentPath(0), testbatch.Values(t, 0, 1000, "a"))
	writeFile(t, d, segmentPath(1), long)
	writeFile(t, d, segmentPath(1000), testbatch.Values(t, 1000, 3000, "b"))
	l := newStore(d).open(t, "t", false, nil)
	for i := range int64(3) {
		read.Store(0)
		only := Everything()
		only.Since, only.Before = 900+i, 1100
		if got := readAll(t, l.Select(format.Values, only), 100); got != "a\n" {
			t.Errorf("got %q", got)
		}
		if n := read.Load(); i > 0 && n > 1<<20 {
			t.Errorf("range %d reads %d bytes of a later segment", i, n)
		}
	}
}

// TestSelectionAfterCanceledCall checks that a view has only selected records, even if an earlier call
// was canceled before it knew which ones.
func TestSelectionAfterCanceledCall(t *testing.T) {
	l := newLog(t, map[string]string{"segment.bytes": "300", "message.timestamp.before.max.ms": fmt.Sprint(math.MaxInt64)})
	for i := range int64(20) {
		if _, err := l.producer.Append(format.ProducerRecord{Timestamp: 1000 + i, Value: fmt.Append(nil, i)}); err != nil {
			t.Fatal(err)
		}
	}
	only := Everything()
	only.Since, only.Before = 1005, 1008
	v := l.Select(format.Values, only)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := v.SizeContext(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("a canceled call returned %v", err)
	}
	if got := readAll(t, v, 100); got != "5\n6\n7\n" {
		t.Errorf("got %q", got)
	}
}

// TestSelectionOfCommitted checks that selections have no records of aborted transactions, and those
// of open transactions only after the commit.
func TestSelectionOfCommitted(t *testing.T) {
	log := slices.Concat(
		testbatch.Txn(t, 0, 1, 2), testbatch.Values(t, 2, 1000, "v2"), testbatch.Marker(t, 3, 1, batch.ControlAbort),
		testbatch.Txn(t, 4, 2, 2), testbatch.Marker(t, 6, 2, batch.ControlCommit), testbatch.Txn(t, 7, 3, 1), testbatch.Values(t, 8, 1000, "v8"),
	)
	d := memdisk.New()
	writeFile(t, d, segmentPath(0), log)
	s := newStore(d)
	s.env.Isolation = txn.ReadCommitted
	l := s.open(t, "t", false, nil)
	if got := readAll(t, l.Select(format.Values, fromTo(1, 5)), 100); got != "v2\nv4\n" {
		t.Errorf("1 to 5 is %q", got)
	}
	if got := readAll(t, l.Select(format.Values, From(5)), 100); got != "v5\n" {
		t.Errorf("from 5 on it is %q", got)
	}
	writeFile(t, d, segmentPath(0), append(log, testbatch.Marker(t, 9, 3, batch.ControlCommit)...))
	if err := l.Log.Refresh(); err != nil {
		t.Fatal(err)
	}
	if got := readAll(t, l.Select(format.Values, From(5)), 100); got != "v5\nv7\nv8\n" {
		t.Errorf("after the commit, from 5 on it is %q", got)
	}
}

// TestSelectionsAreBounded checks that the cached views of selections don't take more memory than
// the cache counts.
func TestSelectionsAreBounded(t *testing.T) {
	l := newLog(t, nil)
	for range 100 {
		l.append(t, "a", "b", "c")
	}
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before := heap()
	const views = 20_000
	for i := range int64(views) {
		if _, err := l.Select(format.Values, Selection{From: i % 300, To: i%300 + 2, Since: i, Before: 1 << 60}).SizeContext(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if got := len(l.opts.selections.Keys()); got != views {
		t.Fatalf("%d of %d views are cached", got, views)
	}
	if used := heap() - before; used > l.opts.selections.Size() {
		t.Errorf("%d bytes are counted, %d are used", l.opts.selections.Size(), used)
	}
	runtime.KeepAlive(l)
}
