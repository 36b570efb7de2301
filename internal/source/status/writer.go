package status

import (
	"errors"
	"io/fs"

	"klogfs/logstore/disk"
	"klogfs/logstore/logdir"
)

// HasWriter reports whether another process may write to a log directory. Its lock decides, and in a bucket the mirror's
// status. If neither can be read, it may.
func HasWriter(d disk.FS, dir string) bool {
	locked, err := logdir.HasLock(d, dir)
	if !errors.Is(err, errors.ErrUnsupported) {
		return locked || err != nil
	}
	s, err := Read(d, logdir.WritersDir(d, dir))
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist) // without one, no mirror has run
	}
	return s.Running
}
