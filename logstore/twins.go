package logstore

import (
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// twins are two partitions whose names differ only in case. A copy to a file system that ignores case puts both in one
// directory. Their files then replace each other, or lie side by side.
type twins [2]naming.TopicPartition

func newTwins(a, b naming.TopicPartition) twins {
	if b.Topic < a.Topic {
		return twins{b, a}
	}
	return twins{a, b}
}

func twinsAmong(partitions []naming.TopicPartition) (all []twins) {
	seen := map[naming.TopicPartition]naming.TopicPartition{}
	for _, tp := range partitions {
		folded := naming.TopicPartition{Topic: strings.ToLower(tp.Topic), Partition: tp.Partition}
		if other, ok := seen[folded]; ok {
			all = append(all, newTwins(other, tp))
		}
		seen[folded] = tp
	}
	return all
}

// recordedTwins returns the twins in a store's marker file that are in the same log directory.
func recordedTwins(records map[string]layout.Topic) (all []twins) {
	byDir := map[string][]naming.TopicPartition{}
	for name, record := range records {
		for i, dirID := range record.Dirs {
			byDir[dirID] = append(byDir[dirID], naming.TopicPartition{Topic: name, Partition: int32(i)})
		}
	}
	for _, partitions := range byDir {
		all = append(all, twinsAmong(partitions)...)
	}
	return all
}

// checkpointedTwins returns the twins in a broker's checkpoints. Each file counts by itself, because an older one may still
// have a deleted topic.
func (s *Store) checkpointedTwins(d *logdir.Dir) (all []twins) {
	for _, offsets := range []map[naming.TopicPartition]int64{s.readHighWatermarks(d), d.Checkpoints().RecoveryPoints} {
		all = append(all, twinsAmong(slices.Collect(maps.Keys(offsets)))...)
	}
	return all
}

// readHighWatermarks reads the checkpoint that a broker writes most often: every 5 seconds.
func (s *Store) readHighWatermarks(d *logdir.Dir) (offsets map[naming.TopicPartition]int64) {
	path := filepath.Join(d.Path, layout.HighWatermarkFile)
	file, err := layout.ReadFile(s.opts.Disk, path)
	if err == nil {
		offsets, err = layout.ParseOffsets(file)
	}
	s.reportCheckpoint(path, layout.IgnoreMissing(err))
	return offsets
}

// twinsByID returns the partitions that have the topic ID of their twin, according to the cluster's metadata log. It finds
// twins that are newer than the checkpoints.
func (s *Store) twinsByID(d *logdir.Dir) (all []twins) {
	metadataLog := naming.TopicPartition{Topic: layout.MetadataTopic}
	broker := s.newReader()
	defer func() { _ = broker.Close() }() // it was only read
	if broker.findPartitions([]string{d.Path}) != nil {
		return nil // opening the store reports it
	}
	metadata := broker.catalog.partition(metadataLog)
	if metadata == nil {
		return nil
	}
	metadata.Open()
	topics, err := broker.clusterConfigs.Topics(metadata.Log)
	s.conditions.Report(s.log, slog.LevelWarn, "the cluster's metadata log can't be read", err)
	for _, p := range broker.catalog.all() {
		tp := p.TopicPartition()
		owner := topics[p.TopicID()].Name
		if owner != tp.Topic && strings.EqualFold(owner, tp.Topic) {
			all = append(all, newTwins(tp, naming.TopicPartition{Topic: owner, Partition: tp.Partition}))
		}
	}
	return all
}
