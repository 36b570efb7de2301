package logstore

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"runtime"
	"slices"
	"time"

	"github.com/dustin/go-humanize"
	"golang.org/x/sync/errgroup"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// load finds the partitions in the log directories and opens them.
func (s *Store) load() error {
	if err := s.chooseReplicas(); err != nil {
		return err
	}
	for _, d := range s.dirs {
		entries, err := s.list(d)
		if err != nil {
			return err
		}
		if err := s.checkUnmerged(d, entries); err != nil {
			return err
		}
		_, found, err := s.scan(d, entries)
		if err != nil {
			return err
		}
		s.catalog.add(found...)
		s.warnOfIncomplete(d, found)
	}
	s.recordTopics()
	if s.Writable() {
		s.finishDeletions()
		s.fillReserves()
		if err := s.repairTopics(); err != nil {
			return err
		}
		s.renumberRestored()
		if err := s.finishCopies(); err != nil {
			return err
		}
	} else {
		s.warnOfMissingDir()
	}
	if s.opts.Background {
		s.background.Go(s.openPartitions)
	} else {
		s.openPartitions()
	}
	return nil
}

// finishDeletions finishes deletions that a crash or an error has interrupted. If that fails, the
// topics can be deleted again.
func (s *Store) finishDeletions() {
	unfinished := s.catalog.records()
	maps.DeleteFunc(unfinished, func(_ string, record layout.Topic) bool { return !record.DeletionPending() })
	if len(unfinished) == 0 {
		return
	}
	// First, all log directories must record the deletion. Otherwise, the topic might come back after a
	// crash.
	err := s.writeMarkers(s.catalog.records())
	for name := range unfinished {
		if err == nil {
			err = s.removeDirs(name)
		}
	}
	if err != nil {
		s.log.Warn("deleted topics are still on disk: delete them again, or create topics with their names", slog.Any("cause", err))
	}
}

// repairTopics makes the topics' records agree with the partitions in the log directories. If somebody
// copied partitions there, they become part of their topic, unless a lower number is missing. If
// partitions are missing, it creates them again.
func (s *Store) repairTopics() error {
	copied := foundTopics{store: s}
	defer copied.close()
	for name, record := range s.catalog.records() {
		if record.Deleting {
			continue // finishDeletions has failed
		}
		if err := s.deleteUnrecorded(name, &record); err != nil {
			return err
		}
		if id := s.foreignID(name, &record); id != "" {
			s.log.Warn("the log of a topic is from another topic with the same name, keeping its records and ignoring the old configuration",
				slog.String("topic", name), slog.String("topic-id", id))
			record = layout.Topic{ID: id}
		}
		if record.ID == "" {
			record.ID = layout.NewUUID()
		}
		var found []*Partition
		for _, p := range s.catalog.partitionsOf(name) {
			if p.TopicPartition().Partition == record.Partitions+int32(len(found)) {
				found = append(found, p)
			}
		}
		if slices.ContainsFunc(found, func(p *Partition) bool { return !p.Empty() }) {
			record.Adopted = true
			if record.Partitions == 0 {
				var err error
				if record.Config, err = copied.configure(name); err != nil {
					return err
				}
				s.configure(record.Config, found...)
			}
		}
		record.Partitions += int32(len(found))
		if err := s.restoreMissing(name, &record); err != nil {
			return err
		}
		if s.catalog.setRecord(name, record); record.Partitions == 0 {
			s.catalog.deleteRecord(name)
		}
	}
	for _, p := range s.catalog.all() {
		tp := p.TopicPartition()
		record, _ := s.catalog.record(tp.Topic)
		if tp.Partition >= record.Partitions {
			s.ignore(p.Dir, tp.String(), slog.LevelWarn, "partitions with lower numbers are missing")
			s.catalog.remove(p)
			s.drop([]*Partition{p})
		}
	}
	s.beginWaits() // also for the topics that the marker file of a copy lacks
	err := s.writeMarkers(s.catalog.records())
	s.markersOutdated.Store(err != nil && s.mirror == nil)
	for _, d := range s.dirs {
		err = errors.Join(err, d.WriteCleaned())
	}
	if partition.IsFull(err) {
		s.log.Warn("topics that were found and server properties can't be recorded yet, trying again later", slog.Any("cause", err))
		return nil
	}
	return err
}

// deleteUnrecorded deletes partitions whose creation was interrupted, so that a topic never has only some of them. A
// mirror's record doesn't announce new partitions, because nobody else adds any. If one has records, this is a copy of a log
// directory with an outdated marker file, and the creation is completed instead.
func (s *Store) deleteUnrecorded(name string, record *layout.Topic) error {
	parts := slices.DeleteFunc(s.catalog.partitionsOf(name), func(p *Partition) bool { return p.TopicPartition().Partition < record.Partitions })
	creating := record.Creating
	record.Creating = 0
	if s.mirror == nil && creating == 0 {
		return nil
	}
	if slices.ContainsFunc(parts, func(p *Partition) bool { return !p.Empty() }) {
		record.Partitions += creating
		return nil
	}
	if creating > 0 {
		s.log.Warn("the creation of partitions was interrupted, undoing it", slog.String("topic", name), slog.Int("partitions", int(creating)))
	}
	s.catalog.remove(parts...)
	s.drop(parts)
	return s.deleteDirs(dirsOf(parts))
}

// foreignID returns the topic ID of a topic's first partition if it isn't that of its record, else "". Then the
// topic was deleted and created again while somebody copied the log directory, or its log was replaced.
func (s *Store) foreignID(name string, record *layout.Topic) string {
	first := s.catalog.partition(naming.TopicPartition{Topic: name})
	if first == nil || record.Partitions == 0 || first.Dir.Clean.Load() {
		return ""
	}
	if id := first.TopicID(); id != record.ID {
		return id
	}
	return ""
}

// restoreMissing creates the partitions whose directories somebody has removed, and records the log
// directory of each partition.
func (s *Store) restoreMissing(name string, record *layout.Topic) error {
	record.Dirs = make([]string, record.Partitions)
	for i := range record.Partitions {
		tp := naming.TopicPartition{Topic: name, Partition: i}
		p := s.catalog.partition(tp)
		if p == nil && s.opts.MustBeWhole {
			return fmt.Errorf("the store lacks %s: put its directory back, or make it an empty partition with klogfs recover: %w", tp, ErrMissingDir)
		}
		if p == nil {
			s.log.Warn("the directory of a partition is missing, creating an empty partition", slog.String("partition", tp.String()))
			created, err := s.createPartitions(name, i, i+1, *record)
			if err != nil {
				return err
			}
			p = created[0]
			p.Dir.ForgetCleaned(tp) // the cleaner must read all of the new log
			p.RecordLoss()
			renumberViews(record.ID, p)
			s.catalog.add(p)
		}
		record.Dirs[i] = p.Dir.ID
	}
	return nil
}

// openPartitions opens the logs of all partitions that were found, several at a time.
func (s *Store) openPartitions() {
	begun := time.Now()
	var g errgroup.Group
	g.SetLimit(4 * runtime.GOMAXPROCS(0))
	// The first append to each log waits for the committed offsets, because those beyond its end after a crash must be reset.
	// If they can't be read, it fails. So they must not wait for a large log.
	for _, p := range slices.Concat(s.catalog.partitionsOf(naming.GroupsTopic), s.withoutGroups()) {
		if !p.IsReady() {
			g.Go(func() error {
				p.Open() // the partition remembers an error
				return nil
			})
		}
	}
	_ = g.Wait()
	if s.logs.Closed.Load() {
		return
	}
	s.groups.Settle()
	if !s.Writable() {
		return
	}
	if _, read := s.Recovery(); read.Bytes > 0 {
		s.log.Info("logs are open", slog.String("read", humanize.IBytes(uint64(read.Bytes))), slog.Duration("in", time.Since(begun).Round(time.Millisecond)))
	}
	for _, d := range s.dirs {
		if err := s.writeCheckpoints(d); err != nil { // after a crash, they may be too high
			s.log.Warn("can't write checkpoints, continuing without them", slog.String("log-dir", d.Path), slog.Any("cause", err))
		}
	}
}

// withoutGroups returns all partitions except those of __consumer_offsets.
func (s *Store) withoutGroups() []*Partition {
	return slices.DeleteFunc(s.catalog.all(), func(p *Partition) bool { return p.TopicPartition().Topic == naming.GroupsTopic })
}
