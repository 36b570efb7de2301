package files

import (
	"errors"
	"testing"

	"klogfs/logstore/disk"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

// openDisk counts the files that are open.
type openDisk struct {
	disk.FS
	open int
}

func (d *openDisk) Open(name string) (disk.File, error) {
	f, err := d.FS.Open(name)
	if err != nil {
		return nil, err
	}
	d.open++
	return &openFile{f, d}, nil
}

type openFile struct {
	disk.File
	d *openDisk
}

func (f *openFile) Close() error {
	f.d.open--
	return f.File.Close()
}

func newDisk(t *testing.T, names ...string) *openDisk {
	t.Helper()
	d := &openDisk{FS: memdisk.New()}
	for _, name := range names {
		if err := layout.WriteFile(d, name, []byte(name), false); err != nil {
			t.Fatal(err)
		}
	}
	return d
}

func acquire(t *testing.T, h *Handle) disk.File {
	t.Helper()
	f, err := h.Acquire()
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func TestCacheBounds(t *testing.T) {
	names := []string{"/a", "/b", "/c", "/d"}
	d := newDisk(t, names...)
	c := NewCache(d, 2)
	var handles []*Handle
	for i, name := range names {
		h := c.Handle(name, false)
		handles = append(handles, h)
		acquire(t, h)
		if d.open != i+1 {
			t.Errorf("%d files are open while %d are in use", d.open, i+1)
		}
	}
	for _, h := range handles {
		h.Release()
	}
	if d.open != 2 {
		t.Errorf("%d files are open, the limit is 2", d.open)
	}
	for range 2 {
		for _, h := range handles {
			acquire(t, h)
			h.Release()
			if d.open != 2 {
				t.Errorf("%d files are open, the limit is 2", d.open)
			}
		}
	}
	if last := acquire(t, handles[3]); last != acquire(t, handles[3]) || d.open != 2 {
		t.Error("a file that was used last is opened again")
	}
}

func TestRetire(t *testing.T) {
	errCause := errors.New("cause")
	for _, inUse := range []bool{false, true} {
		d := newDisk(t, "/a")
		h := NewCache(d, 2).Handle("/a", false)
		f := acquire(t, h)
		if !inUse {
			h.Release()
		}
		if err := h.Retire(errCause); err != nil {
			t.Error(err)
		}
		if _, err := h.Acquire(); !errors.Is(err, errCause) {
			t.Errorf("a retired file is opened: %v", err)
		}
		if inUse {
			if _, err := f.ReadAt(make([]byte, 1), 0); err != nil || d.open != 1 {
				t.Errorf("a file in use is closed: %v", err)
			}
			h.Release()
		}
		if d.open != 0 {
			t.Errorf("the file stays open; it was in use: %t", inUse)
		}
	}
}

func TestClose(t *testing.T) {
	d := newDisk(t, "/a", "/b")
	c := NewCache(d, 2)
	inUse, idle := c.Handle("/a", false), c.Handle("/b", false)
	acquire(t, inUse)
	acquire(t, idle)
	idle.Release()
	c.Close()
	if d.open != 1 {
		t.Errorf("%d files are open, and one is in use", d.open)
	}
	acquire(t, idle)
	idle.Release()
	inUse.Release()
	if d.open != 0 {
		t.Errorf("%d files stay open", d.open)
	}
}

func TestWasReplaced(t *testing.T) {
	d := newDisk(t, "/a", "/b")
	listed, err := d.Stat("/a")
	if err != nil {
		t.Fatal(err)
	}
	h := NewCache(d, 0).Handle("/a", false) // opens the file again for each use
	h.WasReplaced = func(info disk.Info) bool { return info.Inode != listed.Inode }
	acquire(t, h)
	h.Release()
	if err := d.Rename("/b", "/a"); err != nil {
		t.Fatal(err)
	}
	if _, err := h.Acquire(); !errors.Is(err, layout.ErrDeleted) {
		t.Errorf("another file is opened: %v", err)
	}
	if err := d.Remove("/a"); err != nil {
		t.Fatal(err)
	}
	if _, err := h.Acquire(); !errors.Is(err, layout.ErrDeleted) {
		t.Errorf("a missing file is opened: %v", err)
	}
	if err := Sync(h); err != nil {
		t.Errorf("sync of a deleted file: %v", err)
	}
	if d.open != 0 {
		t.Errorf("%d files stay open", d.open)
	}
}

func TestMoveAndTrim(t *testing.T) {
	d := newDisk(t, "/name")
	h := NewCache(d, 1).Handle("/name", true)
	if err := errors.Join(Trim(h, 9), Trim(h, 3), h.Rename("/moved"), Sync(h)); err != nil {
		t.Fatal(err)
	}
	if got, err := layout.ReadFile(d, "/moved"); err != nil || string(got) != "/na" {
		t.Errorf("%q, %v", got, err)
	}
}
