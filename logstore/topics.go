package logstore

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/config"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// Each change of a topic follows the same order, so that the catalog agrees with the disk after an
// error, and after a crash at any step:
//
//   - To create partitions, the store announces them in the marker files, writes their files, counts them
//     in the marker files, and then changes the catalog. A start deletes those that are only announced.
//   - To delete partitions, it first writes the marker files (delete_topic.go).
//
// Store.changing is held during the whole change.

// Topic describes a topic.
type Topic struct {
	Name string `json:"topic"`
	// ID is the topic ID. It is empty if an old broker, which had no topic IDs, created the topic.
	ID string `json:"topicId"`
	// Partitions has the numbers of the partitions in order.
	Partitions []int32 `json:"partitions"`
	// Missing has the numbers of the partitions that the topic has besides, on other disks. Only a source sets it: see Store.Holdings.
	Missing []int32 `json:"missingPartitions,omitempty"`
	// Config has the configuration keys that were set for this topic.
	Config map[string]string `json:"config"`
	// CleanupWaits is set in a copy of a store. Retention and compaction then leave the topic alone until a record is
	// appended to it, until its retention or policy is changed, or until ApplyRetentionToTopics or CompactTopics works on it.
	CleanupWaits bool `json:"cleanupWaits,omitempty"`
	// Replicas tells where each partition is in a cluster. It is nil in a store.
	Replicas []Replicas `json:"replicas,omitempty"`
}

// Replicas has the IDs of the brokers with a partition. Leader is −1 if no broker leads it.
type Replicas struct {
	Leader int32   `json:"leader"`
	All    []int32 `json:"all"`
	InSync []int32 `json:"inSync"`
}

// Topics returns all topics, sorted by name.
func (s *Store) Topics() []Topic {
	s.refresh()
	names := s.catalog.names()
	topics := make([]Topic, 0, len(names))
	for _, name := range names {
		if t, ok := s.catalog.describe(name); ok {
			topics = append(topics, t)
		}
	}
	return topics
}

// Topic returns a topic by name, or ErrUnknownTopic.
func (s *Store) Topic(name string) (Topic, error) {
	s.refresh()
	t, ok := s.catalog.describe(name)
	if !ok {
		return Topic{}, fmt.Errorf("%s: %w", name, ErrUnknownTopic)
	}
	return t, nil
}

// OnTopicChange sets a function that is called whenever a topic gains or loses partitions. It must return at once, and
// must not use the store.
func (s *Store) OnTopicChange(changed func(topic string)) {
	s.catalog.mu.Lock()
	defer s.catalog.mu.Unlock()
	s.catalog.changed = changed
}

// AfterTopicChange adds a function that is called after partitions were deleted or a topic was configured, until stop is
// called. The change waits for the function, so that a cache is cleared before anybody learns of it. The function must
// not use the store.
func (s *Store) AfterTopicChange(changed func()) (stop func()) {
	return s.catalog.afterChange.Add(changed)
}

// CheckNewTopic returns the error that CreateTopic would return for a name and a configuration. It creates nothing.
func (s *Store) CheckNewTopic(name string, settings map[string]string) error {
	if err := cmp.Or(layout.ValidateNewTopic(name), config.ValidateTopic(settings), s.checkWritable()); err != nil {
		return err
	}
	if _, ok := s.catalog.topic(name); ok {
		return fmt.Errorf("%s: %w", name, ErrTopicExists)
	}
	return s.checkCollision(name)
}

func (s *Store) checkCollision(name string) error {
	if other := s.catalog.colliding(name); other != "" {
		return fmt.Errorf("%s: %w: it differs from the topic %s only in '.' and '_', which Kafka doesn't allow: choose another name",
			name, layout.ErrInvalidTopic, other)
	}
	return s.checkCase(name)
}

// CreateTopic creates a topic and makes it durable. If partitions is 0, the number of partitions is
// num.partitions of Options.Config, or offsets.topic.num.partitions. settings is the topic's own configuration;
// __consumer_offsets gets Kafka's unless settings has another. CreateTopic returns
// ErrInvalidTopic, ErrNameTooLong, ErrTopicExists, ErrInvalidConfig, ErrReadOnly or an error of the
// disk. ErrInvalidTopic can also mean that another topic's name differs only in '.' and '_', or only in case
// on a file system that ignores case.
func (s *Store) CreateTopic(name string, partitions int32, settings map[string]string) error {
	if err := layout.ValidateNewTopic(name); err != nil {
		return err
	}
	if err := config.ValidateTopic(settings); err != nil {
		return err
	}
	if partitions == 0 {
		key := config.NumPartitions
		if name == naming.GroupsTopic {
			key = config.OffsetsPartitions
		}
		partitions = int32(s.opts.Config.Number(key))
	}
	if partitions < 0 {
		return config.Invalidf("a topic can't have %d partitions", partitions)
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	if err := s.checkWritable(); err != nil {
		return err
	}
	if _, ok := s.catalog.topic(name); ok {
		return fmt.Errorf("%s: %w", name, ErrTopicExists)
	}
	if err := s.finishDeletion(name); err != nil {
		return err
	}
	return s.createTopic(name, partitions, settings)
}

// createTopic is like CreateTopic, but the caller must hold changing and must have checked the
// arguments.
func (s *Store) createTopic(name string, partitions int32, settings map[string]string) error {
	if err := s.checkCollision(name); err != nil {
		return err
	}
	if name == naming.GroupsTopic {
		all := groups.TopicConfig(s.opts.Config)
		maps.Copy(all, settings)
		settings = all
	}
	if err := s.addPartitions(name, layout.Topic{ID: layout.NewUUID(), Config: maps.Clone(settings)}, partitions); err != nil {
		return err
	}
	s.log.Info("topic created", slog.String("topic", name), slog.Int("partitions", int(partitions)))
	return nil
}

// AddPartition adds the next partition to a topic. Partition 0 creates the topic. AddPartition returns
// ErrPartitionOrder if tp isn't the next partition, and ErrRecovering if the committed offsets of
// consumer groups aren't available yet after the start. For __consumer_offsets, it returns ErrInvalidConfig.
func (s *Store) AddPartition(tp naming.TopicPartition) error {
	if err := layout.ValidateNewTopic(tp.Topic); err != nil {
		return err
	}
	s.numbering.Lock()
	defer s.numbering.Unlock()
	return s.addFrom(tp, 1)
}

// GrowTopic adds partitions to a topic until it has a number of them. Even after a crash, it has all or none of the new
// ones. GrowTopic returns ErrUnknownTopic, ErrTopicExists if the topic has that many, or an error like AddPartition.
func (s *Store) GrowTopic(name string, partitions int32) error {
	s.numbering.Lock()
	defer s.numbering.Unlock()
	record, ok := s.catalog.topic(name)
	switch {
	case !ok:
		return fmt.Errorf("%s: %w", name, ErrUnknownTopic)
	case partitions <= record.Partitions:
		return fmt.Errorf("%s has %d partitions: %w", name, record.Partitions, ErrTopicExists)
	}
	return s.addFrom(naming.TopicPartition{Topic: name, Partition: record.Partitions}, partitions-record.Partitions)
}

// addFrom adds n partitions, of which tp is the first. The caller must hold numbering.
func (s *Store) addFrom(tp naming.TopicPartition, n int32) error {
	if record, ok := s.catalog.topic(tp.Topic); ok && tp.Partition == record.Partitions && s.checkWritable() == nil {
		// A former partition may have had the same number and topic ID. Only tombstones prevent that its
		// committed offsets apply to the new partition.
		if err := s.groups.DeleteFormerFrom(tp); err != nil {
			return fmt.Errorf("delete the offsets committed for a former %s: %w", tp, err)
		}
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	record, ok := s.catalog.topic(tp.Topic)
	if ok && tp.Partition < record.Partitions {
		return fmt.Errorf("%s: %w", tp, ErrTopicExists)
	}
	if err := s.checkWritable(); err != nil {
		return err
	}
	if tp.Partition != record.Partitions {
		return fmt.Errorf("%s: %w: the next one is %s-%d", tp, ErrPartitionOrder, tp.Topic, record.Partitions)
	}
	if err := s.finishDeletion(tp.Topic); err != nil {
		return err
	}
	if !ok {
		return s.createTopic(tp.Topic, n, nil)
	}
	if tp.Topic == naming.GroupsTopic { // the number of partitions decides which one has a group
		return config.Invalidf("%s must keep its number of partitions, or groups would lose their offsets", tp.Topic)
	}
	record, _ = s.catalog.topic(tp.Topic)
	if err := s.addPartitions(tp.Topic, record, n); err != nil {
		return err
	}
	s.log.Info("partition added", slog.String("topic", tp.Topic), slog.Int("partitions", int(tp.Partition+n)))
	return nil
}

// checkWritable returns an error if the store is closed or read-only, or if one of its log directories is gone.
func (s *Store) checkWritable() error {
	switch {
	case s.logs.Closed.Load():
		return layout.ErrClosed
	case !s.Writable():
		return partition.ErrReadOnly
	}
	for _, d := range s.dirs {
		if err := d.CheckWritable(); err != nil {
			return err
		}
	}
	return nil
}

// writeRecord writes the record of a topic to the marker files and to the catalog. If it returns an
// error, the catalog is unchanged and the old records were written again. If that has failed, too,
// inDoubt is true: after a crash, the store may have either record. The caller must hold changing.
func (s *Store) writeRecord(name string, record layout.Topic) (inDoubt bool, err error) {
	return s.writeRecords(map[string]*layout.Topic{name: &record})
}

// writeRecords is like writeRecord, for several topics.
func (s *Store) writeRecords(changed map[string]*layout.Topic) (inDoubt bool, err error) {
	if len(changed) == 0 {
		return false, nil
	}
	if err := s.writeChanges(changed); err != nil {
		undo := s.writeMarkers(s.catalog.records())
		return undo != nil, errors.Join(err, undo)
	}
	for name, record := range changed {
		s.catalog.setRecord(name, *record)
	}
	return false, nil
}
