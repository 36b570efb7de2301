package bucket

import (
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"sync/atomic"
	"syscall"

	"klogfs/internal/bucket/format"
	"klogfs/logstore/disk"
)

// file is an open file. It follows its inode through newer states. Once it has left its directory at the root, it keeps the
// content that it had when it was last used.
type file struct {
	d        *Disk
	name     string
	version  atomic.Pointer[version]
	isClosed atomic.Bool
}

// A version is a file in one state.
type version struct {
	*format.File
	state int64
	path  string
	// top is the inode number of the directory at the root that has the file, or 0.
	top       uint64
	isRemoved bool
}

func newFile(d *Disk, name string, t *tree, path string, f *format.File) *file {
	top, _, _ := t.findDir(topOf(path))
	opened := &file{d: d, name: name}
	opened.version.Store(&version{File: f, state: t.Number, path: path, top: top.Inode})
	return opened
}

// use calls a function with the current version.
func (f *file) use(operation string, action func(*format.File) error) error {
	if f.isClosed.Load() {
		return pathError(operation, f.name, fs.ErrClosed)
	}
	err := f.d.inCurrentState(func(t *tree) (int64, error) {
		v, err := f.versionIn(t)
		if err != nil {
			return t.Number, err
		}
		return v.state, action(v.File)
	})
	if errors.Is(err, io.EOF) {
		return io.EOF
	}
	return pathError(operation, f.name, err)
}

func (f *file) versionIn(t *tree) (*version, error) {
	for {
		old := f.version.Load()
		if old.state >= t.Number || old.isRemoved {
			return old, nil
		}
		next := *old
		path, found, err := f.d.findInode(t, old)
		switch {
		case err != nil:
			return nil, err
		case found == nil:
			next.isRemoved = true
		default:
			next.File = found
			next.path = path
			next.state = t.Number
		}
		f.version.CompareAndSwap(old, &next)
	}
}

// findInode looks for the file of an earlier version. It or its directory may have been renamed.
func (d *Disk) findInode(t *tree, old *version) (string, *format.File, error) {
	files := t.Files
	if old.top != 0 {
		index, found := t.shardWith(topOf(old.path), old.top)
		if !found {
			return "", nil, nil
		}
		s, err := d.shard(t, index)
		if err != nil {
			return "", nil, err
		}
		files = s.files
	}
	if f := files[old.path]; f != nil && f.Inode == old.Inode {
		return old.path, f, nil
	}
	for path, f := range files {
		if f.Inode == old.Inode {
			return path, f, nil
		}
	}
	return "", nil, nil
}

// shardWith returns the index of the shard that has the directory with an inode number. name is the last one that it had.
func (t *tree) shardWith(name string, inode uint64) (index int, found bool) {
	if dir, index, _ := t.findDir(name); dir.Inode == inode {
		return index, true
	}
	for i := range t.Shards {
		for _, dir := range t.Shards[i].Dirs {
			if dir.Inode == inode {
				return i, true
			}
		}
	}
	return 0, false
}

// ReadAt implements disk.File.
func (f *file) ReadAt(p []byte, off int64) (n int, _ error) {
	err := f.use("read", func(current *format.File) (err error) {
		n, err = f.d.blocks.ReadAt(f.d.ctx, current, p, off)
		return err
	})
	return n, err
}

// Stat implements disk.File.
func (f *file) Stat() (info disk.Info, _ error) {
	err := f.use("stat", func(current *format.File) error {
		info = describeFile(filepath.Base(f.name), current)
		return nil
	})
	return info, err
}

// NextData returns off, because a backup has no holes.
func (f *file) NextData(off int64) (int64, error) { return off, nil }

// Fd implements disk.File.
func (f *file) Fd() int { return -1 }

// Close implements disk.File.
func (f *file) Close() error {
	if f.isClosed.Swap(true) {
		return pathError("close", f.name, fs.ErrClosed)
	}
	return nil
}

// WriteAt implements disk.File.
func (f *file) WriteAt([]byte, int64) (int, error) {
	return 0, pathError("write", f.name, syscall.EROFS)
}

// Truncate implements disk.File.
func (f *file) Truncate(int64) error { return pathError("truncate", f.name, syscall.EROFS) }

// Sync has nothing to do.
func (f *file) Sync() error { return nil }
