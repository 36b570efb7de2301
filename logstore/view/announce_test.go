package view

import (
	"context"
	"encoding/base64"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/txn"
)

// TestAnnounceWhileReadingTransactions checks that a look at a broker's log with transactions doesn't wait until
// it is known which records are committed.
func TestAnnounceWhileReadingTransactions(t *testing.T) {
	fixture.Synctest(t, announceWhileReadingTransactions)
}

func announceWhileReadingTransactions(t *testing.T) {
	d := &readDisk{Disk: memdisk.New()}
	l := newStore(d).open(t, "t", true, map[string]string{"segment.bytes": "20000"})
	line := strings.Repeat("x", 99)
	const text = 400 * 100
	l.appendBatch(t, inTxn(t, 1, 0, "aborted"))
	l.appendBatch(t, testbatch.Marker(t, 0, 1, batch.ControlAbort))
	for range 400 {
		l.append(t, line)
	}
	l.close(t)

	var gate atomic.Pointer[chan struct{}]
	d.fail = func(name string, _ int) error {
		if closed := gate.Load(); closed != nil && strings.HasSuffix(name, layout.SuffixLog) {
			<-*closed
		}
		return nil
	}
	s := newStore(d)
	s.opts.MeasureAtOnce = 1
	v := s.open(t, "t", false, nil).View(format.Values)
	closed := make(chan struct{})
	gate.Store(&closed)
	begun := time.Now()
	size, err := v.AnnounceAtOnce(t.Context())
	if waited := time.Since(begun); waited > 2*lookTime { // for the transactions, and for samples
		t.Errorf("stat has waited %v for a disk that hangs", waited)
	}
	if err != nil || size.Exact || size.Bytes <= 2*text {
		t.Errorf("before the transactions were read: %+v, %v", size, err)
	}
	if exact, err := v.IsExact(t.Context()); exact || err != nil {
		t.Errorf("exact: %t, %v", exact, err)
	}
	gate.Store(nil)
	close(closed)
	if n, err := v.SizeContext(t.Context()); n != text || err != nil {
		t.Errorf("the text has %d bytes, want %d, %v", n, text, err)
	}
	if size, err := v.AnnounceAtOnce(t.Context()); !size.Exact || size.Bytes != text || err != nil {
		t.Errorf("after it was measured: %+v, %v", size, err)
	}
}

// TestAnnounceAfterRetention checks that the announced size is large enough if a log was replaced by one
// whose batches can be compressed better.
func TestAnnounceAfterRetention(t *testing.T) {
	s := newStore(memdisk.New())
	s.opts.MeasureAtOnce, s.opts.Background = 1, func(func(context.Context)) {}
	s.env.Segments.Budget = batch.NewBudget(1 << 20)
	l := s.open(t, "t", true, map[string]string{"segment.bytes": "20000", "compression.type": "zstd"})
	view, random := l.View(format.TSV), make([]byte, 2000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random) // it never fails
	text := base64.StdEncoding.EncodeToString(random)
	for round, line := range []string{text, text + strings.Repeat("x", 50_000)} {
		start := l.Log.EndOffset()
		for range 100 {
			l.append(t, line)
		}
		if _, err := l.Log.DeleteRecords(start); err != nil {
			t.Fatal(err)
		}
		size, err := view.Announce(t.Context())
		if text := int64(100 * len(line)); err != nil || size.Exact || size.Bytes < 2*text {
			t.Errorf("round %d: %+v for %d bytes, %v", round, size, text, err)
		}
	}
}

// TestMeasureAfterTruncation checks that little is measured again after a follower has truncated its log.
func TestMeasureAfterTruncation(t *testing.T) {
	for _, isolation := range []txn.Isolation{txn.ReadUncommitted, txn.ReadCommitted} {
		d := memdisk.New()
		for i := range int64(10) {
			writeFile(t, d, segmentPath(i*1000), testbatch.Log(t, i*1000, (i+1)*1000, "a"))
		}
		s := newStore(d)
		s.env.Isolation, s.opts.CacheDir = isolation, "/cache"
		l := s.open(t, "t", false, nil)
		v := l.View(format.Values)
		before, err := v.SizeContext(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		s.opts.Measured.Store(0)
		last := testbatch.Log(t, 9000, 9900, "a")
		writeFile(t, d, segmentPath(9000), last)
		if err := l.Log.Refresh(); err != nil {
			t.Fatal(err)
		}
		after, err := v.SizeContext(t.Context())
		want := before - int64(len(testbatch.Lines(9900, 10_000, "a")))
		if measured := s.opts.Measured.Load(); err != nil || after != want || measured > int64(len(last)) {
			t.Errorf("%s: the text has %d bytes, want %d; %d bytes were measured, %v", isolation, after, want, measured, err)
		}
	}
}

// TestLookWhileReading looks at the size of a view after the log has got new segments, while a reader that
// wasn't the first one is open.
func TestLookWhileReading(t *testing.T) {
	l := newLog(t, map[string]string{"segment.bytes": "2000"})
	line := strings.Repeat("x", 99)
	grow := func() {
		for range 100 {
			l.append(t, line)
		}
	}
	grow()
	v := l.View(format.Values)
	readAll(t, v, 1000)
	r := v.Open()
	defer r.Close()
	b, err := r.Read(0, 10)
	if err != nil {
		t.Fatal(err)
	}
	b.Release()
	grow()
	if _, err := v.IsExact(t.Context()); err != nil {
		t.Fatal(err)
	}
	if n := len(readFrom(t, r, 10, 1000)); n != 200*100-10 {
		t.Errorf("%d bytes, want %d", n, 200*100-10)
	}
}

// TestGapsAreNotExact checks that a size isn't called exact while an open reader keeps the gaps of removed records.
func TestGapsAreNotExact(t *testing.T) {
	for _, c := range []struct{ start, end int64 }{{0, 6}, {1, 6}, {2, 6}, {6, 6}, {0, 4}} {
		l := newLog(t, map[string]string{"segment.bytes": "100"})
		for range 3 {
			l.append(t, "a", "b") // a segment each
		}
		v := l.View(format.Values)
		check := func(when string, want bool) {
			t.Helper()
			if exact, err := v.IsExact(t.Context()); exact != want || err != nil {
				t.Errorf("%+v, %s: exact is %t, %v", c, when, exact, err)
			}
		}
		r := v.Open()
		readFrom(t, r, 0, 1000)
		l.truncate(t, c.end)
		if _, err := l.Log.DeleteRecords(c.start); err != nil {
			t.Fatal(err)
		}
		check("at once", c.end-c.start == 6)
		checkSize(t, r, "a\nb\na\nb\na\nb\n")
		check("after a look at the size", c.end-c.start == 6)
		r.Close()
		check("without a reader", true)
		r = v.Open()
		readFrom(t, r, 0, 1000)
		check("with a new reader", true)
		r.Close()
	}
}
