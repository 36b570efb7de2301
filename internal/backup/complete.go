package backup

import (
	"path/filepath"
	"slices"

	"klogfs/internal/source/status"
	"klogfs/logstore/layout"
)

// RequireComplete returns status.ErrIncomplete if a mirror among some log directories has never had all of a selected topic. Call
// it before the logs are read.
func (m Medium) RequireComplete(dirs []string, selects func(topic string) bool) error {
	for _, dir := range dirs {
		topics := slices.DeleteFunc(status.IncompleteTopics(m.Disk(), dir), func(name string) bool { return !selects(name) })
		if len(topics) > 0 {
			return status.IncompleteError(topics...)
		}
		if m.hasNotBegun(dir) {
			return status.IncompleteError("any topic")
		}
	}
	return nil
}

// hasNotBegun reports whether a directory is a mirror whose runs have all ended before they knew the cluster's topics.
func (m Medium) hasNotBegun(dir string) bool {
	if m.has(filepath.Join(dir, layout.MirrorStatusFile)) || len(m.partitionsIn(dir)) > 0 {
		return false
	}
	file, err := m.readMirrorFile(dir)
	return err == nil && file.Incomplete == nil
}
