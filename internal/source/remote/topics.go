package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/layout"
)

// CreateTopic creates a topic. If partitions is 0, the cluster's default applies.
func (s *Store) CreateTopic(ctx context.Context, name string, partitions int32, config map[string]string) error {
	if err := cmp.Or(layout.ValidateNewTopic(name), s.checkWritable()); err != nil {
		return err
	}
	return s.create(ctx, name, max(partitions, 1), func(ctx context.Context, b cluster.Broker) error {
		return s.client.CreateTopic(ctx, b, name, cmp.Or(partitions, -1), cmp.Or(s.opts.Replicas, -1), config)
	})
}

// AddPartition adds the next partition to a topic, or creates a topic with one partition.
func (s *Store) AddPartition(ctx context.Context, tp naming.TopicPartition) error {
	if tp.Partition == 0 {
		return s.CreateTopic(ctx, tp.Topic, 1, nil)
	}
	if err := s.checkWritable(); err != nil {
		return err
	}
	if _, err := s.find(ctx, tp.Topic, tp.Partition-1); errors.Is(err, logstore.ErrUnknownTopic) {
		return fmt.Errorf("%s: %w", tp, logstore.ErrPartitionOrder)
	} else if err != nil {
		return err
	}
	return s.GrowTopic(ctx, tp.Topic, tp.Partition+1)
}

// GrowTopic adds partitions to a topic until it has a number of them.
func (s *Store) GrowTopic(ctx context.Context, name string, partitions int32) error {
	_, err := s.topic(ctx, name) // the request would wait for it to appear
	if err = cmp.Or(s.checkWritable(), err); err != nil {
		return err
	}
	return s.create(ctx, name, partitions, func(ctx context.Context, b cluster.Broker) error {
		return s.client.GrowTopic(ctx, b, name, partitions)
	})
}

// create sends a request that gives a topic at least some partitions, and waits until they can be looked up.
func (s *Store) create(ctx context.Context, name string, partitions int32, request func(context.Context, cluster.Broker) error) error {
	unanswered := false
	err := s.retry(ctx, func(ctx context.Context) error {
		return s.askAny(ctx, func(ctx context.Context, b cluster.Broker) error {
			err := request(ctx, b)
			if unanswered && errors.Is(err, cluster.ErrTopicExists) { // the earlier request has succeeded
				return nil
			}
			if errors.Is(err, cluster.ErrTopicExists) && s.isMissing(ctx, b, name) { // ZooKeeper keeps a deleted topic for a moment
				return fmt.Errorf("%s: %w", err.Error(), cluster.ErrAgain)
			}
			unanswered = unanswered || cluster.IsUnanswered(err) && !cluster.NotAppended(err)
			return err
		})
	})
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	s.settle(ctx, func(ctx context.Context, b cluster.Broker) bool {
		m, err := s.client.MetadataOf(ctx, b, []string{name})
		return err == nil && len(m.Topics[name].Leaders) < int(partitions)
	})
	return s.retry(ctx, func(ctx context.Context) error {
		err := s.refresh(ctx, []string{name})
		if t := s.catalog.topic(name); errors.Is(err, logstore.ErrUnknownTopic) || err == nil && (t == nil || len(t.partitions()) < int(partitions)) {
			return fmt.Errorf("%s was created, but the brokers don't show it yet: %w", name, cluster.ErrAgain)
		}
		return err
	})
}

// isMissing reports whether a broker says that it has no topic with a name.
func (s *Store) isMissing(ctx context.Context, b cluster.Broker, name string) bool {
	m, err := s.client.MetadataOf(ctx, b, []string{name})
	return err == nil && errors.Is(m.Topics[name].Err, cluster.ErrUnknownTopic)
}

// DeleteTopic deletes a topic with its records.
func (s *Store) DeleteTopic(ctx context.Context, name string) error {
	t, err := s.topic(ctx, name)
	if err = cmp.Or(s.checkWritable(), err); err != nil {
		return err
	}
	err = s.retry(ctx, func(ctx context.Context) error {
		return s.askAny(ctx, func(ctx context.Context, b cluster.Broker) error {
			return s.client.DeleteTopic(ctx, b, name, layout.ParseUUID(t.id))
		})
	})
	if err != nil {
		return fmt.Errorf("delete %s: %w", name, err)
	}
	s.forget(t)
	s.opts.Log.Info("topic deleted", slog.String("topic", name))
	s.settle(ctx, func(ctx context.Context, b cluster.Broker) bool {
		m, err := s.client.MetadataOf(ctx, b, []string{name})
		return err == nil && t.is(m.Topics[name], 1)
	})
	return nil
}

// DeletePartition deletes a topic that has only this partition. Kafka can't delete other partitions.
func (s *Store) DeletePartition(ctx context.Context, tp naming.TopicPartition) error {
	switch _, err := s.find(ctx, tp.Topic, 1); {
	case err == nil:
		return fmt.Errorf("%s: %w: Kafka deletes only whole topics: use rmdir topics/%s", tp, source.ErrPolicy, tp.Topic)
	case tp.Partition != 0 || !errors.Is(err, logstore.ErrUnknownTopic):
		return err
	}
	return s.DeleteTopic(ctx, tp.Topic)
}
