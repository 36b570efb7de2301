package logstore

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"klogfs/internal/base/location"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// list lists a log directory, except regular files. If another process writes to the directory, list also
// reads the files at its root that were replaced since the last call.
func (s *Store) list(d *logdir.Dir) ([]disk.Info, error) {
	entries, err := s.opts.Disk.ListDirs(d.Path)
	if err == nil {
		err = d.CheckPresent() // afterwards, so that the entries aren't those of an empty mount point
	}
	if err == nil && !d.Own {
		err = s.readReplaced(d)
	}
	return entries, err
}

func (s *Store) readReplaced(d *logdir.Dir) error {
	var files []disk.Info
	for _, name := range []string{layout.MarkerFile, layout.RecoveryPointFile, layout.LogStartFile, layout.CleanerFile, layout.CleanShutdownFile} {
		info, err := s.opts.Disk.Stat(filepath.Join(d.Path, name))
		if err = layout.IgnoreMissing(err); err != nil {
			return err
		}
		files = append(files, info)
	}
	if slices.Equal(files, d.Files) {
		return nil
	}
	if err := s.readDir(d); err != nil {
		return err
	}
	d.Files = files
	return nil
}

// scan returns the partitions in a log directory with the given entries. added has those that aren't in the
// catalog yet. If the directory is our own, scan deletes what is left of deleted partitions.
func (s *Store) scan(d *logdir.Dir, infos []disk.Info) (shown map[naming.TopicPartition]bool, added []*Partition, err error) {
	shown = map[naming.TopicPartition]bool{}
	names := map[string]bool{}
	var deleted []string
	for _, info := range infos {
		names[info.Name] = true
		if d.Own && info.Kind == disk.KindDir && layout.IsDeletedName(info.Name) {
			deleted = append(deleted, filepath.Join(d.Path, info.Name))
			continue
		}
		tp, ok := s.partitionIn(d, info)
		if !ok {
			continue
		}
		other := s.catalog.partition(tp)
		if other != nil && other.Dir == d && other.wasRecreated(info.Inode) {
			s.forgetRecreated(other)
			other = nil
		}
		switch {
		case other == nil:
			added = append(added, s.restorePartition(tp, d, info.Inode))
		case other.Dir == d:
		case d.Own:
			return nil, nil, fmt.Errorf("%s is in %s and in %s: move one away", tp, other.Dir.Path, d.Path)
		default:
			s.ignore(d, info.Name, slog.LevelWarn, "the same partition is shown from "+other.Dir.Path)
			continue
		}
		shown[tp] = true
	}
	s.removeRenamed(deleted)
	s.stopIgnoring(d, names)
	return shown, added, nil
}

// partitionIn returns the topic-partition that an entry of a log directory contains. ok is false if
// there is none or if it is being deleted.
func (s *Store) partitionIn(d *logdir.Dir, info disk.Info) (tp naming.TopicPartition, ok bool) {
	if _, aside := layout.ParseAsideName(info.Name); aside {
		s.ignore(d, info.Name, slog.LevelDebug, "set aside by the mirror: mount this directory to read it")
		return tp, false
	}
	tp, err := layout.ParseTopicPartition(info.Name)
	if err != nil {
		s.ignore(d, info.Name, slog.LevelInfo, "not a topic-partition")
		return tp, false
	}
	if !s.shows(tp.Topic) {
		return tp, false
	}
	if info.Kind != disk.KindDir {
		s.ignore(d, info.Name, slog.LevelInfo, "not a directory, and links are not followed")
		return tp, false
	}
	if inode, isOutdated := s.outdated[filepath.Join(d.Path, info.Name)]; isOutdated && inode == info.Inode {
		s.ignore(d, info.Name, slog.LevelDebug, "another directory has a replica that is at least as new")
		return tp, false
	}
	record, known := s.catalog.record(tp.Topic)
	if record.IsDeleting(tp.Partition) {
		record.DeletingDirs = append(record.DeletingDirs, filepath.Join(d.Path, info.Name))
		s.catalog.setRecord(tp.Topic, record)
		return tp, false
	}
	if !d.Own && record.IsCreating(tp.Partition) && newPartition(s, tp, d).Empty() {
		return tp, false
	}
	// An interrupted creation of a topic leaves directories without a log.
	elsewhere := int(tp.Partition) < len(record.Dirs) && record.Dirs[tp.Partition] != d.ID
	if d.Own && (!known || elsewhere) && !logdir.HoldsLog(s.opts.Disk, d.Path, info) {
		s.ignore(d, info.Name, slog.LevelInfo, "contains no log and is not a partition of this store")
		return tp, false
	}
	return tp, true
}

// forgetRecreated removes a partition that a broker has deleted and created again. If the topic's
// record has the old ID, it removes that, too, and recordTopics adds a new one.
func (s *Store) forgetRecreated(p *Partition) {
	topic := p.TopicPartition().Topic
	if record, _ := s.catalog.record(topic); record.ID == p.topicID {
		s.catalog.deleteRecord(topic)
	}
	s.catalog.remove(p)
	s.drop([]*Partition{p})
}

// restorePartition returns a partition that was found in a log directory. Its log isn't open yet. inode
// is the inode number of its directory.
func (s *Store) restorePartition(tp naming.TopicPartition, d *logdir.Dir, inode uint64) *Partition {
	p := newPartition(s, tp, d)
	p.inode = inode
	record, _ := s.catalog.topic(tp.Topic)
	s.configure(record.Config, p)
	p.RestoreOffsets()
	return p
}

// recordTopics adds records of the topics that have partitions but no record, with the topic IDs
// from partition.metadata. It reports whether all partitions have an ID. A broker writes that file after it
// has created the partition, and an old one doesn't write it.
func (s *Store) recordTopics() (all bool) {
	all = true
	for _, p := range s.catalog.all() {
		name := p.TopicPartition().Topic
		record, known := s.catalog.record(name)
		if record.ID == "" {
			record.ID = p.TopicID()
			record.Adopted = record.Adopted || !known && !s.Writable()
			s.catalog.setRecord(name, record)
		}
		if p.topicID == "" {
			p.topicID = record.ID
		}
		all = all && p.topicID != ""
	}
	return all
}

// refresh finds the partitions that another process has created or deleted.
func (s *Store) refresh() {
	if s.Writable() || s.logs.Closed.Load() {
		return
	}
	s.refreshing.Lock()
	defer s.refreshing.Unlock()
	for _, d := range s.dirs {
		s.conditions.Report(s.log, slog.LevelError, "log directory "+location.Show(d.Path)+" can't be listed", s.refreshDir(d))
	}
}

// refreshPartition is like refresh, for a caller that needs only one partition. A broker changes its log directory
// every few seconds, and listing that would take longer the more partitions it has.
func (s *Store) refreshPartition(tp naming.TopicPartition) {
	if !s.Writable() && !s.confirm(tp) {
		s.refresh()
	}
}

// deletionCheck is the longest time between two calls of noticeDeletions. A broker keeps the directory of a deleted
// partition for a minute. After that, a new partition with the same name can get its inode number.
const deletionCheck = 30 * time.Second

// noticeDeletions forgets the partitions and closes the segments that another process has deleted. Otherwise they
// would use disk space until somebody looks at them.
func (s *Store) noticeDeletions() {
	s.refresh()
	for _, path := range s.logs.Segments.Handles.Deleted() {
		if tp, err := layout.ParseTopicPartition(filepath.Base(filepath.Dir(path))); err == nil {
			_, _ = s.Partition(tp) // lists its segments again, unless it was just deleted
		}
	}
}

// confirm reports whether a broker's partition is known and still has the same directory. If so, it reads new
// checkpoints. After an error it returns false, and refresh reports the error.
func (s *Store) confirm(tp naming.TopicPartition) bool {
	s.refreshing.Lock()
	defer s.refreshing.Unlock()
	p := s.catalog.partition(tp)
	if p == nil || p.topicID == "" || s.ignoringCase { // a twin doesn't change the directory's inode
		return false
	}
	modified, err := p.Dir.LastChange()
	begun := time.Now()
	if err != nil || !p.confirmed.Stale(modified, begun) || !p.Dir.Listing.Stale(modified, begun) {
		return err == nil
	}
	info, err := s.opts.Disk.Stat(p.Env.Dir)
	if err != nil || info.Inode != p.inode || s.readReplaced(p.Dir) != nil {
		return false
	}
	if record, _ := s.catalog.record(tp.Topic); record.ID != p.topicID || record.IsDeleting(tp.Partition) {
		return false // a marker file hides a partition before its directory is renamed
	}
	p.confirmed.Done(modified, begun)
	return true
}

func (s *Store) refreshDir(d *logdir.Dir) error {
	modified, err := d.LastChange()
	begun := time.Now()
	if err != nil || !d.Listing.Stale(modified, begun) {
		return err
	}
	entries, err := s.list(d)
	if err != nil {
		return err
	}
	if err := s.dropMerged(d, entries); err != nil {
		return err
	}
	if !d.Marked() && d.Entries != nil && slices.Equal(entries, d.Entries) { // a marker file can hide partitions
		d.Listing.Done(modified, begun)
		return nil // only files at the root have changed, as they do every few seconds
	}
	shown, added, err := s.scan(d, entries)
	if err != nil {
		return err
	}
	for _, p := range added {
		p.Open()
		s.catalog.add(p)
	}
	d.Listing.Done(modified, begun)
	d.Entries = nil
	if s.recordTopics() {
		d.Entries = entries
	}
	var gone []*Partition
	for _, p := range s.catalog.all() {
		if p.Dir == d && !shown[p.TopicPartition()] {
			gone = append(gone, p)
		}
	}
	if len(gone) > 0 {
		for _, other := range s.dirs {
			other.Listing, other.Entries = logdir.Listing{}, nil // another directory may have the same partition, which is shown next
			for _, p := range gone {
				delete(s.outdated, filepath.Join(other.Path, p.Name()))
			}
		}
	}
	s.catalog.remove(gone...)
	s.catalog.forgetTopics()
	s.drop(gone)
	return nil
}

// Ignored is an entry of a log directory that is not shown.
type Ignored struct {
	LogDir string `json:"logDir"`
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// Ignored returns the entries of the log directories that are not shown, except regular files. The
// entries of each log directory are sorted by name.
func (s *Store) Ignored() []Ignored {
	s.catalog.mu.RLock()
	defer s.catalog.mu.RUnlock()
	all := []Ignored{}
	for _, d := range s.dirs {
		for _, name := range slices.Sorted(maps.Keys(s.catalog.ignored[d])) {
			all = append(all, Ignored{d.Path, name, s.catalog.ignored[d][name]})
		}
	}
	return all
}

// ignore records why an entry of a log directory isn't shown. It logs the reason if it is new.
func (s *Store) ignore(d *logdir.Dir, name string, level slog.Level, reason string) {
	s.catalog.mu.Lock()
	old := s.catalog.ignored[d][name]
	s.catalog.ignored[d][name] = reason
	s.catalog.mu.Unlock()
	if old != reason {
		s.log.Log(context.Background(), level, "not shown: "+reason, slog.String("log-dir", location.Show(d.Path)), slog.String("name", name))
	}
}

// stopIgnoring removes the ignored entries of a log directory that no longer exist. names has those that
// do.
func (s *Store) stopIgnoring(d *logdir.Dir, names map[string]bool) {
	s.catalog.mu.Lock()
	defer s.catalog.mu.Unlock()
	maps.DeleteFunc(s.catalog.ignored[d], func(name, _ string) bool { return !names[name] })
}
