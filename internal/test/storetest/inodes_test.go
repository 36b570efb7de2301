package storetest

import (
	"os"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

// renumberingDisk returns another inode number for a file each time, like some network file
// systems.
type renumberingDisk struct {
	disk.OS
	on     atomic.Bool
	number atomic.Uint64
}

func (d *renumberingDisk) describe(info disk.Info) disk.Info {
	if d.on.Load() {
		info.Inode = 1<<40 + d.number.Add(1)
	}
	return info
}

func (d *renumberingDisk) Stat(name string) (disk.Info, error) {
	info, err := d.OS.Stat(name)
	return d.describe(info), err
}

func (d *renumberingDisk) List(name string) ([]disk.Info, error) {
	infos, err := d.OS.List(name)
	for i := range infos {
		infos[i] = d.describe(infos[i])
	}
	return infos, err
}

func (d *renumberingDisk) Open(name string) (disk.File, error) {
	f, err := d.OS.Open(name)
	if err != nil {
		return nil, err
	}
	return renumberingFile{f, d}, nil
}

type renumberingFile struct {
	disk.File
	d *renumberingDisk
}

func (f renumberingFile) Stat() (disk.Info, error) {
	info, err := f.File.Stat()
	return f.d.describe(info), err
}

// within ends the test if f hangs.
func within(t *testing.T, limit time.Duration, f func()) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	select {
	case <-done:
	case <-time.After(limit):
		t.Fatalf("it still runs after %v", limit)
	}
}

// TestChangingInodes reads a broker's log on a file system that changes inode numbers. New records
// are read once, and replaced files are noticed.
func TestChangingInodes(t *testing.T) {
	for name, atStart := range map[string]bool{"from the start": true, "later": false} {
		t.Run(name, func(t *testing.T) {
			d := &renumberingDisk{}
			d.on.Store(atStart)
			b := teststore.NewBroker(t, testbatch.Log(t, 0, 10, "a"))
			b.Write(10, testbatch.Log(t, 10, 20, "a"))
			s := openStore(t, b.Dir, logstore.Options{Disk: d, MaxOpenFiles: 1})
			within(t, time.Minute, func() { checkChangingInodes(t, b, s, d) })
		})
	}
}

func checkChangingInodes(t *testing.T, b *teststore.Broker, s *logstore.Store, d *renumberingDisk) {
	p := teststore.Partition(t, s, "p-0")
	r := p.View(format.Values).Open()
	defer r.Close()
	read := func(pos int64) string {
		got, err := r.Read(pos, 1000)
		if err != nil {
			t.Error(err)
			return ""
		}
		defer got.Release()
		return string(got.B)
	}
	first := read(0)
	if first != testbatch.Lines(0, 20, "a") {
		t.Errorf("read %q", first)
	}
	d.on.Store(true)
	for _, offset := range []int64{5, 15} { // reading one closes the file of the other
		if l, err := p.Locate(offset); err != nil || l.Offset != offset {
			t.Errorf("offset %d: %+v, %v", offset, l, err)
		}
		if l, err := p.OffsetForTime(1000 + offset); err != nil || l.Offset != offset {
			t.Errorf("time of offset %d: %+v, %v", offset, l, err)
		}
	}
	b.Write(10, testbatch.Log(t, 10, 25, "a"))
	if err := p.Refresh(); err != nil {
		t.Error(err)
	}
	if more := read(int64(len(first))); more != testbatch.Lines(20, 25, "a") {
		t.Errorf("after more was appended, read on with %q", more)
	}
	fixture.WriteFile(t, b.Path(0)+layout.SuffixSwap, testbatch.Log(t, 8, 10, "a"))
	if err := os.Rename(b.Path(0)+layout.SuffixSwap, b.Path(0)); err != nil {
		t.Error(err)
	}
	if err := p.Refresh(); err != nil {
		t.Error(err)
	}
	if _, err := p.Locate(5); err == nil {
		t.Error("offset 5 is found after it was compacted away")
	}
	if l, err := p.Locate(8); err != nil || l.Offset != 8 {
		t.Errorf("offset 8 after the cleaning: %+v, %v", l, err)
	}
}

// TestRawFileOfChangingInodes checks that a raw file of a sealed segment has the inode number that
// was returned before.
func TestRawFileOfChangingInodes(t *testing.T) {
	d := &renumberingDisk{}
	d.on.Store(true)
	s := openStore(t, t.TempDir(), logstore.Options{Disk: d, Config: config.Server{"log.segment.bytes": "100"}})
	own := teststore.NewTopic(t, s, "p", nil)
	teststore.Produce(t, own, "a", "b")
	teststore.Produce(t, own, "c", "d")
	b := teststore.NewBroker(t, testbatch.Log(t, 0, 10, "a"))
	b.Write(10, testbatch.Log(t, 10, 20, "a"))
	for _, p := range []*logstore.Partition{own, teststore.Partition(t, openStore(t, b.Dir, logstore.Options{Disk: d}), "p-0")} {
		f, err := p.RawFile(layout.SegmentFile(0, layout.SuffixLog))
		if err != nil || !f.Sealed {
			t.Fatalf("%+v, %v", f, err)
		}
		r, err := p.OpenRaw(f.Name)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		if r.Inode() != f.Inode {
			t.Errorf("writable %t: the file that was opened is number %d, %d was looked up", p.Writable(), r.Inode(), f.Inode)
		}
	}
}
