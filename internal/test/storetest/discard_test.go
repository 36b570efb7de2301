package storetest

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// TestDiscardCorrupt damages durable batches and discards them. All other records keep their
// offsets, the log ends at the same offset, and has no damage.
func TestDiscardCorrupt(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "store")
	s := openStore(t, dir, logstore.Options{})
	p := teststore.NewTopic(t, s, "t", map[string]string{"segment.bytes": "400"})
	const records = 15
	for i := range records {
		teststore.Produce(t, p, fmt.Sprintf("record %d of the log, which is a batch of its own", i))
	}
	teststore.Close(t, s)
	if n := len(p.Views.Log.Segments()); n != 5 {
		t.Fatalf("%d segments", n)
	}
	for _, place := range fixture.Size([]int64{70}, []int64{17, 21, 26, 70}) { // checksum, attributes, last offset delta, record
		for first := range int64(records) {
			for _, n := range []int64{1, 3} {
				t.Run(fmt.Sprintf("byte=%d/offset=%d/batches=%d", place, first, n), func(t *testing.T) {
					copied := filepath.Join(t.TempDir(), "store")
					if err := os.CopyFS(copied, os.DirFS(dir)); err != nil {
						t.Fatal(err)
					}
					last := min(first+n, records)
					for offset := first; offset < last; offset++ {
						damageRecord(t, copied, offset, place)
					}
					checkDiscard(t, copied, first, last, records)
				})
			}
		}
	}
}

// damageRecord changes a byte of the batch of a record. Each segment has three batches.
func damageRecord(t *testing.T, dir string, offset, place int64) {
	t.Helper()
	const perSegment = 3
	name := filepath.Join(dir, "t-0", layout.SegmentFile(offset/perSegment*perSegment, layout.SuffixLog))
	f, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	pos := int64(0)
	for range offset % perSegment {
		var b [12]byte
		if _, err := f.ReadAt(b[:], pos); err != nil {
			t.Fatal(err)
		}
		pos += batch.LogOverhead + int64(b[11]) // all are shorter than 256 bytes
	}
	changeByte(t, name, pos+place)
}

func checkDiscard(t *testing.T, dir string, first, last, records int64) {
	t.Helper()
	s := mustOpen(t, dir, logstore.Options{Disk: new(faultDisk)})
	d, err := teststore.Partition(t, s, "t-0").DiscardCorrupt()
	if err != nil || d.Offsets != last-first || d.Stretches == 0 {
		t.Fatalf("%+v, %v", d, err)
	}
	if err := s.Close(); err != nil && !errors.Is(err, partition.ErrOffline) {
		t.Fatal(err)
	}
	s = openStore(t, dir, logstore.Options{})
	p := teststore.Partition(t, s, "t-0")
	for offset := range records {
		l, err := p.Locate(offset)
		if gone := offset >= first && offset < last; gone != errors.Is(err, layout.ErrNoRecord) || !gone && err != nil {
			t.Errorf("offset %d: %+v, %v", offset, l, err)
		}
	}
	teststore.Produce(t, p, "next")
	if got := teststore.Value(t, p, records); got != "next" {
		t.Errorf("the next record is %q", got)
	}
	teststore.Close(t, s)
	if found := damageIn(t, dir); len(found) > 0 {
		t.Errorf("found %v", found)
	}
}

// TestDiscardCorrectsLengths checks that a batch with a wrong length or format version keeps its
// records, and is corrected.
func TestDiscardCorrectsLengths(t *testing.T) {
	for _, place := range []int64{8, 11, 16} {
		dir := t.TempDir()
		s := openStore(t, dir, logstore.Options{})
		teststore.Produce(t, teststore.NewTopic(t, s, "t", nil), "a")
		teststore.Produce(t, teststore.Partition(t, s, "t-0"), "b", "c")
		teststore.Close(t, s)
		name := filepath.Join(dir, "t-0", layout.SegmentFile(0, layout.SuffixLog))
		whole, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		changeByte(t, name, place)
		if found := damageIn(t, dir); len(found) != 1 {
			t.Errorf("byte %d: check finds %v", place, found)
		}
		s = openStore(t, dir, logstore.Options{})
		if d, err := teststore.Partition(t, s, "t-0").DiscardCorrupt(); err != nil || d != (partition.Discarded{Corrected: 1}) {
			t.Errorf("byte %d: %+v, %v", place, d, err)
		}
		teststore.Close(t, s)
		teststore.Close(t, openStore(t, dir, logstore.Options{}))
		if got, err := os.ReadFile(name); err != nil || !bytes.Equal(got, whole) {
			t.Errorf("byte %d: the log differs, %v", place, err)
		}
	}
}

// TestDiscardKeepsEpochs checks that the batch that replaces damage has the leader epoch of its
// offsets.
func TestDiscardKeepsEpochs(t *testing.T) {
	t.Parallel()
	dir := fixture.Unpack(t, "logs")
	name := filepath.Join(dir, "epochs-0", layout.SegmentFile(0, layout.SuffixLog))
	changeByte(t, name, 100) // in the first epoch
	s := openStore(t, dir, logstore.Options{Adopt: true})
	p := teststore.Partition(t, s, "epochs-0")
	end := p.EndOffset()
	if d, err := p.DiscardCorrupt(); err != nil || d.Stretches != 1 {
		t.Fatalf("%+v, %v", d, err)
	}
	teststore.Close(t, s)
	s = openStore(t, dir, logstore.Options{})
	if got := teststore.Partition(t, s, "epochs-0").EndOffset(); got != end {
		t.Errorf("it ends at %d, not at %d", got, end)
	}
	teststore.Close(t, s)
	for _, f := range damageIn(t, dir) {
		if f.TopicPartition == "epochs-0" {
			t.Errorf("%+v", f)
		}
	}
}

// TestOffsetsThatDoNotRise checks that batches whose offsets don't continue those before are
// damage. No record appears twice, and none is before its segment.
func TestOffsetsThatDoNotRise(t *testing.T) {
	a, b := testbatch.Log(t, 0, 3, "a"), testbatch.Log(t, 3, 6, "b")
	for _, c := range []struct {
		name string
		base int64
		log  []byte
		want string
	}{
		{"all of it twice", 0, slices.Concat(a, b, a, b), testbatch.Lines(0, 3, "a") + testbatch.Lines(3, 6, "b")},
		{"the last twice, and more", 0, slices.Concat(a, b, b, testbatch.Log(t, 6, 7, "c")), testbatch.Lines(0, 3, "a") + testbatch.Lines(3, 6, "b") + testbatch.Lines(6, 7, "c")},
		{"overlapping", 0, slices.Concat(a, b, testbatch.Log(t, 5, 6, "c")), testbatch.Lines(0, 3, "a") + testbatch.Lines(3, 6, "b")},
		{"of an earlier segment", 100, slices.Concat(a, b), ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := teststore.NewBroker(t, nil)
			b.Write(c.base, c.log)
			dir := b.Dir
			s := openStore(t, dir, logstore.Options{SkipCorrupt: true})
			for range 3 {
				if got := teststore.Text(t, teststore.Partition(t, s, "p-0"), format.Values); got != c.want {
					t.Errorf("%q, want %q", got, c.want)
				}
			}
			if len(damageIn(t, dir)) == 0 {
				t.Error("no damage")
			}
		})
	}
}
