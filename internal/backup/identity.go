package backup

import (
	"path/filepath"
	"slices"

	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// Kind is the kind of a backup.
type Kind string

// The kinds. A copy of raw/ has the kind of its original.
const (
	KindMirror   Kind = "mirror"
	KindSetAside Kind = "set aside"
	KindStore    Kind = "store"
	KindBroker   Kind = "broker"
	// KindLogs is a directory of partitions, and nothing says where they are from.
	KindLogs Kind = "logs"
)

// Identity says what a backup is, and where it is from.
type Identity struct {
	Kind Kind
	// ClusterIDs has the IDs of the directories, sorted. Each directory of a store has its own.
	ClusterIDs []string
	// Nodes is the number of brokers whose disks the directories are.
	Nodes int
	// Mirror is nil unless the directory has the files of a mirror.
	Mirror *Mirror
}

// Identify reads the files at the root of some log directories. Call it before the logs are opened, so that they have all that a
// mirror's status promises.
func (m Medium) Identify(dirs []string) (id Identity, _ error) {
	kind, err := logdir.Identify(m.Disk(), dirs[0])
	if err != nil {
		return id, err
	}
	switch kind {
	case logdir.Mirror:
		id.Kind = KindMirror
		id.Mirror = m.ReadMirror(dirs[0])
		if id.Mirror.FileErr != nil {
			return id, id.Mirror.FileErr
		}
		id.ClusterIDs = []string{id.Mirror.File.ClusterID}
	case logdir.Own:
		id.Kind = KindStore
		id.ClusterIDs, id.Nodes = m.readProperties(dirs)
	default:
		id.Kind = KindLogs
		id.ClusterIDs, id.Nodes = m.readProperties(dirs)
		if id.Nodes > 0 {
			id.Kind = KindBroker
		}
	}
	if m.wasSetAside(dirs[0]) {
		id.Kind = KindSetAside
	}
	return id, nil
}

func (m Medium) readProperties(dirs []string) (clusterIDs []string, nodes int) {
	nodeIDs := map[string]bool{}
	for _, dir := range dirs {
		file, err := layout.ReadFile(m.Disk(), filepath.Join(dir, layout.MetaPropertiesFile))
		if err != nil {
			continue // the check of the files reports it
		}
		nodeIDs[nodeOf(file)] = true
		if id := layout.Property(file, "cluster.id="); id != "" {
			clusterIDs = append(clusterIDs, id)
		}
	}
	slices.Sort(clusterIDs)
	return slices.Compact(clusterIDs), len(nodeIDs)
}
