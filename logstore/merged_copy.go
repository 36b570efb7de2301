package logstore

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"time"

	"klogfs/internal/base/location"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/inventory"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// checkUnmerged returns an error if a copy has merged two partitions that the store shows, and adds a warning if it may have.
// Only a broker's directory needs its entries.
func (s *Store) checkUnmerged(d *logdir.Dir, entries []disk.Info) error {
	ignores, err := s.copyIgnoresCase(d, entries)
	if err != nil || !ignores {
		return err
	}
	s.ignoringCase = true
	if d.Marked() {
		return s.checkTwins(d, recordedTwins(s.catalog.records()))
	}
	all, unsure := s.brokerTwins(d, entries)
	for _, tp := range unsure {
		s.doubts[mayBeMerged(d)] = append(s.doubts[mayBeMerged(d)], tp.String())
	}
	return s.checkTwins(d, all)
}

func mayBeMerged(d *logdir.Dir) string {
	return "the file system of " + location.Show(d.Path) + " ignores case, so a copy may have merged topics such as Orders and orders; " +
		"use a case-sensitive file system, or copy all files of a stopped broker; nothing rules it out for these partitions"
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

// expireTwinCheck makes the next refresh look for twins, at most once a second. A twin's files can arrive without a change
// of the log directory itself.
func (s *Store) expireTwinCheck() {
	if !s.ignoringCase || time.Since(s.twinsChecked) < time.Second {
		return
	}
	s.twinsChecked = time.Now()
	for _, d := range s.dirs {
		d.Listing = logdir.Listing{}
	}
}

// dropMerged checks a directory that changes, such as a copy that rsync keeps up to date. It hides the partitions that
// have got a twin, so that nobody reads the twin's records as theirs.
func (s *Store) dropMerged(d *logdir.Dir, entries []disk.Info) error {
	ignores, err := s.copyIgnoresCase(d, entries)
	if err != nil || !ignores {
		return err
	}
	s.ignoringCase = true
	records, err := d.ReadTopics() // the catalog may still have a deleted topic
	if err != nil {
		return err
	}
	all := recordedTwins(records)
	if !d.Marked() {
		var unsure []layout.TopicPartition
		all, unsure = s.brokerTwins(d, entries)
		s.reportUnsure(d, unsure)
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

// reportUnsure warns of the partitions that may have a twin, unless Open has done so.
func (s *Store) reportUnsure(d *logdir.Dir, unsure []layout.TopicPartition) {
	warned := map[string]bool{}
	for _, name := range s.doubts[mayBeMerged(d)] {
		warned[name] = true
	}
	var names []string
	for _, tp := range unsure {
		if !warned[tp.String()] {
			names = append(names, tp.String())
		}
	}
	var cause error
	if len(names) > 0 {
		cause = errors.New(usertext.Summary(names))
	}
	s.conditions.Report(s.log, slog.LevelWarn, mayBeMerged(d), cause)
}
