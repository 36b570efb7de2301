package view

import (
	"errors"
	"fmt"
	"syscall"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// The tests of this file have an open reader while a segment is cleaned. Some stop a change halfway, where a
// concurrent reader may see it.

// TestReadDuringAppend reads a batch that its segment has published, while the log still has the old end offset.
// That is not a truncation: the reader must not get the batch again after the segment was cleaned.
func TestReadDuringAppend(t *testing.T) {
	d := memdisk.New()
	writeFile(t, d, segmentPath(0), testbatch.Log(t, 0, 5, "a"))
	l := newStore(d).open(t, "t", false, nil)
	r := l.View(format.Values).Open()
	defer r.Close()

	grown := append(testbatch.Log(t, 0, 5, "a"), testbatch.Log(t, 5, 8, "a")...)
	writeFile(t, d, segmentPath(0), grown)
	rules := &segment.TailRules{Progress: func(int64) error { return nil }}
	if _, err := l.Log.Segments()[0].Extend(int64(len(grown)), rules); err != nil {
		t.Fatal(err)
	}
	read := readFrom(t, r, 0, 1000)

	writeFile(t, d, segmentPath(8), testbatch.Log(t, 8, 10, "a"))
	l.refresh(t)
	cleanSegment(t, d, 0, testbatch.Log(t, 3, 8, "a"))
	l.refresh(t)
	read += readFrom(t, r, int64(len(read)), 1000)
	if want := testbatch.Lines(0, 10, "a"); read != want {
		t.Errorf("got %q, want %q", read, want)
	}
}

// TestCleanedWhileGrowing lets a log grow while a cleaned segment is measured, so that the view needs several
// updates. The cleaned segment must still get a position, or readers would miss its records.
func TestCleanedWhileGrowing(t *testing.T) {
	d := memdisk.New()
	writeFile(t, d, segmentPath(0), testbatch.Log(t, 0, 5, "a"))
	writeFile(t, d, segmentPath(5), testbatch.Log(t, 5, 8, "a"))
	l := newStore(d).open(t, "t", false, nil)
	r := l.View(format.Values).Open()
	defer r.Close()
	checkSize(t, r, testbatch.Lines(0, 8, "a"))

	cleanSegment(t, d, 0, testbatch.Log(t, 2, 5, "a"))
	l.refresh(t)
	l.measureFirst(t)
	writeFile(t, d, segmentPath(5), append(testbatch.Log(t, 5, 8, "a"), testbatch.Log(t, 8, 9, "a")...))
	l.refresh(t)
	checkSize(t, r, testbatch.Lines(0, 9, "a"))
	if got, want := readFrom(t, r, 0, 1000), testbatch.Lines(2, 9, "a"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestUpdateDuringCleaning updates a view with a segment whose text index was just removed. The text that replaces it
// must not get positions that a reader of the old segment will pass.
func TestUpdateDuringCleaning(t *testing.T) {
	d := memdisk.New()
	writeFile(t, d, segmentPath(0), testbatch.Log(t, 0, 8, "a"))
	l := newStore(d).open(t, "t", false, nil)
	r := l.View(format.Values).Open()
	defer r.Close()
	checkSize(t, r, testbatch.Lines(0, 8, "a"))
	first, err := r.Read(0, 1)
	if err != nil {
		t.Fatal(err)
	}

	l.texts.Retired(l.Log.Segments()[0])
	if _, err := r.view.locate(t.Context(), 0, progress{}); err != nil { // as another reader does
		t.Fatal(err)
	}
	writeFile(t, d, segmentPath(8), testbatch.Log(t, 8, 20, "a"))
	l.refresh(t)
	cleanSegment(t, d, 0, testbatch.Log(t, 7, 8, "a"))
	l.refresh(t)
	if _, err := r.SizeContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got, want := string(first.B)+readFrom(t, r, 1, 1000), testbatch.Lines(0, 20, "a"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestCleanedAtItsEnd has a reader at the end of a segment, which is then rolled and cleaned. The text must not end
// after the cleaned segment.
func TestCleanedAtItsEnd(t *testing.T) {
	d := memdisk.New()
	writeFile(t, d, segmentPath(0), testbatch.Log(t, 0, 5, "a"))
	l := newStore(d).open(t, "t", false, nil)
	r := l.View(format.Values).Open()
	defer r.Close()
	read := readFrom(t, r, 0, 1000)

	writeFile(t, d, segmentPath(0), append(testbatch.Log(t, 0, 5, "a"), testbatch.Log(t, 5, 8, "a")...))
	writeFile(t, d, segmentPath(8), testbatch.Log(t, 8, 10, "a"))
	l.refresh(t)
	cleanSegment(t, d, 0, testbatch.Log(t, 3, 5, "a"))
	l.refresh(t)
	l.measureFirst(t)
	if got, want := readFrom(t, r, int64(len(read)), 1000), testbatch.Lines(8, 10, "a"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestCleanedAfterTransaction has a reader that waits for the end of a transaction, whose first segment is then
// cleaned. The next segment must not have a position yet, or the cleaned one would not fit before it.
func TestCleanedAfterTransaction(t *testing.T) {
	d := memdisk.New()
	first, second := testbatch.Txn(t, 0, 1, 2), testbatch.Log(t, 2, 3, "v")
	writeFile(t, d, segmentPath(0), first)
	writeFile(t, d, segmentPath(2), second)
	s := newStore(d)
	s.env.Isolation = txn.ReadCommitted
	l := s.open(t, "t", false, nil)
	r := l.View(format.Values).Open()
	defer r.Close()
	checkSize(t, r, "")

	writeFile(t, d, segmentPath(2), append(second, testbatch.Marker(t, 3, 1, batch.ControlCommit)...))
	cleanSegment(t, d, 0, first)
	l.refresh(t)
	if got, want := readFrom(t, r, 0, 1000), testbatch.Lines(0, 3, "v"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestCleanedWithinLargeBatch has a reader that pauses in a large batch, and leaves its memory to others. Then the text
// moves. The reader must get the rest of its line, or an error if a large record was removed. That error is ESTALE, and a
// large record has more than 1 MiB.
func TestCleanedWithinLargeBatch(t *testing.T) {
	const large = 2 << 20
	for _, c := range []struct {
		line, pause int
		removed     bool
	}{{1024, 1500, false}, {large, 1500, false}, {large, large - 1, false}, {large, large + 1500, false}, {large, 1500, true}} {
		var text []byte
		big := testbatch.At(t, 0, batch.BuilderOptions{Codec: batch.CodecZstd}, func(b *batch.Builder) {
			for i := range 2 * large / c.line {
				line := append(fmt.Appendf(make([]byte, c.line-5), "%04d", i), '\n')
				b.AppendValue(1000, line[:c.line-1])
				text = append(text, line...)
			}
		})
		next, d := int64(2*large/c.line), memdisk.New()
		writeFile(t, d, segmentPath(0), append(big, testbatch.Log(t, next, next+1, "a")...))
		writeFile(t, d, segmentPath(next+1), nil)
		l := newStore(d).open(t, "t", false, nil)
		r := l.View(format.Values).Open()
		t.Cleanup(r.Close)
		checkSize(t, r, string(text)+testbatch.Lines(next, next+1, "a"))
		if _, err := r.Read(0, c.pause); err != nil {
			t.Fatal(err)
		}
		fixture.Eventually(t, func() bool {
			r.ifIdle(r.stream.freeMemory)
			return !r.stream.large.started()
		})
		if c.removed {
			big = testbatch.Log(t, next, next+1, "a")
		}
		cleanSegment(t, d, 0, big)
		l.refresh(t)
		if c.removed {
			pos, err := readUntil(r, int64(c.pause), 1000)
			if _, again := r.Read(pos, 1000); !errors.Is(err, syscall.ESTALE) || !errors.Is(again, syscall.ESTALE) {
				t.Errorf("%+v: got %v, then %v", c, err, again)
			}
		} else if got, want := readFrom(t, r, int64(c.pause), 1<<20), string(text[c.pause:]); got != want {
			t.Errorf("%+v: got %d bytes, want %d", c, len(got), len(want))
		}
	}
}

// measureFirst measures the values of the first segment, as another view of the log does.
func (l *testLog) measureFirst(t *testing.T) {
	t.Helper()
	if err := l.texts.get(l.Log.Segments()[0], l.Formatter(format.Values)).measure(t.Context(), measureStep, false, nil); err != nil {
		t.Fatal(err)
	}
}

// checkSize checks that a view is as long as a text.
func checkSize(t *testing.T, r *Reader, text string) {
	t.Helper()
	if n, err := r.SizeContext(t.Context()); err != nil || n != int64(len(text)) {
		t.Fatalf("the view has a size of %d, %v, want %d", n, err, len(text))
	}
}

// cleanSegment replaces a segment by another file, as a broker's cleaner does.
func cleanSegment(t *testing.T, d *memdisk.Disk, base int64, content []byte) {
	t.Helper()
	cleaned := segmentPath(base) + layout.SuffixCleaned
	writeFile(t, d, cleaned, content)
	if err := d.Rename(cleaned, segmentPath(base)); err != nil {
		t.Fatal(err)
	}
}
