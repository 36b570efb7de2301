//nolint:revive // package source documents these methods
package local

import (
	"context"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore/groups"
)

func (s *Store) Groups(context.Context) ([]string, error) {
	if err := s.Can.CheckComplete(naming.GroupsTopic); err != nil {
		return nil, err
	}
	return s.Store.Groups()
}

func (s *Store) Group(_ context.Context, name string) (map[naming.TopicPartition]groups.Committed, error) {
	if err := s.Can.CheckComplete(naming.GroupsTopic); err != nil {
		return nil, err
	}
	s.justOpened.Store(false) // a watcher must not show logs that are older than these commits
	return s.Store.Group(name)
}

func (s *Store) GroupPosition(_ context.Context, group string, tp naming.TopicPartition) (groups.Position, error) {
	if err := s.Can.CheckComplete(naming.GroupsTopic); err != nil {
		return groups.Position{}, err
	}
	return s.Store.GroupPosition(group, tp)
}

func (s *Store) CommitOffsets(_ context.Context, group string, offsets map[naming.TopicPartition]int64) error {
	return s.changeGroup(group, func() error { return s.Store.CommitOffsets(group, offsets) })
}

func (s *Store) DeleteOffsets(_ context.Context, group string, partitions ...naming.TopicPartition) error {
	return s.changeGroup(group, func() error { return s.Store.DeleteOffsets(group, partitions...) })
}

// Members returns none, because only a running broker has them.
func (*Store) Members(context.Context, string) (map[naming.TopicPartition]source.Member, error) {
	return nil, nil
}

// changeGroup calls change unless the group has members, whose next commits would undo it. Without an endpoint, it dismisses
// those that an earlier process has saved.
func (s *Store) changeGroup(group string, change func() error) error {
	if s.Writable() && s.Endpoint != nil {
		return s.Endpoint.WithoutMembers(group, change)
	}
	err := change()
	if err != nil || !s.Writable() || s.IsMirror() {
		return err
	}
	return s.saved.Dismiss(s.Store, group)
}
