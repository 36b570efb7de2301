package logstore

import (
	"context"
	"maps"
	"slices"

	"klogfs/logstore/clean"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// Cleaner returns the counters of the cleaner.
func (s *Store) Cleaner() *clean.Counters { return s.cleaner.Counters() }

// CompactTopics cleans the logs of the compacted topics that has selects, each as Partition.Compact does. It returns
// ErrReadOnly if the store can't be written. If some logs can't be cleaned, it cleans the others
// and returns the errors. It ends Topic.CleanupWaits of these topics.
func (s *Store) CompactTopics(ctx context.Context, has func(topic string) bool) (clean.Summary, error) {
	if err := s.checkWritable(); err != nil {
		return clean.Summary{}, err
	}
	s.endWaitsOf(func(topic string) bool { return has(topic) && s.isCompacted(topic) }) // retention would erase the others
	return s.cleaner.Compact(ctx, s.compactors(has))
}

func (s *Store) isCompacted(topic string) bool {
	record, _ := s.catalog.record(topic)
	return config.NewTopic(s.serverConfig(), record.Config, s.opts.Compression).Compact
}

// compactors returns those of the topics that has selects.
func (s *Store) compactors(has func(topic string) bool) (logs []*clean.Compactor) {
	for _, p := range s.selectPartitions(has) {
		logs = append(logs, p.Compactor)
	}
	return logs
}

// LastCompaction returns the result of the last call of CompactTopics, or nil.
func (s *Store) LastCompaction() *clean.Summary { return s.cleaner.Last() }

// startCleaner starts cleaning dirty logs in the background, unless the configuration disables it.
func (s *Store) startCleaner() {
	if c := s.serverConfig(); c.Get(config.CleanerEnable) == "true" && c.Number(config.CleanerThreads) > 0 {
		s.removeEvery(config.CleanerBackoff, func() { s.cleaner.CleanDirty(context.Background(), s.compactors(s.mayCleanUp)) })
	}
}

// beginCleaning records that the offsets of logs can have gaps from an offset on, before the cleaner removes
// records there. The checkpoint is written before the topics' records. With a record alone, the next start
// would expect gaps anywhere in the log.
func (s *Store) beginCleaning(from map[*partition.Log]int64) error {
	from = maps.Clone(from)
	maps.DeleteFunc(from, func(log *partition.Log, _ int64) bool { return s.wasCleaned(log) })
	if len(from) == 0 {
		return nil
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	if err := s.checkWritable(); err != nil {
		return err
	}
	for log, offset := range from {
		if !log.EverCleaned() {
			log.RecordCleaned(offset)
		}
	}
	for _, d := range s.dirs {
		if err := d.WriteCleaned(); err != nil {
			return err
		}
	}
	changed := map[string]*layout.Topic{}
	for log := range from {
		name, number := log.Env.TopicPartition.Topic, log.Env.TopicPartition.Partition
		record, ok := s.catalog.topic(name)
		if changed[name] != nil {
			record = *changed[name]
		}
		if ok && !log.Deleted() && !record.WasCleaned(number) { // a pass over a deleted log replaces nothing
			record.Cleaned = append(slices.Clone(record.Cleaned), number)
			changed[name] = &record
		}
	}
	_, err := s.writeRecords(changed)
	return err
}

// wasCleaned reports whether it is on record that the offsets of a log can have gaps.
func (s *Store) wasCleaned(log *partition.Log) bool {
	record, _ := s.catalog.topic(log.Env.TopicPartition.Topic)
	return record.WasCleaned(log.Env.TopicPartition.Partition) && log.EverCleaned()
}
