package logstore

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// twins are two partitions whose names differ only in case. A copy to a file system that ignores case puts both in one
// directory. Their files then replace each other, or lie side by side.
type twins [2]layout.TopicPartition

func newTwins(a, b layout.TopicPartition) twins {
	if b.Topic < a.Topic {
		return twins{b, a}
	}
	return twins{a, b}
}

func twinsAmong(partitions []layout.TopicPartition) (all []twins) {
	seen := map[layout.TopicPartition]layout.TopicPartition{}
	for _, tp := range partitions {
		folded := layout.TopicPartition{Topic: strings.ToLower(tp.Topic), Partition: tp.Partition}
		if other, ok := seen[folded]; ok {
			all = append(all, newTwins(other, tp))
		}
		seen[folded] = tp
	}
	return all
}

// recordedTwins returns the twins in a store's marker file that are in the same log directory.
func recordedTwins(records map[string]layout.Topic) (all []twins) {
	byDir := map[string][]layout.TopicPartition{}
	for name, record := range records {
		for i, dirID := range record.Dirs {
			byDir[dirID] = append(byDir[dirID], layout.TopicPartition{Topic: name, Partition: int32(i)})
		}
	}
	for _, partitions := range byDir {
		all = append(all, twinsAmong(partitions)...)
	}
	return all
}

// brokerTwins returns the twins in a broker's directory. unsure has the partitions for which nothing rules a twin out. A file
// that can't be read rules nothing out.
func (s *Store) brokerTwins(d *logdir.Dir, entries []disk.Info) (all []twins, unsure []layout.TopicPartition) {
	var partitions []layout.TopicPartition
	for _, entry := range entries {
		tp, err := layout.ParseTopicPartition(entry.Name)
		if err == nil && tp.Topic != layout.MetadataTopic {
			partitions = append(partitions, tp) // even a hidden one may have a twin that is shown
		}
	}
	all, listed := s.checkpointedTwins(d)
	more, unsure := s.twinsInMetadata(d, partitions)
	stopped := s.brokerHasStopped(d) // the checkpoints of a running broker are seconds behind
	unsure = slices.DeleteFunc(unsure, func(tp layout.TopicPartition) bool { return stopped && listed[tp] || !s.shows(tp.Topic) })
	return append(all, more...), unsure
}

// brokerHasStopped reports whether a clean shutdown came after the last checkpoint. rsync without --delete keeps the file of an
// earlier shutdown.
func (s *Store) brokerHasStopped(d *logdir.Dir) bool {
	shutdown, err := s.opts.Disk.Stat(filepath.Join(d.Path, layout.CleanShutdownFile))
	if err != nil {
		return false
	}
	checkpoint, err := s.opts.Disk.Stat(filepath.Join(d.Path, layout.HighWatermarkFile))
	return layout.IgnoreMissing(err) == nil && !checkpoint.ModTime.After(shutdown.ModTime.Add(logdir.Settled))
}

// checkpointedTwins returns the twins in a broker's checkpoints, and all partitions that these list. Each file counts by
// itself, because an older one may still have a deleted topic.
func (s *Store) checkpointedTwins(d *logdir.Dir) (all []twins, listed map[layout.TopicPartition]bool) {
	listed = map[layout.TopicPartition]bool{}
	for _, offsets := range []map[layout.TopicPartition]int64{s.readHighWatermarks(d), d.Checkpoints().RecoveryPoints} {
		all = append(all, twinsAmong(slices.Collect(maps.Keys(offsets)))...)
		for tp := range offsets {
			listed[tp] = true
		}
	}
	return all, listed
}

// readHighWatermarks reads the checkpoint that a broker writes most often: every 5 seconds.
func (s *Store) readHighWatermarks(d *logdir.Dir) (offsets map[layout.TopicPartition]int64) {
	path := filepath.Join(d.Path, layout.HighWatermarkFile)
	file, err := layout.ReadFile(s.opts.Disk, path)
	if err == nil {
		offsets, err = layout.ParseOffsets(file)
	}
	s.reportCheckpoint(path, layout.IgnoreMissing(err))
	return offsets
}

// twinsInMetadata is like brokerTwins, but asks the cluster's metadata log. That log has a topic before a broker creates its
// directories. If the copy of the log is older, a partition's topic ID is unknown.
func (s *Store) twinsInMetadata(d *logdir.Dir, partitions []layout.TopicPartition) (all []twins, unsure []layout.TopicPartition) {
	topics, complete := s.clusterTopics()
	spellings := map[string][]string{}
	for _, t := range topics {
		folded := strings.ToLower(t.Name)
		spellings[folded] = append(spellings[folded], t.Name)
	}
	for _, tp := range partitions {
		log := newPartition(s, tp, d).log
		id := log.TopicID()
		owner := topics[id]
		if owner != nil && owner.Name != tp.Topic && strings.EqualFold(owner.Name, tp.Topic) {
			all = append(all, newTwins(tp, layout.TopicPartition{Topic: owner.Name, Partition: tp.Partition}))
		}
		alone := complete && slices.Equal(spellings[strings.ToLower(tp.Topic)], []string{tp.Topic})
		known := owner != nil || id == "" && log.Empty() // a new partition has no ID yet
		if !alone || !known {
			unsure = append(unsure, tp)
		}
	}
	return all, unsure
}
