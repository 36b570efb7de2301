package logdir

import (
	"path/filepath"

	"klogfs/internal/base/location"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// A log directory belongs to the process that writes it. One that was set aside belongs to the mirror around it.

// OwningMirror returns the mirror that has set a directory aside. It has the schemas, and may have set aside more of the
// topic. ok is false for any other directory, and for one that was moved out of its mirror.
func OwningMirror(d disk.FS, dir string) (root string, ok bool) {
	dir, err := location.Abs(dir)
	if _, aside := layout.ParseAsideName(filepath.Base(dir)); err != nil || !aside {
		return "", false
	}
	root = filepath.Dir(dir)
	_, err = d.Stat(filepath.Join(root, layout.MirrorFile))
	return root, err == nil
}

// WritersDir returns the directory that the writer of a log directory has opened. A mirror adds to the records that the cluster has
// deleted early, but never to a deleted topic.
func WritersDir(d disk.FS, dir string) string {
	root, ok := OwningMirror(d, dir)
	if !ok {
		return dir
	}
	if _, err := d.Stat(filepath.Join(dir, layout.DeletedRecordsFile)); err != nil {
		return dir
	}
	return root
}

// HasLock reports whether a writer of a log directory holds its lock. A bucket has no locks.
func HasLock(d disk.FS, dir string) (bool, error) {
	return d.Locked(filepath.Join(WritersDir(d, dir), LockFile))
}
