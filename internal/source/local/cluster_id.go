package local

import (
	"path/filepath"

	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// ClusterID returns the ID of a directory's cluster. It is empty for an old broker, or a copy of only the logs.
func ClusterID(d disk.FS, dir string, kind logdir.Kind) (string, error) {
	if kind == logdir.Mirror {
		file, err := layout.ReadFile(d, filepath.Join(dir, layout.MirrorFile))
		if err != nil {
			return "", err
		}
		mirror, err := layout.ParseMirror(file)
		return mirror.ClusterID, err
	}
	file, err := layout.ReadFile(d, filepath.Join(dir, layout.MetaPropertiesFile))
	return layout.Property(file, "cluster.id="), layout.IgnoreMissing(err)
}

// readOrigin returns the ID of the cluster of a broker's disk or a mirror. The records of an own store can be from anywhere.
func (s *Store) readOrigin() string {
	for _, dir := range s.LogDirs() {
		kind, err := logdir.Identify(s.Disk, dir)
		if err != nil || kind == logdir.Own {
			continue
		}
		id, err := ClusterID(s.Disk, dir, kind)
		if err == nil && id != "" {
			return id
		}
	}
	return ""
}
