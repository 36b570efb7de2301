package storetest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

// TestReadOnThroughDeletion checks that a reader continues after a segment that the broker deletes.
func TestReadOnThroughDeletion(t *testing.T) {
	b := teststore.NewBroker(t, testbatch.Log(t, 0, 60, "b"))
	b.Write(60, testbatch.Log(t, 60, 70, "b"))
	s := openStore(t, b.Dir, logstore.Options{MaxOpenFiles: 1})
	r := teststore.Partition(t, s, "p-0").View(format.Values).Open()
	defer r.Close()
	first, err := r.Read(0, 10)
	if err != nil || string(first.B) != testbatch.Lines(0, 60, "b")[:10] {
		t.Fatalf("%q, %v", first.B, err)
	}
	if err := os.Remove(b.Path(0)); err != nil {
		t.Fatal(err)
	}
	fixture.Eventually(t, func() bool { return teststore.Partition(t, s, "p-0").LogStartOffset() == 60 })
	got := ""
	for pos := int64(10); ; {
		next, err := r.Read(pos, 10)
		if err != nil {
			t.Fatal(err)
		}
		if len(next.B) == 0 {
			break
		}
		pos += int64(len(next.B))
		got += string(next.B)
	}
	if !strings.HasSuffix(got, testbatch.Lines(60, 70, "b")) || strings.Count(got, "b65\n") != 1 {
		t.Errorf("%q", got)
	}
}

// TestReadOnThroughCleaning checks that a reader continues in the segment with which the broker's
// cleaner has replaced others. A new reader gets the whole segment.
func TestReadOnThroughCleaning(t *testing.T) {
	t.Parallel()
	const second, tail, end = 20_000, 25_000, 25_010
	t.Run("but the last segment", func(t *testing.T) { readOnThroughCleaning(t, second, tail, tail, end) })
	t.Run("all that was known", func(t *testing.T) { readOnThroughCleaning(t, second, tail-10, tail, end) })
}

// readOnThroughCleaning creates three segments: they end at second, at last, and ten records later.
// The cleaner cleans the offsets below tail before the reader continues.
func readOnThroughCleaning(t *testing.T, second, last, tail, end int64) {
	b := teststore.NewBroker(t, testbatch.Log(t, 0, second, "b"))
	b.Write(second, testbatch.Log(t, second, last, "b"))
	b.Write(last, testbatch.Log(t, last, last+10, "b"))
	s := openStore(t, b.Dir, logstore.Options{})
	r := teststore.Partition(t, s, "p-0").View(format.Values).Open()
	defer r.Close()
	first, err := r.Read(0, 10)
	if err != nil {
		t.Fatal(err)
	}
	got := string(first.B)
	// The cleaner keeps every third record of both segments.
	var cleaned []byte
	var left strings.Builder
	for i := int64(0); i < tail; i += 3 {
		cleaned = append(cleaned, testbatch.Log(t, i, i+1, "b")...)
		left.WriteString(testbatch.Lines(i, i+1, "b"))
	}
	left.WriteString(testbatch.Lines(tail, end, "b"))
	fixture.WriteFile(t, b.Path(0)+layout.SuffixSwap, cleaned)
	if last < tail {
		b.Write(tail, testbatch.Log(t, tail, end, "b"))
		if err := os.Remove(b.Path(last)); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(os.Remove(b.Path(second)), os.Rename(b.Path(0)+layout.SuffixSwap, b.Path(0))); err != nil {
		t.Fatal(err)
	}
	fixture.Eventually(t, func() bool { return b.Values(s) == left.String() })
	for pos := int64(len(got)); ; pos = int64(len(got)) {
		next, err := r.Read(pos, 1000)
		if err != nil {
			t.Fatal(err)
		}
		if len(next.B) == 0 {
			break
		}
		got += string(next.B)
	}
	all, before := map[string]bool{}, -1
	for line := range strings.Lines(got) {
		var n int
		if _, err := fmt.Sscanf(line, "b%d\n", &n); err != nil || n <= before || line != testbatch.Lines(int64(n), int64(n+1), "b") {
			t.Fatalf("%q after record %d, %v", line, before, err)
		}
		all[line], before = true, n
	}
	for line := range strings.Lines(left.String()) {
		if !all[line] {
			t.Fatalf("%q is lost", line)
		}
	}
	if int64(len(all)) == end {
		t.Error("nothing was cleaned")
	}
}

// TestReadOnInReplacedFile continues to read a segment after its file was closed. The broker's
// cleaner has replaced or deleted the file since.
func TestReadOnInReplacedFile(t *testing.T) {
	for _, gone := range []bool{false, true} {
		b := teststore.NewBroker(t, testbatch.Log(t, 0, 60, "b"))
		b.Write(60, testbatch.Log(t, 60, 70, "b"))
		s := openStore(t, b.Dir, logstore.Options{MaxOpenFiles: 1})
		p := teststore.Partition(t, s, "p-0")
		r := p.View(format.Values).Open()
		defer r.Close()
		_, err := r.SizeContext(t.Context())
		if err == nil {
			_, err = p.Locate(65) // this closes the other file
		}
		if err != nil {
			t.Fatal(err)
		}
		cleaned := append(testbatch.Log(t, 20, 30, "b"), testbatch.Log(t, 50, 60, "b")...)
		fixture.WriteFile(t, b.Path(0)+layout.SuffixSwap, cleaned)
		if gone {
			err = errors.Join(os.Remove(b.Path(0)), os.Remove(b.Path(0)+layout.SuffixSwap))
		} else {
			err = os.Rename(b.Path(0)+layout.SuffixSwap, b.Path(0))
		}
		if err != nil {
			t.Fatal(err)
		}
		got, want := "", testbatch.Lines(60, 70, "b")
		if !gone {
			want = testbatch.Lines(20, 30, "b") + testbatch.Lines(50, 60, "b") + want
		}
		for pos := int64(0); ; {
			next, err := r.Read(pos, 10)
			if err != nil {
				t.Fatalf("gone %v, after %q: %v", gone, got, err)
			}
			if len(next.B) == 0 {
				break
			}
			pos += int64(len(next.B))
			got += string(next.B)
		}
		if got != want {
			t.Errorf("gone %v: %q, want %q", gone, got, want)
		}
	}
}

// TestPreallocated checks that space that a broker has preallocated isn't read. A log file of a
// terabyte can be opened and checked at once. Records within that space are found.
func TestPreallocated(t *testing.T) {
	const space = 1 << 40
	b := teststore.NewBroker(t, testbatch.Log(t, 0, 10, "a"))
	if err := os.Truncate(b.Path(0), space); err != nil {
		t.Fatalf("the file system of TMPDIR has no sparse file of a terabyte: %v", err)
	}
	s := openStore(t, b.Dir, logstore.Options{})
	if got := b.Values(s); got != testbatch.Lines(0, 10, "a") {
		t.Errorf("%q", got)
	}
	if found := damageIn(t, b.Dir); len(found) > 0 {
		t.Errorf("%+v", found)
	}
	f, err := os.OpenFile(b.Path(0), os.O_WRONLY, 0)
	if err == nil {
		_, err = f.WriteAt(testbatch.Log(t, 10, 12, "far"), space/2+5)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	s = openStore(t, b.Dir, logstore.Options{})
	if _, err := teststore.Partition(t, s, "p-0").Locate(11); err != nil {
		t.Errorf("after the hole: %v", err)
	}
	if found := damageIn(t, b.Dir); len(found) != 1 {
		t.Errorf("%+v", found)
	}
}

// watched calls before each time that a file with the suffix is opened.
type watched struct {
	disk.OS
	suffix string
	opened atomic.Int32
	before func(times int32)
}

func (w *watched) Open(name string) (disk.File, error) {
	if strings.HasSuffix(name, w.suffix) {
		w.before(w.opened.Add(1))
	}
	return w.OS.Open(name)
}

// TestCleanerIsFaster lets the broker's cleaner rename a file just before it is opened. The
// partition must stay readable.
func TestCleanerIsFaster(t *testing.T) {
	b := teststore.NewBroker(t, testbatch.Log(t, 0, 10, "a"))
	swap := b.Path(0) + layout.SuffixSwap
	d := &watched{suffix: layout.SuffixSwap}
	d.before = func(times int32) {
		if times == 1 {
			if err := os.Rename(swap, b.Path(0)); err != nil {
				t.Error(err)
			}
		}
	}
	var log fixture.Buffer
	s := openStore(t, b.Dir, logstore.Options{Disk: d, Log: log.Logger()})
	if got := b.Values(s); got != testbatch.Lines(0, 10, "a") {
		t.Fatalf("%q", got)
	}
	fixture.AwaitTick()
	fixture.WriteFile(t, swap, testbatch.Log(t, 5, 10, "a"))
	if err := os.Remove(b.Path(0)); err != nil {
		t.Fatal(err)
	}
	p := teststore.Partition(t, s, "p-0")
	if err := p.Refresh(); err != nil {
		t.Error(err)
	}
	if got := teststore.Text(t, p, format.Values); got != testbatch.Lines(5, 10, "a") || d.opened.Load() == 0 {
		t.Errorf("%q, opened %d times", got, d.opened.Load())
	}
	if strings.Contains(log.String(), "can't be read") {
		t.Error(log.String())
	}
}

// TestGarbageTailIsReadOnce checks that garbage after the last batch of a broker's log is read only
// once.
//
// The log ends with its last complete batch. "torn" in the status has the "segment", "position" and "bytes" of the data after
// it, which the broker is writing or a crash has left. Preallocated space is not torn.
func TestGarbageTailIsReadOnce(t *testing.T) {
	noise := make([]byte, 4<<20)
	random := rand.New(rand.NewPCG(1, 2))
	for i := range noise {
		noise[i] = byte(random.Uint32())
	}
	b := teststore.NewBroker(t, append(testbatch.Log(t, 0, 10, "a"), noise...))
	old := time.Now().Add(-time.Hour)
	if err := os.Chtimes(b.Path(0), old, old); err != nil {
		t.Fatal(err)
	}
	d := &countingDisk{}
	s := openStore(t, b.Dir, logstore.Options{Disk: d})
	if got := b.Values(s); got != testbatch.Lines(0, 10, "a") {
		t.Errorf("%q", got)
	}
	if torn := teststore.Partition(t, s, "p-0").Status().Torn; torn == nil || torn.Bytes != int64(len(noise)) || torn.Position != int64(len(testbatch.Log(t, 0, 10, "a"))) {
		t.Errorf("status has %+v", torn)
	}
	before := d.read.Load()
	for range 100 {
		if _, err := teststore.Partition(t, s, "p-0").Locate(5); err != nil {
			t.Fatal(err)
		}
	}
	if more := d.read.Load() - before; more > int64(len(noise)) {
		t.Errorf("%d bytes were read for 100 records", more)
	}
	b.Write(0, testbatch.Log(t, 0, 12, "a")) // the file was repaired
	if got := b.Values(s); got != testbatch.Lines(0, 12, "a") {
		t.Errorf("%q", got)
	}
	if _, err := teststore.Partition(t, s, "p-0").Locate(12); !errors.Is(err, layout.ErrNoRecord) {
		t.Error(err)
	}
	if torn := teststore.Partition(t, s, "p-0").Status().Torn; torn != nil {
		t.Errorf("status has %+v", torn)
	}
}
