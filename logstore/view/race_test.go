package view

import (
	"testing"

	"klogfs/internal/testbatch"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// The tests of this file stop a change of a log halfway, where a concurrent reader may see it.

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

// cleanSegment replaces a segment by another file, as a broker's cleaner does.
func cleanSegment(t *testing.T, d *memdisk.Disk, base int64, content []byte) {
	t.Helper()
	cleaned := segmentPath(base) + layout.SuffixCleaned
	writeFile(t, d, cleaned, content)
	if err := d.Rename(cleaned, segmentPath(base)); err != nil {
		t.Fatal(err)
	}
}

// refresh reads the changes of a broker.
func (l *testLog) refresh(t testing.TB) {
	t.Helper()
	if err := l.Log.Refresh(); err != nil {
		t.Fatal(err)
	}
}
