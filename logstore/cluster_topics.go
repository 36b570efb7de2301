package logstore

import (
	"cmp"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/logstore/layout"
	"klogfs/logstore/metalog"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
)

// clusterTopics returns the topics in the cluster's metadata log by their IDs. complete is false if the log directories have no
// such log, or if it is damaged. Call it from Open, or with the lock refreshing.
func (s *Store) clusterTopics() (topics map[string]*metalog.Topic, complete bool) {
	var err error
	if s.metadata == nil {
		s.metadata, err = s.openMetadataLog()
	}
	if s.metadata != nil {
		topics, err = s.metadata.topics()
	}
	s.conditions.Report(s.log, slog.LevelWarn, "the cluster's metadata log can't be read", err)
	return topics, s.metadata != nil && err == nil
}

// metadataLog follows a cluster's metadata log. Unlike metalog.TopicConfigs, it notices missing segments, and takes no lock
// that ranks before refreshing.
type metadataLog struct {
	reader *Store // the store itself may not show the log, and adopting a directory would write to it
	log    *partition.Log

	image     *metalog.Image
	damage    error // the first reason why image lacks records
	next      int64
	segments  []*segment.Segment
	shortened int64
	readAt    time.Time
}

// openMetadataLog returns nil if no log directory has a metadata log.
func (s *Store) openMetadataLog() (*metadataLog, error) {
	tp := layout.TopicPartition{Topic: layout.MetadataTopic}
	for _, d := range s.dirs {
		_, err := s.opts.Disk.Stat(filepath.Join(d.Path, tp.String()))
		if layout.IgnoreMissing(err) != nil {
			return nil, err
		}
		if err != nil || d.Marked() { // an adopted directory's log is outdated
			continue
		}
		reader := s.newReader()
		reader.opts.Topics = func(name string) bool { return name == tp.Topic }
		if err := reader.findPartitions([]string{d.Path}); err != nil {
			return nil, err
		}
		if p := reader.catalog.partition(tp); p != nil {
			p.log.Open()
			return &metadataLog{reader: reader, log: p.log}, nil
		}
	}
	return nil, nil
}

// topics returns the cluster's topics. While the log only grows within its segments, it reads only the new records.
func (m *metadataLog) topics() (map[string]*metalog.Topic, error) {
	err := m.log.Refresh()
	retry := m.damage != nil && time.Since(m.readAt) > 5*time.Second // a copy may just have been incomplete
	if m.image == nil || retry || m.shortened != m.log.TimesShortened() || !slices.Equal(m.segments, m.log.Segments()) {
		m.next = m.log.EndOffset()
		m.segments = slices.Clone(m.log.Segments())
		m.shortened = m.log.TimesShortened()
		m.image, m.damage = metalog.Read(m.log)
		m.readAt = time.Now()
	}
	records := partition.Cursor{Log: m.log, Offset: m.next, End: m.log.EndOffset(), Damaged: m.noteDamage}
	defer records.Close()
	for records.Next(m.apply) {
	}
	m.next = records.Offset
	return m.image.Topics, cmp.Or(err, m.damage, records.Err)
}

func (m *metadataLog) apply(r *batch.Record) {
	record, err := coordinator.ParseMetadata(r.Value)
	m.noteDamage(err)
	m.image.Apply(record)
}

func (m *metadataLog) noteDamage(err error) { m.damage = cmp.Or(m.damage, err) }

func (s *Store) closeMetadataLog() {
	s.refreshing.Lock()
	m := s.metadata
	s.metadata = nil
	s.refreshing.Unlock()
	if m != nil {
		_ = m.reader.Close() // it was only read
	}
}
