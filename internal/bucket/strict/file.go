package strict

import (
	"errors"
	"io"
	"io/fs"
	"syscall"

	"klogfs/internal/bucket/format"
	"klogfs/logstore/disk"
)

// file is an open file of a Disk.
type file struct {
	disk.File
	disk *Disk
	name string
	// ofSegment is set for a log, an index or a producer snapshot.
	ofSegment bool
}

// ReadAt implements disk.File.
func (f *file) ReadAt(p []byte, off int64) (done int, _ error) {
	for {
		if err := f.disk.Err(); err != nil {
			return done, err
		}
		n, err := f.File.ReadAt(p[done:], off+int64(done))
		done += n
		f.disk.note(f.name, off+int64(done), err)
		var extent interface{ DamagedBytes() int64 }
		if !f.ofSegment || !errors.Is(err, format.ErrDamaged) || !errors.As(err, &extent) || extent.DamagedBytes() <= 0 {
			return done, err
		}
		end := min(int64(done)+extent.DamagedBytes(), int64(len(p)))
		for ; int64(done) < end; done++ {
			p[done] = 0xFF
		}
		if done == len(p) {
			return done, nil
		}
	}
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
