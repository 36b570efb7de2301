package view

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/txn"
)

// inTxn returns a batch of a transaction, as a producer sends it.
func inTxn(t testing.TB, producer int64, sequence int32, values ...string) []byte {
	t.Helper()
	opts := batch.BuilderOptions{Transactional: true, Producer: &batch.Producer{ID: producer, BaseSequence: sequence}}
	return testbatch.At(t, 0, opts, func(b *batch.Builder) {
		for _, v := range values {
			b.AppendValue(1000, []byte(v))
		}
	})
}

// newCommittedLog creates a log whose readers only get committed records.
func newCommittedLog(t testing.TB, settings map[string]string) *testLog {
	t.Helper()
	s := newStore(memdisk.New())
	s.env.Isolation = txn.ReadCommitted
	return s.open(t, "t", true, settings)
}

// TestTransactionInSeveralSegments checks that a reader that was opened before the end of a transaction
// gets the records of all its segments.
func TestTransactionInSeveralSegments(t *testing.T) {
	l := newCommittedLog(t, map[string]string{"segment.bytes": "100"})
	r := l.View(format.Values).Open()
	defer r.Close()
	read := func(want string) {
		t.Helper()
		b, err := r.Read(0, 100)
		if err != nil || string(b.B) != want {
			t.Fatalf("got %q, %v, want %q", b.B, err, want)
		}
	}
	for i, value := range []string{"one", "two", "three"} {
		l.appendBatch(t, inTxn(t, 1, int32(i), value))
	}
	read("")
	l.appendBatch(t, testbatch.Marker(t, 0, 1, batch.ControlCommit))
	read("one\ntwo\nthree\n")
}

// TestTransactionsEndWhileRead has readers that update a view all the time, while transactions of several segments
// end. No segment may get its position before the text of the previous one is complete.
func TestTransactionsEndWhileRead(t *testing.T) {
	const records, each = 400, 10
	l := newCommittedLog(t, map[string]string{"segment.bytes": "250"})
	var done atomic.Bool
	var readers sync.WaitGroup
	defer readers.Wait()
	defer done.Store(true)
	for _, from := range []int64{0, 0, 1, 1} {
		readers.Go(func() {
			r := l.Select(format.Values, From(from)).Open()
			defer r.Close()
			got := ""
			for last := false; !last; runtime.Gosched() {
				last = done.Load()
				got += readFrom(t, r, int64(len(got)), 100)
			}
			if want := testbatch.Lines(from, records, "v"); got != want {
				t.Errorf("got %d bytes, want %d: %q", len(got), len(want), got)
			}
		})
	}
	for i := range int32(records) {
		l.appendBatch(t, inTxn(t, 1, i, fmt.Sprint("v", i)))
		if (i+1)%each == 0 {
			l.appendBatch(t, testbatch.Marker(t, 0, 1, batch.ControlCommit))
		}
		runtime.Gosched()
	}
}

// TestCommittedWhileWriting checks what readers of committed records get while transactions are
// written.
func TestCommittedWhileWriting(t *testing.T) {
	p := newCommittedLog(t, nil)
	f, err := p.Follow(format.Values)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for i, step := range []struct {
		raw    []byte // nil for a line
		want   string // the expected text
		stable int64
	}{
		{nil, "line\n", 1},
		{inTxn(t, 1, 0, "one"), "line\n", 1},
		{inTxn(t, 2, 0, "two"), "line\n", 1},
		{nil, "line\n", 1},
		{testbatch.Marker(t, 0, 2, batch.ControlAbort), "line\n", 1},
		{testbatch.Marker(t, 0, 1, batch.ControlCommit), "line\none\nline\n", 6},
		{inTxn(t, 1, 1, "three"), "line\none\nline\n", 6},
		{testbatch.Marker(t, 0, 1, batch.ControlAbort), "line\none\nline\n", 8},
		{nil, "line\none\nline\nline\n", 9},
	} {
		if step.raw == nil {
			p.append(t, "line")
		} else if _, err := p.producer.AppendBatch(step.raw); err != nil {
			t.Fatalf("step %d: %v", i, err)
		}
		stable, err := p.Log.LastStableOffset()
		if got := readAll(t, p.View(format.Values), 1000); err != nil || got != step.want || stable != step.stable {
			t.Fatalf("step %d: %q up to %d, %v; want %q up to %d", i, got, stable, err, step.want, step.stable)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	got := ""
	for got != "line\none\nline\nline\n" {
		b, err := f.Read(ctx, 1000)
		if err != nil {
			t.Fatalf("a follower has %q: %v", got, err)
		}
		got += string(b.B)
		b.Release()
	}
}

// TestDeleteRecordsInTransaction deletes records after an open transaction. The text of its records
// isn't counted before the transaction ends, because an abort would remove it from the middle.
func TestDeleteRecordsInTransaction(t *testing.T) {
	for _, kind := range []batch.ControlType{batch.ControlAbort, batch.ControlCommit} {
		p := newCommittedLog(t, nil)
		add := func(raw []byte) {
			t.Helper()
			p.appendBatch(t, raw)
		}
		v := p.View(format.Values)
		sizes := func(want int64) {
			t.Helper()
			if n, err := v.SizeContext(t.Context()); n != want || err != nil {
				t.Errorf("%v: the text has %d bytes, want %d, %v", kind, n, want, err)
			}
		}
		p.append(t, "first")
		sizes(6)
		add(inTxn(t, 7, 0, "", "", "")) // offsets 1 to 3
		p.append(t, "fourth", "fifth")
		if _, err := p.Log.DeleteRecords(5); err != nil {
			t.Fatal(err)
		}
		sizes(0)
		p.append(t, "sixth")
		sizes(0)
		add(testbatch.Marker(t, 0, 7, kind))
		sizes(12)
		if got := readAll(t, p.View(format.Values), 1000); got != "fifth\nsixth\n" {
			t.Errorf("%v: the text is %q", kind, got)
		}
	}
}

// TestTransactionAfterTruncation checks that a reader at the end of a broker's log gets the records of a
// transaction that began after a truncation, at lower offsets than those that were read before.
func TestTransactionAfterTruncation(t *testing.T) {
	d := memdisk.New()
	old := testbatch.Log(t, 0, 5, "old")
	writeFile(t, d, segmentPath(0), old)
	s := newStore(d)
	s.env.Isolation = txn.ReadCommitted
	l := s.open(t, "t", false, nil)
	r := l.View(format.Values).Open()
	defer r.Close()
	pos, err := readUntil(r, 0, 1000)
	if err != nil {
		t.Fatal(err)
	}
	log := testbatch.Log(t, 0, 2, "old")
	for _, step := range []struct {
		raw  []byte
		want string
	}{
		{testbatch.Txn(t, 2, 1, 3), ""},
		{testbatch.Marker(t, 5, 1, batch.ControlCommit), "v2\nv3\nv4\n"},
	} {
		log = append(log, step.raw...)
		writeFile(t, d, segmentPath(0), log)
		l.refresh(t)
		if b, err := r.Read(pos, 1000); err != nil || string(b.B) != step.want {
			t.Errorf("got %q, %v, want %q", b.B, err, step.want)
		}
	}
}

// TestTruncatedMarker checks that records aren't readable anymore after the marker that committed them was
// truncated, and that they are after another one.
func TestTruncatedMarker(t *testing.T) {
	l := newCommittedLog(t, map[string]string{"segment.bytes": "100"})
	check := func(want string) {
		t.Helper()
		if got := readAll(t, l.View(format.Values), 1000); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	end := func(kind batch.ControlType) {
		t.Helper()
		l.appendBatch(t, testbatch.Marker(t, 0, 1, kind))
	}
	l.append(t, "before")
	l.appendBatch(t, inTxn(t, 1, 0, "in it"))
	l.append(t, "after")
	end(batch.ControlCommit)
	check("before\nin it\nafter\n")
	if _, err := l.Log.TruncateTo(3); err != nil {
		t.Fatal(err)
	}
	check("before\n")
	end(batch.ControlAbort)
	check("before\nafter\n")
}
