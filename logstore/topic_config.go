package logstore

import (
	"context"
	"fmt"
	"log/slog"
	"maps"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
)

// configure makes partitions of a topic use the topic's own configuration and the store's.
func (s *Store) configure(settings map[string]string, parts ...*Partition) {
	effective := config.NewTopic(s.serverConfig(), settings, s.opts.Compression)
	effective.Partitioner = s.opts.Partitioner
	if s.mirror != nil {
		s.mirror.adjust(&effective)
	}
	for _, p := range parts {
		p.Env.Config.Store(&effective)
	}
}

// TopicConfig returns the configuration keys that were set for a topic. For a topic of a broker,
// they are in the cluster's metadata log. If no log directory has that log, the result is empty.
func (s *Store) TopicConfig(topic string) (map[string]string, error) {
	record, ok := s.catalog.topic(topic)
	switch {
	case !ok:
		return nil, fmt.Errorf("%s: %w", topic, ErrUnknownTopic)
	case s.dirs[0].Marked():
		return maps.Clone(record.Config), nil
	}
	return s.clusterConfig(topic), nil
}

// clusterConfig returns the configuration of a topic in the cluster's metadata log, or nil if it is
// unknown. It waits until that log is open.
func (s *Store) clusterConfig(topic string) map[string]string {
	p, err := s.Partition(naming.TopicPartition{Topic: layout.MetadataTopic, Partition: 0})
	if err != nil {
		return nil // the cluster's controllers are on other machines, or it uses ZooKeeper
	}
	if p.AwaitReady(context.Background()) != nil { // until then, it seems empty
		return nil // the store is closed
	}
	config, err := s.clusterConfigs.Get(p.Log, topic)
	if !s.logs.Closed.Load() {
		s.conditions.Report(s.log, slog.LevelWarn, "the cluster's topic configurations can't be read", err)
	}
	return config
}

// EffectiveConfig returns the value and the source of each key of a topic's configuration. The result
// is nil for a topic of a broker, because the broker's own configuration is unknown. EffectiveConfig
// returns ErrUnknownTopic if the topic doesn't exist.
func (s *Store) EffectiveConfig(topic string) (map[string]config.Value, error) {
	record, ok := s.catalog.topic(topic)
	if !ok {
		return nil, fmt.Errorf("%s: %w", topic, ErrUnknownTopic)
	}
	if !s.dirs[0].Marked() {
		return nil, nil
	}
	return config.Effective(s.serverConfig(), record.Config), nil
}

// TopicDefaults returns the store's configuration, which applies to the keys that a topic doesn't set.
func (s *Store) TopicDefaults() config.Server { return maps.Clone(s.serverConfig()) }

// AlterTopic replaces the configuration that was set for a topic and makes it durable. The new
// configuration applies to later appends. A retention or policy that keeps less ends Topic.CleanupWaits.
// AlterTopic returns ErrUnknownTopic, ErrInvalidConfig, ErrReadOnly or an error of the disk. After an error, the configuration is unchanged.
func (s *Store) AlterTopic(name string, settings map[string]string) error {
	if err := config.ValidateTopic(settings); err != nil {
		return err
	}
	return s.alterTopic(name, settings, func(map[string]string) map[string]string { return maps.Clone(settings) })
}

// AlterTopicConfig is like AlterTopic, but changes only some keys. An empty value removes a key from
// the topic's configuration, so that the store's value applies. A space makes cleanup.policy empty.
func (s *Store) AlterTopicConfig(name string, changes map[string]string) error {
	if err := config.ValidateTopicChanges(changes); err != nil {
		return err
	}
	return s.alterTopic(name, changes, func(old map[string]string) map[string]string { return config.WithChanges(old, changes) })
}

// PreviewTopic tells what AlterTopic would do with valid settings, or returns ErrUnknownTopic.
func (s *Store) PreviewTopic(name string, settings map[string]string) (config.Preview, error) {
	return s.preview(name, settings, func(map[string]string) map[string]string { return maps.Clone(settings) })
}

// PreviewTopicConfig is like PreviewTopic, for AlterTopicConfig.
func (s *Store) PreviewTopicConfig(name string, changes map[string]string) (config.Preview, error) {
	return s.preview(name, changes, func(old map[string]string) map[string]string { return config.WithChanges(old, changes) })
}

func (s *Store) preview(name string, named map[string]string, change func(map[string]string) map[string]string) (config.Preview, error) {
	old, ok := s.catalog.topic(name)
	if !ok {
		return config.Preview{}, fmt.Errorf("%s: %w", name, ErrUnknownTopic)
	}
	next := s.altered(old, named, change)
	return config.Preview{
		Defaults: s.TopicDefaults(), Old: maps.Clone(old.Config), New: next.Config,
		Waits: old.CleanupWaits, EndsWait: old.CleanupWaits && !next.CleanupWaits,
	}, nil
}

// altered returns the record of a topic as alterTopic writes it.
func (s *Store) altered(record layout.Topic, named map[string]string, change func(map[string]string) map[string]string) layout.Topic {
	old := record.Config
	record.Config = change(old)
	keepRememberedPolicy(&record, named, old)
	if record.CleanupWaits && s.tightensCleanup(named, old, record.Config) {
		record.CleanupWaits = false
	}
	return record
}

// alterTopic replaces a topic's own configuration with the result of change. named has the keys that the user has given.
func (s *Store) alterTopic(name string, named map[string]string, change func(map[string]string) map[string]string) error {
	s.changing.Lock()
	defer s.changing.Unlock()
	if err := s.checkWritable(); err != nil {
		return err
	}
	old, ok := s.catalog.topic(name)
	if !ok {
		return fmt.Errorf("%s: %w", name, ErrUnknownTopic)
	}
	record := s.altered(old, named, change)
	if _, err := s.writeRecord(name, record); err != nil {
		return err
	}
	s.configure(record.Config, s.catalog.partitionsOf(name)...)
	s.catalog.afterChange.Call()
	s.log.Info("topic configured", slog.String("topic", name), slog.Any("config", record.Config))
	if old.CleanupWaits && !record.CleanupWaits {
		s.logEndOfWaits(name)
	}
	if record.CleanupWaits {
		s.log.Warn("the store is a copy, so the topic's retention and compaction still "+waitsUntil, slog.String("topic", name))
	}
	s.retainIfFull()
	return nil
}
