package logstore

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"klogfs/internal/base/location"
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

// checkUnmerged returns an error if a copy has merged two partitions that the store shows. Only a broker's
// directory needs its entries.
func (s *Store) checkUnmerged(d *logdir.Dir, entries []disk.Info) error {
	ignores, err := s.copyIgnoresCase(d, entries)
	if err != nil || !ignores {
		return err
	}
	if d.Marked() {
		return s.checkTwins(d, recordedTwins(s.catalog.records()))
	}
	all, listed := s.checkpointedTwins(d)
	if err := s.checkTwins(d, append(all, s.twinsByID(d)...)); err != nil {
		return err
	}
	s.doubtUnlisted(d, entries, listed)
	return nil
}

// checkUnclaimed is checkUnmerged for a directory that hasn't been listed yet.
func (s *Store) checkUnclaimed(d *logdir.Dir) error {
	if d.Marked() {
		return s.checkUnmerged(d, nil)
	}
	entries, err := s.opts.Disk.ListDirs(d.Path)
	if err != nil {
		return err
	}
	return s.checkUnmerged(d, entries)
}

// copyIgnoresCase is like ignoresCase, but also works for a copy of a broker's partitions without the files beside them.
func (s *Store) copyIgnoresCase(d *logdir.Dir, entries []disk.Info) (bool, error) {
	ignores, err := s.ignoresCase(d)
	if err != nil || ignores || d.Marked() {
		return ignores, err
	}
	for _, entry := range entries {
		other := strings.ToUpper(entry.Name)
		if other == entry.Name {
			other = strings.ToLower(entry.Name)
		}
		if other == entry.Name || entry.Kind != disk.KindDir {
			continue
		}
		_, err := s.opts.Disk.Stat(filepath.Join(d.Path, other))
		listed := slices.ContainsFunc(entries, func(e disk.Info) bool { return e.Name == other })
		return err == nil && !listed, layout.IgnoreMissing(err)
	}
	return false, nil
}

func (s *Store) shows(topic string) bool {
	return !s.opts.ReadOnly || s.opts.Topics == nil || s.opts.Topics(topic)
}

// checkTwins returns an error for the first twins that the store shows. The directory's file system ignores case.
func (s *Store) checkTwins(d *logdir.Dir, all []twins) error {
	for _, pair := range all {
		first, second := pair[0], pair[1]
		if !s.shows(first.Topic) && !s.shows(second.Topic) {
			continue
		}
		_, err := s.opts.Disk.Stat(filepath.Join(d.Path, first.String()))
		if errors.Is(err, fs.ErrNotExist) && !d.Own { // a writer would create both again
			continue
		}
		return fmt.Errorf("%s and %s share a directory in %s, whose file system ignores case, so their records may be mixed or lost: "+
			"copy the original to a case-sensitive file system", first, second, location.Show(d.Path))
	}
	return nil
}

// doubtUnlisted adds a warning for the partitions that no checkpoint lists. If they had twins, nothing may be left that tells so.
func (s *Store) doubtUnlisted(d *logdir.Dir, entries []disk.Info, listed map[layout.TopicPartition]bool) {
	doubt := fmt.Sprintf("the file system of %s ignores case, so a copy may have merged topics such as Orders and orders; "+
		"to rule that out, copy the broker's current %s; no checkpoint lists these partitions", location.Show(d.Path), layout.HighWatermarkFile)
	for _, entry := range entries {
		tp, err := layout.ParseTopicPartition(entry.Name)
		if err == nil && !listed[tp] && tp.Topic != layout.MetadataTopic && s.shows(tp.Topic) {
			s.doubts[doubt] = append(s.doubts[doubt], entry.Name)
		}
	}
}

// dropMerged checks a directory that changes, such as a copy that rsync keeps up to date. It hides the partitions that
// have got a twin in the marker file or a checkpoint, so that nobody reads the twin's records as theirs.
func (s *Store) dropMerged(d *logdir.Dir, entries []disk.Info) error {
	ignores, err := s.copyIgnoresCase(d, entries)
	if err != nil || !ignores {
		return err
	}
	records, err := d.ReadTopics() // the catalog may still have a deleted topic
	if err != nil {
		return err
	}
	all := recordedTwins(records)
	if !d.Marked() {
		all, _ = s.checkpointedTwins(d)
	}
	err = s.checkTwins(d, all)
	if err == nil {
		return nil
	}
	var merged []*Partition
	for _, pair := range all {
		for _, tp := range pair {
			if p := s.catalog.partition(tp); p != nil {
				merged = append(merged, p)
			}
		}
	}
	s.catalog.remove(merged...)
	s.drop(merged)
	d.Entries = nil
	return err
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

// checkpointedTwins returns the twins in a broker's checkpoints, and all partitions that these list. Each file counts by
// itself, because an older one may still have a deleted topic.
func (s *Store) checkpointedTwins(d *logdir.Dir) (all []twins, listed map[layout.TopicPartition]bool) {
	// A broker writes this file every 5 seconds, and the other one every minute. If it can't be read, it lists nothing.
	file, _ := layout.ReadFile(s.opts.Disk, filepath.Join(d.Path, layout.HighWatermarkFile))
	highWatermarks, _ := layout.ParseOffsets(file)
	listed = map[layout.TopicPartition]bool{}
	for _, offsets := range []map[layout.TopicPartition]int64{highWatermarks, d.Checkpoints().RecoveryPoints} {
		all = append(all, twinsAmong(slices.Collect(maps.Keys(offsets)))...)
		for tp := range offsets {
			listed[tp] = true
		}
	}
	return all, listed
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

// twinsByID returns the partitions that have the topic ID of their twin, according to the cluster's metadata log. It finds
// twins that are newer than the checkpoints. Most brokers have no such log, so a damaged one is no error here.
func (s *Store) twinsByID(d *logdir.Dir) (all []twins) {
	metadataLog := layout.TopicPartition{Topic: layout.MetadataTopic}
	if _, err := s.opts.Disk.Stat(filepath.Join(d.Path, metadataLog.String())); err != nil {
		return nil
	}
	broker := s.newReader()
	defer func() { _ = broker.Close() }() // it was only read
	if broker.findPartitions([]string{d.Path}) != nil {
		return nil // opening the store reports it
	}
	metadata := broker.catalog.partition(metadataLog)
	if metadata == nil {
		return nil
	}
	metadata.log.Open()
	topics, _ := broker.clusterConfigs.Topics(metadata.log)
	for _, p := range broker.catalog.all() {
		tp := p.TopicPartition()
		owner := topics[p.log.TopicID()].Name
		if owner != tp.Topic && strings.EqualFold(owner, tp.Topic) {
			all = append(all, newTwins(tp, layout.TopicPartition{Topic: owner, Partition: tp.Partition}))
		}
	}
	return all
}
