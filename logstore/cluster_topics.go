package logstore

import (
	"cmp"
	"log/slog"
	"path/filepath"

	"klogfs/logstore/layout"
	"klogfs/logstore/metalog"
	"klogfs/logstore/partition"
)

// clusterTopics returns the topics in the cluster's metadata log by their IDs. complete is false if the log directories have no
// such log, or if it is damaged. Call it from Open, or with the lock refreshing.
func (s *Store) clusterTopics() (topics map[string]*metalog.Topic, complete bool) {
	log, err := s.openMetadataLog()
	if log != nil {
		err = log.Refresh()
		image, readErr := s.metadata.clusterConfigs.Image(log)
		topics, err = image.Topics, cmp.Or(err, readErr)
	}
	s.conditions.Report(s.log, slog.LevelWarn, "the cluster's metadata log can't be read", err)
	return topics, log != nil && err == nil
}

// openMetadataLog returns the cluster's metadata log, or nil if there is none. It stays open, so that each record is read once.
// It gets its own reader, because the store may not show it, and adopting a directory would write to it.
func (s *Store) openMetadataLog() (*partition.Log, error) {
	tp := layout.TopicPartition{Topic: layout.MetadataTopic}
	if s.metadata != nil {
		return s.metadata.catalog.partition(tp).log, nil
	}
	for _, d := range s.dirs {
		if _, err := s.opts.Disk.Stat(filepath.Join(d.Path, tp.String())); err != nil {
			if err = layout.IgnoreMissing(err); err != nil {
				return nil, err
			}
			continue
		}
		reader := s.newReader()
		reader.opts.Topics = func(name string) bool { return name == tp.Topic }
		if err := reader.findPartitions([]string{d.Path}); err != nil {
			return nil, err
		}
		if p := reader.catalog.partition(tp); p != nil {
			p.log.Open()
			s.metadata = reader
			return p.log, nil
		}
	}
	return nil, nil
}

func (s *Store) closeMetadataLog() {
	s.refreshing.Lock()
	reader := s.metadata
	s.metadata = nil
	s.refreshing.Unlock()
	if reader != nil {
		_ = reader.Close() // it was only read
	}
}
