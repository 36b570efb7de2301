package backup

import (
	"encoding/json"
	"path/filepath"

	"klogfs/internal/source/status"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// InUse reports whether another process may write to one of some log directories. A directory's lock decides, and in a bucket the
// mirror's status. If a lock can't be read, the backup counts as in use, and doubt is the reason.
func (m Medium) InUse(dirs []string) (inUse bool, doubt error) {
	for _, dir := range dirs {
		has, err := m.hasWriter(dir)
		if err != nil {
			doubt = err
		} else if has {
			return true, nil
		}
	}
	return doubt != nil, doubt
}

func (m Medium) hasWriter(dir string) (bool, error) {
	if !m.IsBucket() {
		return logdir.HasLock(m.Disk(), dir)
	}
	s, err := status.Read(m.Disk(), logdir.WritersDir(m.Disk(), dir)) // without one, no mirror has run
	return err == nil && s.Running, nil
}

// MayBeStalled reports whether the mirror of a bucket hasn't said that it has stopped, however long ago that was. No lock
// tells whether it is dead, or has records that it can't commit.
func (m Medium) MayBeStalled(dir string) bool {
	if !m.IsBucket() {
		return false
	}
	var written status.Status
	file, err := layout.ReadFile(m.Disk(), filepath.Join(logdir.WritersDir(m.Disk(), dir), layout.MirrorStatusFile))
	if err == nil {
		err = json.Unmarshal(file, &written)
	}
	return err != nil || written.Running
}
