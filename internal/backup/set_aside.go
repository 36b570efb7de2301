package backup

import (
	"path/filepath"
	"slices"
	"strings"

	"klogfs/internal/backup/aside"
	"klogfs/internal/base/location"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// SetAsideFrom returns what was set aside from a backup. If that was itself set aside, these are the other directories of its topic.
func (m Medium) SetAsideFrom(dir string) ([]aside.Entry, error) {
	root, ok := logdir.OwningMirror(m.Disk(), dir)
	if !ok {
		return aside.List(m.Disk(), dir)
	}
	own, err := location.Abs(dir)
	if err != nil {
		return nil, err
	}
	entries, err := aside.List(m.Disk(), root)
	return slices.DeleteFunc(entries, func(e aside.Entry) bool {
		return e.Dir == own || !m.HasTopic(own, e.Topic)
	}), err
}

// CopiesOf returns the directories in which a mirror has set a whole topic aside, the oldest first, and the sizes of their logs.
// Empty ones count only if there are no others: a client may have created the topic again.
func (m Medium) CopiesOf(root, topic string) (dirs []string, sizes []uint64) {
	var empty string
	for _, dir := range m.deletedTopics(root) {
		if !m.HasTopic(dir, topic) {
			continue
		}
		size := m.sizeOf(dir, topic)
		if size == 0 {
			empty = dir
		} else {
			dirs, sizes = append(dirs, dir), append(sizes, size)
		}
	}
	if dirs == nil && empty != "" {
		return []string{empty}, []uint64{0}
	}
	return dirs, sizes
}

// deletedTopics returns the directories in which a mirror has set whole topics aside, the oldest of each topic first.
func (m Medium) deletedTopics(root string) (dirs []string) {
	entries, _ := m.Disk().ListDirs(root) // opening the backup reports the errors of all these files
	for _, e := range entries {
		dir := filepath.Join(root, e.Name)
		if _, isAside := layout.ParseAsideName(e.Name); isAside && m.isDeletedTopic(dir) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// isDeletedTopic reports whether a directory that was set aside has a whole topic.
func (m Medium) isDeletedTopic(dir string) bool {
	return m.has(filepath.Join(dir, layout.ClusterFile)) && !m.HasDeletedEarly(dir)
}

// HasDeletedEarly reports whether a log directory has records that a mirror has set aside, because the cluster had deleted them
// early. The next such deletion adds records below the end of its logs.
func (m Medium) HasDeletedEarly(dir string) bool {
	return m.has(filepath.Join(dir, layout.DeletedRecordsFile))
}

// partitionsIn returns the partitions in a log directory.
func (m Medium) partitionsIn(dir string) (all []naming.TopicPartition) {
	entries, _ := m.Disk().ListDirs(dir) // as in deletedTopics
	for _, e := range entries {
		if tp, err := layout.ParseTopicPartition(e.Name); err == nil {
			all = append(all, tp)
		}
	}
	return all
}

// HasTopic reports whether a log directory has the first partition of a topic. Only a listing tells the case of its name.
func (m Medium) HasTopic(dir, topic string) bool {
	first := naming.TopicPartition{Topic: topic}
	return m.has(filepath.Join(dir, first.String())) && slices.Contains(m.partitionsIn(dir), first)
}

// sizeOf returns the size of a topic's logs in a log directory.
func (m Medium) sizeOf(dir, topic string) (size uint64) {
	for _, tp := range m.partitionsIn(dir) {
		if tp.Topic != topic {
			continue
		}
		files, _ := m.Disk().List(filepath.Join(dir, tp.String())) // as in deletedTopics
		for _, f := range files {
			if strings.HasSuffix(f.Name, layout.SuffixLog) {
				size += uint64(f.Size)
			}
		}
	}
	return size
}

// DeletedTopicNames returns the topics that a mirror has set aside as a whole, once for each copy.
func (m Medium) DeletedTopicNames(root string) (names []string) {
	for _, dir := range m.deletedTopics(root) {
		for _, tp := range m.partitionsIn(dir) {
			if tp.Partition == 0 && !coordinator.IsStateTopic(tp.Topic) {
				names = append(names, tp.Topic)
			}
		}
	}
	return names
}

// wasSetAside reports whether a mirror has set a directory aside, even if it was moved since.
func (m Medium) wasSetAside(dir string) bool {
	path, _ := location.Abs(dir) // the store reports the error
	_, hasName := layout.ParseAsideName(filepath.Base(path))
	return hasName || m.HasDeletedEarly(dir)
}
