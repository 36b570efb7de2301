package backup

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"

	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// RequireOneBackup returns an error unless some directories are the disks of brokers or of one store. Otherwise the age of
// one would pass for that of the others.
func (m Medium) RequireOneBackup(dirs []string) error {
	if len(dirs) == 1 {
		return nil
	}
	var earlier []part
	for _, dir := range dirs {
		p := readPart(m.Disk(), dir)
		for _, other := range earlier {
			if !p.goesWith(other) {
				return fmt.Errorf("%s and %s aren't parts of one backup: check each by itself", other.dir, dir)
			}
		}
		earlier = append(earlier, p)
	}
	return nil
}

// part is what a log directory tells about the others that it belongs to.
type part struct {
	dir  string
	kind logdir.Kind
	// node is empty if it is unknown. topicIDs are those of a store.
	node                 string
	topicIDs, partitions []string
}

// readPart leaves out what can't be read. The check of the files reports that.
func readPart(d disk.FS, dir string) part {
	p := part{dir: dir}
	p.kind, _ = logdir.Identify(d, dir)
	properties, _ := layout.ReadFile(d, filepath.Join(dir, layout.MetaPropertiesFile))
	p.node = nodeOf(properties)
	file, _ := layout.ReadFile(d, filepath.Join(dir, layout.MarkerFile))
	marker, err := layout.ParseStoreMetadata(file)
	if err == nil {
		for _, t := range marker.Topics {
			p.topicIDs = append(p.topicIDs, t.ID)
		}
	}
	entries, _ := d.ListDirs(dir)
	for _, e := range entries {
		if _, err := layout.ParseTopicPartition(e.Name); err == nil {
			p.partitions = append(p.partitions, e.Name)
		}
	}
	slices.Sort(p.topicIDs)
	slices.Sort(p.partitions)
	return p
}

func nodeOf(properties []byte) string {
	return cmp.Or(layout.Property(properties, "node.id="), layout.Property(properties, "broker.id="))
}

func (p part) goesWith(other part) bool {
	areCopies := p.node == other.node && overlap(p.partitions, other.partitions)
	switch {
	case p.kind != other.kind, p.kind == logdir.Mirror, areCopies:
		return false
	case p.kind == logdir.Own: // each directory of a store lists all topics
		return overlap(p.topicIDs, other.topicIDs) || p.topicIDs == nil && other.topicIDs == nil
	}
	return p.node != "" && other.node != ""
}

// overlap reports whether two sorted lists have a common entry.
func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(entry string) bool {
		_, found := slices.BinarySearch(b, entry)
		return found
	})
}
