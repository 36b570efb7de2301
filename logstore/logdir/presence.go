package logdir

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync/atomic"

	"klogfs/internal/base/location"
	"klogfs/logstore/layout"
)

// landmarks are the files that a log directory never loses, whatever happens to its partitions.
var landmarks = [...]string{layout.MetaPropertiesFile, layout.MarkerFile}

// presence is what CheckPresent has seen of a directory.
type presence struct {
	had [len(landmarks)]atomic.Bool
	// inode is the directory's inode number at the first call, or 0 before that.
	inode atomic.Uint64
	// isAbsent is set if the last call has failed.
	isAbsent atomic.Bool
}

// CheckPresent returns an error if the directory can't be read, or has lost meta.properties or the marker file since an earlier
// call. Then its disk was unmounted, or somebody has moved or emptied it, and a missing partition wasn't deleted. The error
// never matches fs.ErrNotExist, which callers take for a deletion.
func (d *Dir) CheckPresent() error {
	err := d.findLandmarks()
	d.presence.isAbsent.Store(err != nil)
	if errors.Is(err, fs.ErrNotExist) {
		err = errors.New("it was moved or deleted")
	}
	if err != nil {
		return fmt.Errorf("log directory %s can't be read: %w", location.Show(d.Path), err)
	}
	return nil
}

// Absent is like CheckPresent, but looks at the disk only if the last look has failed.
func (d *Dir) Absent() error {
	if !d.presence.isAbsent.Load() {
		return nil
	}
	return d.CheckPresent()
}

func (d *Dir) findLandmarks() error {
	dir, err := d.disk.Stat(d.Path)
	if err != nil {
		return err
	}
	d.presence.inode.CompareAndSwap(0, dir.Inode)
	found := false
	for i, name := range landmarks {
		had := d.presence.had[i].Load() // first, because another call may see a new file meanwhile
		_, err := d.disk.Stat(filepath.Join(d.Path, name))
		switch {
		case err == nil:
			d.presence.had[i].Store(true)
			found = true
		case !errors.Is(err, fs.ErrNotExist):
			return err
		case had:
			return fmt.Errorf("it has lost its %s: mount its disk, or put its files back", name)
		}
	}
	if found || d.New || dir.Inode == d.presence.inode.Load() {
		return nil
	}
	// A directory with only partitions has no landmark. Its empty mount point is another directory.
	kind, err := Identify(d.disk, d.Path)
	if err == nil && kind == Empty {
		return errors.New("an empty directory has replaced it: mount its disk, or put it back")
	}
	return err
}
