package aside

import (
	"encoding/json"
	"fmt"
	"path/filepath"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
)

// FragmentFile has a Fragment. Earlier releases wrote only the segments.
const FragmentFile = "lost-records.json"

// Fragment describes a directory with the segments that a mirror has removed from one partition: the cluster has lost records, or
// the partition was copied again.
type Fragment struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// These describe the topic. Partitions is 0 if they are unknown.
	TopicID    string            `json:"topicId"`
	Partitions int32             `json:"partitions"`
	Config     map[string]string `json:"config"`
	// Compacted is as in Entry. It is also set if that is unknown.
	Compacted bool `json:"compacted,omitempty"`
	// LateCompaction is set if the copy still waited for its first compaction. Then any record may be lost, so Lost has them all.
	LateCompaction *layout.LateCompaction `json:"lateCompaction,omitempty"`
	// Lost has the offsets that the cluster has lost, which may be none. They end where the log does. It is nil if they are unknown.
	Lost *layout.OffsetRange `json:"lost"`
}

// Write describes the directory that has the copy of a log.
func (f *Fragment) Write(dir string, log *partition.Log) error {
	cleaned := map[naming.TopicPartition]int64{}
	if log.EverCleaned() { // so that gaps don't look like missing segments
		cleaned[log.TopicPartition()] = log.EndOffset()
	}
	if err := layout.ReplaceFile(log.Env.Disk, filepath.Join(dir, layout.CleanerFile), layout.AppendOffsets(nil, cleaned)); err != nil {
		return err
	}
	file, err := json.Marshal(f)
	if err != nil {
		return err
	}
	return layout.ReplaceFile(log.Env.Disk, filepath.Join(dir, FragmentFile), append(file, '\n'))
}

// ReadFragment returns nil for any other log directory.
func ReadFragment(d disk.FS, dir string) (*Fragment, error) {
	path := filepath.Join(dir, FragmentFile)
	file, err := layout.ReadFile(d, path)
	if layout.IsGone(err) {
		return findBareFragment(d, dir)
	}
	if err != nil {
		return nil, err
	}
	f := &Fragment{}
	err = json.Unmarshal(file, f)
	if err == nil {
		err = layout.ValidateTopic(f.Topic)
	}
	if err != nil {
		return nil, fmt.Errorf("parse %s: %w: to restore all records beside it, move this file away", path, err)
	}
	return f, nil
}

// findBareFragment is ReadFragment without a FragmentFile. The mirror around the directory may know the topic.
func findBareFragment(d disk.FS, dir string) (*Fragment, error) {
	if _, ok := layout.ParseAsideName(filepath.Base(dir)); !ok {
		return nil, nil
	}
	dirs, err := d.ListDirs(dir)
	if err != nil || len(dirs) != 1 {
		return nil, err
	}
	tp, err := layout.ParseTopicPartition(dirs[0].Name)
	isFragment := err == nil
	for _, name := range []string{layout.MirrorFile, filepath.Join(dirs[0].Name, layout.PartitionMetadataFile)} { // of a whole topic
		_, err := d.Stat(filepath.Join(dir, name))
		isFragment = isFragment && layout.IsGone(err)
	}
	if !isFragment {
		return nil, nil
	}
	t := topicAround(d, dir, tp.Topic)
	f := &Fragment{Topic: tp.Topic, Partition: tp.Partition, TopicID: t.ID, Partitions: t.Partitions, Config: t.Config}
	f.Compacted = t.Partitions == 0 || t.WasCleaned(tp.Partition) || config.Compacts(t.Config["cleanup.policy"])
	for _, r := range t.FormerRetention {
		f.Compacted = f.Compacted || r.Compact
	}
	return f, nil
}

// topicAround returns the record of a topic in the mirror that has set a directory aside, or an empty one.
func topicAround(d disk.FS, dir, name string) layout.Topic {
	root, ok := logdir.OwningMirror(d, dir)
	if !ok {
		return layout.Topic{}
	}
	file, _ := layout.ReadFile(d, filepath.Join(root, layout.MarkerFile)) // a check of the mirror reports both errors
	marker, err := layout.ParseStoreMetadata(file)
	if err != nil {
		return layout.Topic{}
	}
	return marker.Topics[name]
}

// Offsets returns the number of offsets that are known to be lost.
func (f *Fragment) Offsets() int64 {
	if f.Lost == nil {
		return 0
	}
	return f.Lost.To - f.Lost.From
}

// CheckLogs returns an error if the logs of the directory lack the first or the last of the lost offsets.
func (f *Fragment) CheckLogs(logs []*partition.Log) error {
	if f.Offsets() == 0 {
		return nil
	}
	tp := naming.TopicPartition{Topic: f.Topic, Partition: f.Partition}
	for _, log := range logs {
		if log.TopicPartition() == tp && log.LogStartOffset() <= f.Lost.From && log.EndOffset() >= f.Lost.To {
			return nil
		}
	}
	return fmt.Errorf("%s should have the offsets %d to %d, but lacks some", tp, f.Lost.From, f.Lost.To-1)
}

// Entry describes the directory, except for Until.
func (f *Fragment) Entry(dir string) Entry {
	e := Entry{Dir: dir, Topic: f.Topic, Reason: Lost, Offsets: f.Offsets(), Compacted: f.Compacted, Fragment: f}
	e.Since, _ = layout.ParseAsideName(filepath.Base(dir))
	return e
}

// isRestorable reports whether it may have records that the cluster lacks, and that clients can write.
func (f *Fragment) isRestorable() bool {
	return !coordinator.IsStateTopic(f.Topic) && (f.Lost == nil || f.Offsets() > 0)
}
