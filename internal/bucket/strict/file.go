package strict

import (
	"io"
	"io/fs"
	"syscall"

	"klogfs/logstore/disk"
)

// file is an open file of a Disk.
type file struct {
	disk.File
	disk *Disk
	name string
}

// ReadAt implements disk.File.
func (f *file) ReadAt(p []byte, off int64) (int, error) {
	if err := f.disk.Err(); err != nil {
		return 0, err
	}
	n, err := f.File.ReadAt(p, off)
	f.disk.note(f.name, off+int64(n), err)
	return n, err
}

// Stat implements disk.File.
func (f *file) Stat() (disk.Info, error) {
	info, err := f.File.Stat()
	f.disk.note(f.name, -1, err)
	return info, err
}

// readOnly has the methods of disk.FS that would write.
type readOnly struct{}

func refuse(name string) error { return &fs.PathError{Op: "write", Path: name, Err: syscall.EROFS} }

// Edit implements disk.FS.
func (readOnly) Edit(name string) (disk.File, error) { return nil, refuse(name) }

// Create implements disk.FS.
func (readOnly) Create(name string) (disk.File, error) { return nil, refuse(name) }

// Lock implements disk.FS.
func (readOnly) Lock(name string) (io.Closer, error) { return nil, refuse(name) }

// Mkdir implements disk.FS.
func (readOnly) Mkdir(name string) error { return refuse(name) }

// Restrict implements disk.FS.
func (readOnly) Restrict(name string) error { return refuse(name) }

// Rename implements disk.FS.
func (readOnly) Rename(name, _ string) error { return refuse(name) }

// Link implements disk.FS.
func (readOnly) Link(name, _ string) error { return refuse(name) }

// Remove implements disk.FS.
func (readOnly) Remove(name string) error { return refuse(name) }

// SyncDir implements disk.FS.
func (readOnly) SyncDir(name string) error { return refuse(name) }

// Free implements disk.FS.
func (readOnly) Free(string) int64 { return 0 }
