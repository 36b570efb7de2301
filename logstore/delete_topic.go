package logstore

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
)

// A deletion has three steps:
//
//  1. The marker files record that the topic, or its last partition, is being deleted. From then on,
//     lookups don't find it, and nothing can be appended.
//  2. Its directories are renamed, so that they are no longer partitions.
//  3. The topic is removed from the marker files, and the directories are deleted.
//
// If step 1 fails, the topic is unchanged. If step 2 fails, the deletion is finished when the topic is
// deleted again, when a topic or partition with that name is created, or at the next start. After step
// 2, the deletion has succeeded.

// DeleteTopic deletes a topic with its records and the offsets that consumer groups have committed for
// it. Readers and writers of the topic get ErrDeleted. If DeleteTopic returns an error, the topic is
// either unchanged or no longer found. In both cases, it can be deleted again.
func (s *Store) DeleteTopic(name string) error {
	id, err := s.deleteTopic(name, "")
	if err == nil {
		s.groups.TopicDeleted(name, id)
		s.catalog.afterChange.Call() // the offsets have outlasted the partitions
	}
	return err
}

// deleteTopic deletes a topic and returns its ID. If aside isn't empty, the partitions are moved to a directory
// with that name instead.
func (s *Store) deleteTopic(name, aside string) (id string, err error) {
	s.changing.Lock()
	defer s.changing.Unlock()
	if err := s.checkWritable(); err != nil {
		return "", err
	}
	record, ok := s.catalog.record(name)
	if !ok {
		return "", fmt.Errorf("%s: %w", name, ErrUnknownTopic)
	}
	if err := s.finishDeletion(name); err != nil || record.Deleting {
		return record.ID, err
	}
	return record.ID, s.deletePartitions(name, 0, aside)
}

// DeletePartition deletes the last partition of a topic. If it is the only one, it deletes the topic.
// It returns ErrPartitionOrder for any other partition, ErrInvalidConfig for __consumer_offsets and __transaction_state,
// or an error like DeleteTopic.
func (s *Store) DeletePartition(tp naming.TopicPartition) error {
	s.numbering.Lock()
	defer s.numbering.Unlock()
	topic, _ := s.catalog.topic(tp.Topic)
	err := s.deletePartition(tp)
	if err == nil {
		s.groups.PartitionDeleted(tp, topic.ID)
		s.catalog.afterChange.Call() // the offsets have outlasted the partition
	}
	return err
}

func (s *Store) deletePartition(tp naming.TopicPartition) error {
	s.changing.Lock()
	defer s.changing.Unlock()
	if err := s.checkWritable(); err != nil {
		return err
	}
	record, _ := s.catalog.record(tp.Topic)
	unfinished := record.IsDeleting(tp.Partition)
	switch {
	case tp.Partition >= record.Partitions+record.Removing:
		return fmt.Errorf("%s: %w", tp, ErrUnknownTopic)
	case !unfinished && tp.Partition != record.Partitions-1:
		return fmt.Errorf("%s: %w: the last one is %s-%d", tp, ErrPartitionOrder, tp.Topic, record.Partitions-1)
	}
	if err := s.finishDeletion(tp.Topic); err != nil || unfinished {
		return err
	}
	if coordinator.IsStateTopic(tp.Topic) {
		return config.Invalidf("%s must keep its partitions, or groups and transactions would lose their state", tp.Topic)
	}
	return s.deletePartitions(tp.Topic, tp.Partition, "")
}

// deletePartitions deletes the partitions of a topic with the number from and above. If from is 0, it
// deletes the topic. The caller must hold changing and must have finished earlier deletions.
func (s *Store) deletePartitions(name string, from int32, aside string) error {
	record, _ := s.catalog.record(name)
	parts := slices.DeleteFunc(s.catalog.partitionsOf(name), func(p *Partition) bool { return p.TopicPartition().Partition < from })
	for _, p := range parts {
		if !p.IsReady() {
			return fmt.Errorf("%s: %w", p.Name(), partition.ErrRecovering)
		}
	}
	deleting := record.WithDeletion(from, dirsOf(parts))
	deleting.Aside = aside
	inDoubt, err := s.recordDeletion(name, deleting, parts)
	if err != nil && !inDoubt {
		return err
	}
	s.hide(name, deleting, parts)
	if err == nil {
		err = s.deleteHidden(name)
	}
	if err != nil {
		return fmt.Errorf("%s is only partly deleted, delete it again: %w", name, err)
	}
	if from == 0 {
		s.log.Info("topic deleted", slog.String("topic", name))
	} else {
		s.log.Info("partition deleted", slog.String("partition", naming.TopicPartition{Topic: name, Partition: from}.String()))
	}
	return nil
}

func dirsOf(parts []*Partition) []string {
	dirs := make([]string, 0, len(parts))
	for _, p := range parts {
		dirs = append(dirs, p.Env.Dir)
	}
	return dirs
}

// hide removes partitions from the catalog and closes them. record is the topic's new record.
func (s *Store) hide(name string, record layout.Topic, parts []*Partition) {
	s.catalog.setRecord(name, record)
	s.catalog.remove(parts...)
	s.drop(parts)
}

// drop closes partitions that are no longer in the catalog.
func (s *Store) drop(parts []*Partition) {
	for _, p := range parts {
		if err := p.Drop(); err != nil {
			p.Env.Log.Warn("can't close a deleted partition", slog.Any("cause", err))
		}
		if p.Env.Own {
			p.Dir.ForgetCleaned(p.TopicPartition()) // from now on, no pass of the cleaner sets it again
		}
	}
	if len(parts) > 0 {
		s.catalog.afterChange.Call()
	}
}

// finishDeletion finishes an earlier deletion of a topic or of its last partitions, if an error has
// interrupted it. The caller must hold changing.
func (s *Store) finishDeletion(name string) error {
	if record, _ := s.catalog.record(name); !record.DeletionPending() {
		return nil
	}
	err := s.writeMarkers(s.catalog.records()) // this may be what has failed
	if err == nil {
		err = s.deleteHidden(name)
	}
	if err != nil {
		return fmt.Errorf("finish the deletion of %s: %w", name, err)
	}
	return nil
}

// deleteHidden does steps 2 and 3 of a deletion. The checkpoint files keep the offsets of deleted partitions
// until they are next written. If a new partition gets the same name, forgetFormer does that first. The caller
// must hold changing.
func (s *Store) deleteHidden(name string) error {
	if err := s.removeDirs(name); err != nil {
		return err
	}
	var left *layout.Topic // if only some partitions were deleted
	if record, ok := s.catalog.record(name); ok {
		left = &record
	}
	if err := s.writeChanges(map[string]*layout.Topic{name: left}); err != nil {
		s.log.Warn("can't remove a deleted topic from the marker files, the next change of a topic will do it",
			slog.String("topic", name), slog.Any("cause", err))
	}
	return nil
}

// removeDirs does step 2 of a deletion and removes the deletion from the catalog. The caller must hold
// changing.
func (s *Store) removeDirs(name string) error {
	record, _ := s.catalog.record(name)
	remove := s.deleteDirs
	if record.Aside != "" {
		remove = func(dirs []string) error { return s.moveDirs(dirs, record.Aside) }
	}
	if err := remove(record.DeletingDirs); err != nil {
		return err
	}
	if record.Deleting {
		s.catalog.deleteRecord(name)
		return nil
	}
	record.Removing, record.DeletingDirs = 0, nil
	record.Dirs = record.Dirs[:min(len(record.Dirs), int(record.Partitions))]
	s.catalog.setRecord(name, record)
	return nil
}

// deleteUnfinished deletes new partitions after an error. record is the topic's record without them. If
// recorded is true, the marker files may already contain them. The caller must hold changing.
func (s *Store) deleteUnfinished(name string, record layout.Topic, parts []*Partition, recorded bool) error {
	from := record.Partitions
	record.Partitions += int32(len(parts))
	s.hide(name, record.WithDeletion(from, dirsOf(parts)), parts)
	for _, d := range s.dirs {
		d.OutdateMarker() // the next change must also write this deletion, if it fails now
	}
	if recorded {
		return s.finishDeletion(name)
	}
	return s.deleteHidden(name)
}

// deleteDirs renames the directories of partitions as a broker does before it deletes them, and deletes
// them. It skips missing ones, because an earlier attempt may have renamed them. The caller must hold
// changing.
func (s *Store) deleteDirs(dirs []string) error {
	var renamed []string
	var err error
	parents := map[string]bool{}
	for _, dir := range dirs {
		parent, name := filepath.Dir(dir), filepath.Base(dir)
		to := filepath.Join(parent, layout.DeletedName(name))
		parents[parent] = true
		err = s.dirAt(parent).UseReserve(func() error { return s.opts.Disk.Rename(dir, to) }) // the name is longer
		if err == nil {
			renamed = append(renamed, to)
		} else if err = layout.IgnoreMissing(err); err != nil {
			break
		}
	}
	for parent := range parents {
		err = errors.Join(err, s.opts.Disk.SyncDir(parent))
	}
	s.removeRenamed(renamed)
	return err
}

// dirAt returns the log directory with a path.
func (s *Store) dirAt(path string) *logdir.Dir {
	return s.dirs[slices.IndexFunc(s.dirs, func(d *logdir.Dir) bool { return d.Path == path })]
}

// moveDirs moves the directories of a mirror's partitions into a directory beside them. Like deleteDirs, it skips
// missing ones.
func (s *Store) moveDirs(dirs []string, aside string) error {
	d, root := s.opts.Disk, s.dirs[0].Path
	aside = filepath.Join(root, aside)
	if err := errors.Join(d.Mkdir(aside), d.SyncDir(root)); err != nil {
		return err
	}
	for _, dir := range dirs {
		if err := layout.IgnoreMissing(d.Rename(dir, filepath.Join(aside, filepath.Base(dir)))); err != nil {
			return err
		}
	}
	return errors.Join(d.SyncDir(aside), d.SyncDir(root))
}

// removeRenamed deletes the renamed directories of partitions in the background. On a full disk, it does that at
// once, because the next steps need the space.
func (s *Store) removeRenamed(dirs []string) {
	if len(dirs) == 0 {
		return
	}
	remove := func() {
		for _, dir := range dirs {
			if err := layout.RemoveAll(s.opts.Disk, dir); err != nil {
				s.log.Warn("can't delete the directory of a deleted partition, the next start will do it", slog.String("directory", dir), slog.Any("cause", err))
			}
		}
	}
	if s.recentlyFull() {
		remove()
		s.fillReserves()
	} else {
		s.background.Go(remove)
	}
}
