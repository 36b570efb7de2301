//nolint:revive // package source documents these methods
package selected

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore/groups"
)

// A group has only its offsets in the shown topics. Without any, it doesn't exist.

// onlyShown returns a copy of a map without the partitions of hidden topics.
func onlyShown[V any](s *Store, all map[naming.TopicPartition]V) map[naming.TopicPartition]V {
	shown := maps.Clone(all)
	maps.DeleteFunc(shown, func(tp naming.TopicPartition, _ V) bool { return !s.has(tp.Topic) })
	return shown
}

func (s *Store) AwaitGroups(ctx context.Context) error { return s.all.AwaitGroups(ctx) }

func (s *Store) SyncOffsets(group string) error { return s.all.SyncOffsets(group) }

func (s *Store) Groups(ctx context.Context) ([]string, error) {
	if err := s.all.Abilities().CheckComplete(naming.GroupsTopic); err != nil {
		return nil, err
	}
	commits, err := s.commits(ctx)
	return slices.Sorted(maps.Keys(commits)), err
}

// commits returns the offsets of all groups. After an error, it may return some of them.
func (s *Store) commits(ctx context.Context) (map[string]map[naming.TopicPartition]int64, error) {
	all, err := s.all.Abilities().Monitor.Commits(ctx)
	shown := map[string]map[naming.TopicPartition]int64{}
	for name, offsets := range all {
		if offsets = onlyShown(s, offsets); len(offsets) > 0 {
			shown[name] = offsets
		}
	}
	if errors.Is(err, source.ErrDenied) { // its text names a group that may have only hidden topics
		err = fmt.Errorf("the offsets of some groups: %w", source.ErrDenied)
	}
	return shown, err
}

func (s *Store) Group(ctx context.Context, name string) (map[naming.TopicPartition]groups.Committed, error) {
	all, err := s.all.Group(ctx, name)
	if err != nil && !errors.Is(err, groups.ErrUnknownGroup) {
		return nil, err
	}
	shown := onlyShown(s, all)
	if len(shown) == 0 && !errors.Is(err, groups.ErrNotConsumerGroup) {
		return nil, fmt.Errorf("%q: %w", name, groups.ErrUnknownGroup)
	}
	return shown, err
}

func (s *Store) Members(ctx context.Context, group string) (map[naming.TopicPartition]source.Member, error) {
	members, err := s.all.Members(ctx, group)
	return onlyShown(s, members), err
}

func (s *Store) groupState(ctx context.Context, group string) (state string, members int, _ error) {
	_, err := s.Group(ctx, group)
	if errors.Is(err, groups.ErrUnknownGroup) {
		return "Dead", 0, nil // Kafka's state of a group that doesn't exist
	}
	if err != nil {
		return "", 0, err
	}
	return s.all.Abilities().GroupState(ctx, group)
}

func (s *Store) GroupPosition(ctx context.Context, group string, tp naming.TopicPartition) (groups.Position, error) {
	if err := s.check(tp.Topic); err != nil {
		return groups.Position{}, err
	}
	return s.all.GroupPosition(ctx, group, tp)
}

func (s *Store) CommitOffsets(ctx context.Context, group string, offsets map[naming.TopicPartition]int64) error {
	for tp := range offsets {
		if err := s.check(tp.Topic); err != nil {
			return err
		}
	}
	return s.all.CommitOffsets(ctx, group, offsets)
}

// DeleteOffsets never deletes the group itself, which would take its hidden offsets along.
func (s *Store) DeleteOffsets(ctx context.Context, group string, partitions ...naming.TopicPartition) error {
	shown, err := s.Group(ctx, group)
	if err != nil {
		return err
	}
	if len(partitions) == 0 {
		partitions = source.SortedPartitions(shown)
	}
	for _, tp := range partitions {
		if _, ok := shown[tp]; !ok {
			return fmt.Errorf("%s of %q: %w", tp, group, groups.ErrUnknownGroup)
		}
	}
	return s.all.DeleteOffsets(ctx, group, partitions...)
}
