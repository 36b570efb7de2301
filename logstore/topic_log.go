package logstore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/keys"
	"klogfs/logstore/layout"
	"klogfs/logstore/locks"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
	"klogfs/logstore/record"
)

// TopicLog appends records to a topic. It chooses the partition like Kafka's producers: by the hash of
// the key, if there is one. Records without a key go to one partition until it has received enough for
// a batch, and then to another. All writers of the topic share this choice. All methods may be called
// by several goroutines at once.
type TopicLog struct {
	s     *Store
	name  string
	first *Partition // distinguishes the topic from later ones with the same name

	mu        locks.Mutex[locks.TopicLogMu]
	parts     []*Partition  // replaced as a whole when partitions are added or deleted
	producers []produce.Log // of parts
	keyless   produce.Sticky

	refused partition.LastRefused
}

// TopicLog returns a topic by name, or ErrUnknownTopic.
func (s *Store) TopicLog(name string) (*TopicLog, error) {
	first, err := s.Partition(naming.TopicPartition{Topic: name, Partition: 0})
	if err != nil {
		parts := s.partitionsOf(name) // a broker may have only other partitions of the topic
		if len(parts) == 0 {
			return nil, err
		}
		first = parts[0]
	}
	s.catalog.mu.Lock()
	defer s.catalog.mu.Unlock()
	t := s.catalog.topicLogs[name]
	if t == nil || t.first != first {
		t = &TopicLog{s: s, name: name, first: first}
		s.catalog.topicLogs[name] = t
	}
	return t, nil
}

// Name returns the topic's name.
func (t *TopicLog) Name() string { return t.name }

// Writable reports whether records can be appended.
func (t *TopicLog) Writable() bool { return t.first.Writable() }

// Deleted reports whether the topic was deleted.
func (t *TopicLog) Deleted() bool { return t.first.Deleted() }

// Config returns the topic's configuration.
func (t *TopicLog) Config() config.Topic { return t.first.Config() }

// Refused returns the last line that a writer to the topic has refused, or nil.
func (t *TopicLog) Refused() *partition.RefusedLine { return t.refused.Load() }

// ModTime returns the time of the last change of any partition.
func (t *TopicLog) ModTime() time.Time {
	var last time.Time
	for _, p := range t.Partitions() {
		if m := p.ModTime(); m.After(last) {
			last = m
		}
	}
	return last
}

// Sync syncs all records to disk that were appended before the call.
func (t *TopicLog) Sync() error {
	var g errgroup.Group
	for _, p := range t.Partitions() {
		g.Go(p.Sync)
	}
	return g.Wait()
}

// Partitions returns the topic's partitions in order. A broker may have only some of them.
func (t *TopicLog) Partitions() []*Partition {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.partitionsLocked()
}

// partitionsLocked is like Partitions, but the caller must hold mu.
func (t *TopicLog) partitionsLocked() []*Partition {
	next := naming.TopicPartition{Topic: t.name, Partition: int32(len(t.parts))}
	if t.Writable() && len(t.parts) > 0 && !slices.ContainsFunc(t.parts, (*Partition).Deleted) && t.s.catalog.partition(next) == nil {
		return t.parts
	}
	t.parts, t.producers = nil, nil
	for i, p := range t.s.catalog.partitionsOf(t.name) {
		if t.Writable() && p.TopicPartition().Partition != int32(i) {
			break
		}
		t.parts, t.producers = append(t.parts, p), append(t.producers, p.Producer)
	}
	return t.parts
}

// Choose returns the partitions, and the number of the one for records without a key. size is the size
// of the data to be written, in bytes.
func (t *TopicLog) Choose(size int) ([]produce.Log, int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	parts := t.partitionsLocked()
	if t.first.Deleted() || len(parts) == 0 {
		return nil, 0, fmt.Errorf("%s: %w", t.name, layout.ErrDeleted)
	}
	online := func(i int) bool { return parts[i].Offline() == nil }
	sticky := t.keyless.Choose(size, len(parts), online)
	return t.producers, t.s.opts.Partitioner.Partition(nil, len(parts), sticky), nil
}

// Refuse stores the last refused line for the status.
func (t *TopicLog) Refuse(line partition.RefusedLine) { t.refused.Store(line) }

// Compacted reports whether cleanup.policy of the topic contains compact, so that the log keeps the
// newest record of each key. The policy of a broker's topic is in the metadata log of its cluster.
// If that is missing, the topic counts as compacted if the cleaner has a checkpoint for it.
func (t *TopicLog) Compacted() bool {
	if t.first.Env.Own || t.Config().Compact {
		return t.Config().Compact
	}
	const key = "cleanup.policy"
	return config.Compacts(t.s.clusterConfig(t.name)[key]) ||
		slices.ContainsFunc(t.s.partitionsOf(t.name), func(p *Partition) bool { return p.EverCleaned() })
}

// keyIndex returns the index of a partition's keys. The first call starts to read the log.
func (s *Store) keyIndex(p *Partition) *keys.Follower {
	if f := p.keys.Load(); f != nil {
		return f
	}
	f := keys.NewFollower(p.Log, s.keyBudget, s.opts.SkipCorrupt)
	if !p.keys.CompareAndSwap(nil, f) {
		return p.keys.Load()
	}
	s.background.Go(f.Follow)
	return f
}

// keyIndexes returns the indexes of partitions. The first call starts to read their logs.
func (s *Store) keyIndexes(parts []*Partition) keys.Stored {
	all := make(keys.Stored, len(parts))
	for i, p := range parts {
		all[i] = s.keyIndex(p)
	}
	return all
}

// AwaitKeys waits until the whole topic has been read once to find its keys.
func (t *TopicLog) AwaitKeys(ctx context.Context) error {
	return t.s.keyIndexes(t.Partitions()).Await(ctx)
}

// KeysStatus starts to read the keys, and returns the progress.
func (t *TopicLog) KeysStatus() *keys.Status { return t.s.keyIndexes(t.Partitions()).Status() }

// Keys starts a list of all keys.
func (t *TopicLog) Keys() (*keys.List, error) {
	parts := t.Partitions()
	if len(parts) == 0 {
		return nil, fmt.Errorf("%s: %w", t.name, layout.ErrDeleted)
	}
	return t.s.keyIndexes(parts).List()
}

// FindKey returns the newest record of a key. If several partitions have the key, the latest timestamp wins. It returns
// ErrNoRecord if the key has no records, or if the newest one is a tombstone.
func (t *TopicLog) FindKey(key []byte) (*Partition, record.Location, error) {
	parts := t.Partitions()
	if len(parts) == 0 {
		return nil, record.Location{}, fmt.Errorf("%s: %w", t.name, layout.ErrDeleted)
	}
	i, l, err := t.s.keyIndexes(parts).Find(key)
	return parts[i], l, err
}

// LastOfKey returns the newest record of a key that the indexes have, which may be a tombstone. It reads no new records.
func (t *TopicLog) LastOfKey(key []byte) (keys.Place, error) {
	parts := t.Partitions()
	if len(parts) == 0 {
		return keys.Place{}, fmt.Errorf("%s: %w", t.name, layout.ErrDeleted)
	}
	at, _, err := t.s.keyIndexes(parts).Newest(key)
	return at, err
}

// DeleteKey appends a tombstone for a key to each partition that has a value for it.
// It returns ErrNoRecord if no partition has a value.
func (t *TopicLog) DeleteKey(key []byte) error {
	missing := keys.NoKey(key, t.name)
	for _, p := range t.Partitions() {
		index := t.s.keyIndex(p)
		if err := index.CatchUp(); err != nil {
			return err
		}
		hasValue, err := index.HasValue(key)
		if err == nil && hasValue {
			_, err = p.Append(format.ProducerRecord{Timestamp: -1, Key: key})
			missing = nil
		}
		if err != nil {
			return err
		}
	}
	return missing
}
