package storetest

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

// TestIndexOfReplacedSegment rebuilds the index of a segment while the cleaner replaces the
// segment. The index must not be created again after that.
func TestIndexOfReplacedSegment(t *testing.T) {
	t.Parallel()
	d := new(faultDisk)
	s := openStore(t, t.TempDir(), logstore.Options{Disk: d, Config: config.Server{"log.cleaner.enable": "false"}})
	p := teststore.NewTopic(t, s, "t", teststore.Compacted("segment.bytes", "500"))
	for i := range 40 {
		teststore.Put(t, p, fmt.Sprint("k", i%3), fmt.Sprint("v", i))
	}
	teststore.Roll(t, p)
	if err := s.AlterTopic("t", teststore.Compacted("segment.bytes", "100000")); err != nil { // so one segment replaces all
		t.Fatal(err)
	}
	second := p.Views.Log.Segments()[1]
	index := second.Path(layout.SuffixOffset)
	offsets, err1 := second.ReadIndex(layout.SuffixOffset)
	times, err2 := second.ReadIndex(layout.SuffixTime)
	if err := errors.Join(err1, err2, os.Truncate(index, 1)); err != nil { // so there is something to repair
		t.Fatal(err)
	}
	begun, deleted, kept := make(chan struct{}), make(chan struct{}), make(chan struct{})
	var rebuild, begin, end sync.Once
	d.set(func(op, name string) error {
		switch {
		case op == "rename" && strings.HasSuffix(name, layout.SuffixDeleted):
			rebuild.Do(func() {
				go func() {
					defer close(kept)
					defer begin.Do(func() { close(begun) })
					p.Views.Log.Env.Rebuilt(second, offsets, times)
				}()
				<-begun
			})
		case op == "create" && strings.HasPrefix(name, strings.TrimSuffix(index, layout.SuffixOffset)) && strings.HasSuffix(name, layout.SuffixTemp):
			begin.Do(func() { close(begun) })
			<-deleted
		case op == "rename" && name == p.Views.Log.Path(layout.SegmentFile(0, layout.SuffixLog)):
			end.Do(func() { close(deleted) })
		}
		return nil
	})
	compact(t, p)
	<-kept
	if _, err := os.Stat(index); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the index of a deleted segment exists: %v", err)
	}
}

// swapDisk calls a function before a file is opened.
type swapDisk struct {
	disk.FS
	before func(name string)
}

func (d *swapDisk) Edit(name string) (disk.File, error) {
	if d.before != nil {
		d.before(name)
	}
	return d.FS.Edit(name)
}

// TestReplacedWhileOpened checks that when a segment's file is opened, it is never the file that
// has replaced it.
func TestReplacedWhileOpened(t *testing.T) {
	d := &swapDisk{FS: memdisk.New()}
	s := openStore(t, "/log", logstore.Options{Disk: d, MaxOpenFiles: 1})
	p := teststore.NewTopic(t, s, "t", nil)
	teststore.Produce(t, p, "old")
	teststore.Produce(t, teststore.NewTopic(t, s, "other", nil), "x") // this closes the file of the first topic
	old := p.Views.Log.Segments()[0]
	d.before = func(string) {
		d.before = nil
		replaced := make(chan struct{})
		go func() { // in another goroutine, because this one opens a file
			defer close(replaced)
			if err := s.DeleteTopic("t"); err != nil {
				t.Error(err)
			}
			teststore.Produce(t, teststore.NewTopic(t, s, "t", nil), "new")
		}()
		<-replaced
	}
	h, err := old.Header(0)
	if d.before != nil || !errors.Is(err, layout.ErrDeleted) {
		t.Errorf("%+v, %v", h, err)
	}
}

// TestInterruptedCleaning reads logs after their cleaning was interrupted, in the directory of a broker and in a writable
// store. A complete swap file replaces the segments that it covers. Incomplete ones, and files that were being created or
// deleted, are ignored. So is a swap file of an unfinished split. A writable store also renames a complete swap file.
func TestInterruptedCleaning(t *testing.T) {
	t.Parallel()
	old := testbatch.Log(t, 0, 100, "old")
	second := testbatch.Log(t, 100, 151, "old")
	third := testbatch.Log(t, 151, 160, "v")
	swap := testbatch.Cleaned(t, 40, 1000, 110, "kept-a", "kept-b") // offsets 40 to 150
	torn := swap[:len(swap)-3]
	all := testbatch.Lines(0, 100, "old") + testbatch.Lines(100, 151, "old") + testbatch.Lines(151, 160, "v")
	for _, tc := range []struct {
		name  string
		files map[string][]byte
		want  string
		names []string // of the raw log files
	}{
		{"a complete file", map[string][]byte{"0.log.swap": swap}, "kept-a\nkept-b\n" + testbatch.Lines(151, 160, "v"), []string{"0.log", "151.log"}},
		{"an empty file", map[string][]byte{"0.log.swap": nil}, all, nil},
		{"a truncated file", map[string][]byte{"0.log.swap": torn}, all, nil},
		{"a file being created", map[string][]byte{"0.log.cleaned": swap}, all, nil},
		{"an interrupted split", map[string][]byte{"0.log.cleaned": nil, "100.log.swap": swap}, all, nil},
		{"deleted files", map[string][]byte{"0.log.deleted": swap, "500.log.deleted": swap}, all, nil},
	} {
		b := teststore.NewBroker(t, old)
		b.Write(100, second)
		b.Write(151, third)
		for name, content := range tc.files {
			base, suffix, _ := cutName(name)
			fixture.WriteFile(t, filepath.Join(b.Dir, "p-0", layout.SegmentFile(base, suffix)), content)
		}
		s := openStore(t, b.Dir, logstore.Options{ReadOnly: true})
		if got := b.Values(s); got != tc.want {
			t.Errorf("%s: values have %d bytes, want %d", tc.name, len(got), len(tc.want))
		}
		if tc.names != nil {
			checkRawLogs(t, teststore.Partition(t, s, "p-0"), tc.names)
		}
		checkAdopted(t, b.Dir, tc.name, tc.want)
	}
}

func cutName(name string) (int64, string, bool) {
	dot := 0
	for name[dot] != '.' {
		dot++
	}
	var base int64
	for _, c := range name[:dot] {
		base = base*10 + int64(c-'0')
	}
	return base, name[dot:], true
}

func checkRawLogs(t *testing.T, p *logstore.Partition, want []string) {
	t.Helper()
	files, err := p.RawFiles()
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, f := range files {
		if base, suffix, ok := layout.ParseSegmentFile(f.Name); ok && suffix == layout.SuffixLog {
			got = append(got, f.Name)
			r, err := p.OpenRaw(f.Name)
			if err != nil {
				t.Fatal(err)
			}
			if r.Size() != f.Size || base < 0 {
				t.Errorf("%s has %d bytes open, %d listed", f.Name, r.Size(), f.Size)
			}
			r.Close()
		}
	}
	if len(got) != len(want) {
		t.Fatalf("raw has %v, want %v", got, want)
	}
	for i, name := range want {
		base, suffix, _ := cutName(name)
		if got[i] != layout.SegmentFile(base, suffix) {
			t.Errorf("raw has %v, want %v", got, want)
		}
	}
}

// checkAdopted moves the partition to a writable store and opens it there.
func checkAdopted(t *testing.T, dir, name, want string) {
	t.Helper()
	own := t.TempDir()
	s := openStore(t, own, logstore.Options{})
	teststore.NewTopic(t, s, "p", nil)
	teststore.Close(t, s)
	if err := os.RemoveAll(filepath.Join(own, "p-0")); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(filepath.Join(dir, "p-0"), filepath.Join(own, "p-0")); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		s := openStore(t, own, logstore.Options{})
		if got := teststore.Text(t, teststore.Partition(t, s, "p-0"), format.Values); got != want {
			t.Errorf("%s, in a writable store: values have %d bytes, want %d", name, len(got), len(want))
		}
		teststore.Close(t, s)
	}
}
