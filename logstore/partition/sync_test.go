package partition

import (
	"strings"
	"testing"

	"klogfs/logstore/disk"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// syncDisk calls a function before the log file of a segment is synced.
type syncDisk struct {
	disk.FS
	before func()
}

func (d *syncDisk) Edit(name string) (disk.File, error) {
	f, err := d.FS.Edit(name)
	if err == nil && strings.HasSuffix(name, layout.SuffixLog) {
		f = syncFile{f, d}
	}
	return f, err
}

type syncFile struct {
	disk.File
	disk *syncDisk
}

func (f syncFile) Sync() error {
	f.disk.before()
	return f.File.Sync()
}

// onSeal is an Observer that is called when a segment is sealed.
type onSeal struct {
	ignoreChanges
	sealed func()
}

func (o onSeal) Sealed(*segment.Segment) { o.sealed() }

// TestSyncDuringRoll syncs a log while it is rolled: the last segment is sealed, but the next one isn't in the
// list yet. An earlier sync, which began before the last append, has already synced the sealed segment.
func TestSyncDuringRoll(t *testing.T) {
	d := &syncDisk{FS: memdisk.New(), before: func() {}}
	p := openStore(t, "/log", options{disk: d}).log(t, "t-0")
	put(t, p, "a")
	if err := p.Roll(); err != nil { // so that the first sync has two segments to sync
		t.Fatal(err)
	}
	put(t, p, "b")

	began, sealed, first := make(chan bool), make(chan bool), make(chan error)
	d.before = func() {
		d.before = func() {}
		close(began)
		<-sealed
	}
	p.observer = onSeal{sealed: func() {
		close(sealed)
		if err := <-first; err != nil || p.recoveryPoint.Load() != 2 {
			t.Errorf("the first sync: recovery point %d, %v", p.recoveryPoint.Load(), err)
		}
		if err := p.Sync(); err != nil || p.recoveryPoint.Load() != 3 {
			t.Errorf("the second sync: recovery point %d, %v", p.recoveryPoint.Load(), err)
		}
	}}
	go func() { first <- p.Sync() }()
	<-began
	put(t, p, "c")
	if err := p.Roll(); err != nil {
		t.Fatal(err)
	}
}
