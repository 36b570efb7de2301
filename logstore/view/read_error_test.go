package view

import (
	"errors"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/disk"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/partition"
)

// readDisk is a disk that calls fail before each read.
type readDisk struct {
	*memdisk.Disk
	fail func(name string, size int) error
}

type readFile struct {
	disk.File
	d    *readDisk
	name string
}

func (d *readDisk) Open(name string) (disk.File, error) {
	f, err := d.Disk.Open(name)
	return readFile{f, d, name}, err
}

func (d *readDisk) Edit(name string) (disk.File, error) {
	f, err := d.Disk.Edit(name)
	return readFile{f, d, name}, err
}

func (f readFile) ReadAt(b []byte, off int64) (int, error) {
	if f.d.fail != nil {
		if err := f.d.fail(f.name, len(b)); err != nil {
			return 0, err
		}
	}
	return f.File.ReadAt(b, off)
}

// TestLargeBatchReadError checks that an error of the disk isn't taken for a damaged batch.
func TestLargeBatchReadError(t *testing.T) {
	d := &readDisk{Disk: memdisk.New()}
	l := newStore(d).open(t, "t", true, map[string]string{"max.message.bytes": "16777216"})
	l.append(t, "first")
	l.append(t, strings.Repeat("x", 5<<20))
	l.append(t, "last")
	failed := false
	d.fail = func(_ string, size int) error {
		if size == batch.HeaderSize && !failed {
			failed = true
			return unix.EIO
		}
		return nil
	}
	c, n := partition.Cursor{Log: l.Log, End: 3}, 0
	defer c.Close()
	for c.Next(func(*batch.Record) { n++ }) {
	}
	if !errors.Is(c.Err, unix.EIO) {
		t.Errorf("%d of 3 records, %v", n, c.Err)
	}
}

// TestBrokerReadError checks that an error of the disk isn't taken for a segment that a broker has
// deleted, and that the read is not repeated many times.
func TestBrokerReadError(t *testing.T) {
	d := &readDisk{Disk: memdisk.New()}
	writeFile(t, d.Disk, segmentPath(0), testbatch.Log(t, 0, 10, "a"))
	writeFile(t, d.Disk, segmentPath(10), testbatch.Log(t, 10, 20, "a"))
	l, reads := newStore(d).open(t, "t", false, nil), 0
	d.fail = func(name string, _ int) error {
		if name != segmentPath(0) {
			return nil
		}
		reads++
		return unix.EIO
	}
	r := l.View(format.Values).Open()
	defer r.Close()
	if _, err := r.Read(0, 100); !errors.Is(err, unix.EIO) || reads > 3 {
		t.Errorf("after %d reads: %v", reads, err)
	}
}

// TestLatestReadError checks that Latest doesn't return an older record if it can't read the last one.
func TestLatestReadError(t *testing.T) {
	d := &readDisk{Disk: memdisk.New()}
	l := newStore(d).open(t, "t", true, nil)
	for range 3 {
		l.append(t, "a")
		if err := l.Log.Roll(); err != nil {
			t.Fatal(err)
		}
	}
	for range 20 { // no records for readers, so Latest looks further back
		l.appendBatch(t, testbatch.Ended(t, batch.ControlCommit, 1, 0, 0, 1000))
	}
	d.fail = func(name string, _ int) error {
		if name == segmentPath(2) {
			return unix.EIO
		}
		return nil
	}
	if found, err := l.Log.Latest(); !errors.Is(err, unix.EIO) {
		t.Errorf("latest is %d, %v", found.Offset, err)
	}
}
