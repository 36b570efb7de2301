//nolint:revive // package source documents these methods
package remote

import (
	"context"

	"klogfs/internal/source"
	"klogfs/logstore"
)

func (s *Store) TopicNames(ctx context.Context) (names []string, _ error) {
	for _, t := range s.topics(ctx) {
		names = append(names, t.name)
	}
	return names, nil
}

// Topic describes a topic, without its configuration.
func (s *Store) Topic(ctx context.Context, name string) (logstore.Topic, error) {
	t, err := s.topic(ctx, name)
	if err != nil {
		return logstore.Topic{}, err
	}
	s.catalog.mu.Lock()
	defer s.catalog.mu.Unlock()
	described := logstore.Topic{Name: t.name, ID: t.id}
	for _, p := range t.parts {
		described.Partitions, described.Replicas = append(described.Partitions, p.tp.Partition), append(described.Replicas, p.replicas)
	}
	return described, nil
}

func (s *Store) TopicLog(ctx context.Context, name string) (source.TopicLog, error) {
	return s.topic(ctx, name)
}

func (s *Store) Log(ctx context.Context, tp logstore.TopicPartition) (source.Log, error) {
	return s.partition(ctx, tp)
}

func (s *Store) Partition(ctx context.Context, tp logstore.TopicPartition) (source.Partition, error) {
	return s.partition(ctx, tp)
}

func (s *Store) Partitions(ctx context.Context) (all []source.Partition) {
	for _, t := range s.topics(ctx) {
		all = append(all, t.Partitions()...)
	}
	return all
}

// Partitions returns the topic's partitions in order.
func (t *Topic) Partitions() (all []source.Partition) {
	for _, p := range t.partitions() {
		all = append(all, p)
	}
	return all
}

// nothingPending has the methods that wait for a disk. In a cluster, each operation is complete when it returns.
type nothingPending struct{}

func (nothingPending) Sync() error                             { return nil }
func (nothingPending) SyncOffsets(string) error                { return nil }
func (nothingPending) Refresh() error                          { return nil }
func (nothingPending) AwaitReady(context.Context) error        { return nil }
func (nothingPending) AwaitGroups(context.Context) error       { return nil }
func (nothingPending) AwaitTransactions(context.Context) error { return nil }
