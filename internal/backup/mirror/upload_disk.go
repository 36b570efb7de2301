package mirror

import (
	"errors"
	"io"
	"path/filepath"
	"sync"

	"klogfs/internal/base/location"
	"klogfs/logstore/disk"
)

// uploadedDisk is the bucket's file system. It reads from the directory what that has, too, so that nothing is downloaded.
type uploadedDisk struct {
	disk.FS
	// originals has them by the inodes of their copies.
	originals map[uint64]*original
}

// original is a local file. Its copy begins with the same bytes.
type original struct {
	path string
	// mu guards same, which is the number of these bytes.
	mu   sync.Mutex
	same int64
}

// lower records that the copy changes from a position on.
func (o *original) lower(position int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.same = min(o.same, position)
}

func (o *original) has(end int64) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return end <= o.same
}

func newUploadedDisk(u *Upload) *uploadedDisk {
	d := &uploadedDisk{FS: u.bucket.spool, originals: map[uint64]*original{}}
	for inode, f := range u.copies {
		d.originals[inode] = &original{path: filepath.Join(u.source.dir, f.path), same: f.Size}
	}
	return d
}

// Open implements disk.FS.
func (d *uploadedDisk) Open(name string) (disk.File, error) { return d.wrap(d.FS.Open(name)) }

// Edit implements disk.FS.
func (d *uploadedDisk) Edit(name string) (disk.File, error) { return d.wrap(d.FS.Edit(name)) }

// Create implements disk.FS.
func (d *uploadedDisk) Create(name string) (disk.File, error) { return d.wrap(d.FS.Create(name)) }

func (d *uploadedDisk) wrap(f disk.File, err error) (disk.File, error) {
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	o := d.originals[info.Inode]
	if o == nil {
		return f, nil
	}
	local, err := machine.Open(o.path)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &uploadedFile{File: f, original: o, local: local}, nil
}

// bucketDisk is an uploadedDisk that the engine knows to be a bucket.
type bucketDisk struct{ *uploadedDisk }

// InBucket reports whether a name is in the bucket.
func (bucketDisk) InBucket(name string) bool { return location.IsBucket(name) }

type uploadedFile struct {
	disk.File
	original *original
	local    disk.File
}

// ReadAt implements disk.File.
func (f *uploadedFile) ReadAt(p []byte, off int64) (int, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	n := max(min(int64(len(p)), info.Size-off), 0)
	if n == 0 || !f.original.has(off+n) {
		return f.File.ReadAt(p, off)
	}
	read, err := f.local.ReadAt(p[:n], off)
	if err == nil && read < len(p) {
		err = io.EOF
	}
	return read, err
}

// WriteAt implements disk.File.
func (f *uploadedFile) WriteAt(p []byte, off int64) (int, error) {
	f.original.lower(off)
	return f.File.WriteAt(p, off)
}

// Truncate implements disk.File.
func (f *uploadedFile) Truncate(size int64) error {
	f.original.lower(size)
	return f.File.Truncate(size)
}

// Close implements disk.File.
func (f *uploadedFile) Close() error { return errors.Join(f.File.Close(), f.local.Close()) }
