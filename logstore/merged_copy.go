package logstore

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"klogfs/internal/base/location"
	"klogfs/internal/kafka/coordinator"
	"klogfs/logstore/disk"
	"klogfs/logstore/inventory"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// mayBeMerged is the warning for each log directory with topics whose file system ignores case. No file can rule a merge out:
// if a copy is updated after one of two twins was deleted, its segments stay, and nothing names that topic any more.
const mayBeMerged = "a copy may have merged topics such as Orders and orders; if the original ever had such topics, " +
	"copy it to a case-sensitive file system; case is ignored in"

// checkUnmerged returns an error if a copy has merged two partitions that the store shows, and adds a warning if it may have.
func (s *Store) checkUnmerged(d *logdir.Dir, entries []disk.Info) error {
	ignores, err := s.copyIgnoresCase(d, entries)
	if err != nil || !ignores {
		return err
	}
	if hasUserTopics(entries) {
		s.ignoringCase = true
		s.doubts[mayBeMerged] = append(s.doubts[mayBeMerged], location.Show(d.Path))
	}
	if d.Marked() {
		return s.checkTwins(d, recordedTwins(s.catalog.records()))
	}
	return s.checkTwins(d, append(s.checkpointedTwins(d), s.twinsByID(d)...))
}

// hasUserTopics reports whether a log directory has more than the state of coordinators.
func hasUserTopics(entries []disk.Info) bool {
	return slices.ContainsFunc(entries, func(entry disk.Info) bool {
		tp, err := layout.ParseTopicPartition(entry.Name)
		return err == nil && !coordinator.IsStateTopic(tp.Topic)
	})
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

func (s *Store) copyIgnoresCase(d *logdir.Dir, entries []disk.Info) (bool, error) {
	if d.Marked() {
		entries = nil // it has meta.properties
	}
	return inventory.IgnoresCase(s.opts.Disk, d.Path, entries)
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
	if !s.ignoringCase && hasUserTopics(entries) { // Open found no topics
		s.ignoringCase = true
		s.log.Warn(mayBeMerged + ": " + location.Show(d.Path))
	}
	all := recordedTwins(records)
	if !d.Marked() {
		all = s.checkpointedTwins(d)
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
