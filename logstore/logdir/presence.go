package logdir

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync/atomic"

	"klogfs/internal/base/location"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// landmarks are the files that a log directory never loses, whatever happens to its partitions.
var landmarks = [...]string{layout.MetaPropertiesFile, layout.MarkerFile}

// presence is what CheckPresent has seen of a directory.
type presence struct {
	had [len(landmarks)]atomic.Bool
	// inode is the directory's inode number at the first call, or 0 before that.
	inode atomic.Uint64
	// claimed is meta.properties of our own directory. While it is open, no other file can get its inode number.
	claimed atomic.Pointer[disk.File]
	// isSuspect is set when a check has failed, until CheckWritable succeeds.
	isSuspect atomic.Bool
}

// CheckPresent returns an error if the directory can't be read, or has lost meta.properties or the marker file since an earlier
// call. Then its disk was unmounted, or somebody has moved or emptied it, and a missing partition wasn't deleted. The error
// never matches fs.ErrNotExist, which callers take for a deletion.
func (d *Dir) CheckPresent() error {
	err := d.findLandmarks()
	if errors.Is(err, fs.ErrNotExist) {
		err = errors.New("it was moved or deleted")
	}
	if err != nil {
		d.presence.isSuspect.Store(true)
		return fmt.Errorf("log directory %s can't be read: %w", location.Show(d.Path), err)
	}
	return nil
}

// CheckWritable is like CheckPresent, but also returns an error if other files have replaced those of our own directory, even
// copies of them. Appends would go to the old files, which are still open.
func (d *Dir) CheckWritable() error {
	err := d.CheckPresent()
	if err == nil && d.wasReplaced() {
		err = fmt.Errorf("log directory %s has other files than those that klogfs has open: start klogfs again", location.Show(d.Path))
	}
	d.presence.isSuspect.Store(err != nil)
	return err
}

// Absent is like CheckWritable, but looks at the disk only after a check has failed.
func (d *Dir) Absent() error {
	if !d.presence.isSuspect.Load() {
		return nil
	}
	return d.CheckWritable()
}

// holdIdentity opens meta.properties until Unlock. klogfs never replaces that file.
func (d *Dir) holdIdentity() error {
	f, err := d.disk.Open(filepath.Join(d.Path, layout.MetaPropertiesFile))
	if err == nil {
		d.presence.claimed.Store(&f)
	}
	return err
}

func (d *Dir) releaseIdentity() {
	if f := d.presence.claimed.Swap(nil); f != nil {
		_ = (*f).Close() // it was only read
	}
}

func (d *Dir) wasReplaced() bool {
	f := d.presence.claimed.Load()
	if f == nil {
		return false
	}
	held, heldErr := (*f).Stat()
	named, namedErr := d.disk.Stat(filepath.Join(d.Path, layout.MetaPropertiesFile))
	if heldErr != nil || namedErr != nil {
		return true
	}
	// Another disk may use the same inode number.
	return !held.ModTime.Equal(named.ModTime) || held.Inode != named.Inode && !d.Renumbered()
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
