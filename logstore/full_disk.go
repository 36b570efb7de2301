package logstore

import (
	"path/filepath"
	"slices"

	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
)

// fillReserves completes the room that the log directories keep for deletions, as far as their disks allow. If one is
// full, its next append tries again.
func (s *Store) fillReserves() {
	for _, d := range s.dirs {
		_ = d.FillReserve() // the directory logs that it is full
	}
}

// recentlyFull reports whether the disk of a log directory is full, or was so a few minutes ago.
func (s *Store) recentlyFull() bool { return slices.ContainsFunc(s.dirs, (*logdir.Dir).RecentlyFull) }

// retainIfFull applies retention in the background if a disk is full, because writers can't wait for the next check.
func (s *Store) retainIfFull() {
	if !s.opts.ByHand && s.recentlyFull() {
		s.background.Go(s.retainUnasked)
	}
}

// recordDeletion is like writeRecord, for the deletion of some partitions. If the disk is full and the reserve is gone, it
// makes room by removing files of these partitions that a start would write again.
func (s *Store) recordDeletion(name string, record layout.Topic, parts []*Partition) (inDoubt bool, err error) {
	inDoubt, err = s.writeRecord(name, record)
	if !partition.IsFull(err) || s.mirror != nil {
		return inDoubt, err
	}
	for _, p := range parts {
		if p.Dir.Full() {
			_ = s.opts.Disk.Remove(filepath.Join(p.Env.Dir, layout.PartitionMetadataFile)) // else there is less room
		}
	}
	return s.writeRecord(name, record)
}

// RoomForConfig returns an error wrapping ENOSPC if a log directory has no room for a topic's
// configuration that is size bytes longer. Programs call it while a configuration is written,
// because few programs notice an error of close.
func (s *Store) RoomForConfig(size int) error {
	for _, d := range s.dirs {
		if err := d.CheckRoomForMarker(int64(size)); err != nil {
			return err
		}
	}
	return nil
}
