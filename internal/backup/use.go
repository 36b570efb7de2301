package backup

import (
	"encoding/json"
	"path/filepath"
	"slices"

	"klogfs/internal/backup/aside"
	"klogfs/internal/backup/status"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// InUse reports whether another process writes to one of some log directories.
//
// The directory's lock decides. A bucket has none, and a user may not be allowed to read it. Then a mirror's status decides.
// Any other directory with an unreadable lock counts as in use, because nothing says that it is at rest.
func (m Medium) InUse(dirs []string) bool { return slices.ContainsFunc(dirs, m.hasWriter) }

func (m Medium) hasWriter(dir string) bool {
	dir = m.writersDir(dir)
	if m.IsBucket() {
		s, err := status.Read(m.Disk(), dir)
		return err == nil && s.Running
	}
	locked, err := m.Disk().Locked(filepath.Join(dir, logdir.LockFile))
	if err == nil {
		return locked
	}
	if kind, _ := logdir.Identify(m.Disk(), dir); kind != logdir.Mirror { // a store may have the status of its time as a mirror
		return true
	}
	s, err := status.Read(m.Disk(), dir)
	return err != nil || s.Running
}

// writersDir returns the directory that the writer of a log directory has opened. A mirror adds to the records that it has
// set aside.
func (m Medium) writersDir(dir string) string {
	if root, ok := aside.Parent(m.Disk(), dir); ok && m.HasDeletedEarly(dir) {
		return root
	}
	return dir
}

// MayBeStalled reports whether the mirror of a bucket hasn't said that it has stopped, however long ago that was. No lock
// tells whether it is dead, or has records that it can't commit.
func (m Medium) MayBeStalled(dir string) bool {
	if !m.IsBucket() {
		return false
	}
	var written status.Status
	file, err := layout.ReadFile(m.Disk(), filepath.Join(m.writersDir(dir), layout.MirrorStatusFile))
	if err == nil {
		err = json.Unmarshal(file, &written)
	}
	return err != nil || written.Running
}
