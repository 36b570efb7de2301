package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// Groups returns the names of the consumer groups that have committed offsets, sorted. If some are denied, it returns
// ErrDenied and the others.
func (s *Store) Groups(ctx context.Context) ([]string, error) {
	offsets, err := s.groupOffsets(ctx)
	return slices.Sorted(maps.Keys(offsets)), err
}

// groupOffsets returns the offsets that all consumer groups have committed, by group. A user who may describe the
// cluster sees the names of all groups. If the offsets of some are denied, it returns ErrDenied and the others.
func (s *Store) groupOffsets(ctx context.Context) (map[string]map[naming.TopicPartition]int64, error) {
	const atOnce = 100
	var names []string
	err := s.retry(ctx, func(ctx context.Context) (err error) {
		names, err = s.client.Groups(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	slices.Sort(names)
	names = slices.Compact(names)
	allowed := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return s.deniedGroups.get(name) != nil })
	offsets := map[string]map[naming.TopicPartition]int64{}
	for some := range slices.Chunk(allowed, atOnce) {
		if err := s.addOffsets(ctx, offsets, some...); err != nil {
			return nil, err
		}
	}
	for _, name := range names {
		if err := s.deniedGroups.get(name); err != nil {
			return offsets, err
		}
	}
	return offsets, nil
}

// addOffsets adds the offsets of some groups. One denied group fails the whole request, so then it asks for each.
func (s *Store) addOffsets(ctx context.Context, offsets map[string]map[naming.TopicPartition]int64, names ...string) error {
	all, err := s.commits(ctx, names...)
	switch {
	case cluster.LacksACL(err) && len(names) == 1:
		s.deniedGroups.add(names[0], err)
		return nil
	case cluster.LacksACL(err):
		for _, name := range names {
			if err := s.addOffsets(ctx, offsets, name); err != nil {
				return err
			}
		}
		return nil
	}
	for name, commits := range all {
		offsets[name] = make(map[naming.TopicPartition]int64, len(commits))
		for tp, c := range commits {
			offsets[name][tp] = c.Offset
		}
	}
	return err
}

func (s *Store) commits(ctx context.Context, names ...string) (all map[string]map[naming.TopicPartition]cluster.Commit, err error) {
	err = s.retry(ctx, func(ctx context.Context) (err error) {
		all, err = s.client.Commits(ctx, names...)
		return err
	})
	return all, err
}

// Group returns the offsets that a group has committed, or ErrUnknownGroup. A cluster doesn't tell when that was, so
// their time is that of Open. For a group of another kind, the error also is groups.ErrNotConsumerGroup.
func (s *Store) Group(ctx context.Context, name string) (map[naming.TopicPartition]groups.Committed, error) {
	all := map[naming.TopicPartition]groups.Committed{}
	if isGroupName(name) {
		commits, err := s.commits(ctx, name)
		if err != nil {
			return nil, fmt.Errorf("group %q: %w", name, err)
		}
		for tp, c := range commits[name] {
			all[tp] = groups.Committed{Offset: c.Offset, LeaderEpoch: c.LeaderEpoch, Metadata: c.Metadata, Timestamp: s.started.UnixMilli()}
		}
	}
	if len(all) > 0 {
		return all, nil
	}
	switch err := s.checkConsumerGroup(ctx, name); {
	case errors.Is(err, groups.ErrNotConsumerGroup):
		return nil, fmt.Errorf("%q: %w: %w", name, groups.ErrUnknownGroup, err)
	case err != nil:
		return nil, fmt.Errorf("group %q: %w", name, err)
	}
	return nil, fmt.Errorf("%q: %w", name, groups.ErrUnknownGroup)
}

// checkConsumerGroup returns groups.ErrNotConsumerGroup if a group exists, but doesn't commit offsets. Asked for its
// commits, Kafka answers as for a consumer group that has read nothing yet.
func (s *Store) checkConsumerGroup(ctx context.Context, name string) error {
	if !isGroupName(name) {
		return nil
	}
	return s.retry(ctx, func(ctx context.Context) error {
		switch protocol, err := s.client.GroupProtocol(ctx, name); {
		case err != nil, protocol == cluster.ConsumerProtocol, protocol == cluster.StreamsProtocol:
			return err
		case protocol == cluster.ShareProtocol:
			return groups.ErrShareGroup
		default:
			return fmt.Errorf("%w: its members use the protocol %q", groups.ErrNotConsumerGroup, protocol)
		}
	})
}

// isGroupName reports whether a cluster can have a group with a name. Kafka accepts commits for the empty name.
func isGroupName(name string) bool { return name == "" || groups.ValidateName(name) == nil }

// Members returns which running consumer of a group reads each partition.
func (s *Store) Members(ctx context.Context, group string) (members map[naming.TopicPartition]cluster.Member, err error) {
	err = s.retry(ctx, func(ctx context.Context) (err error) {
		members, err = s.client.Members(ctx, group)
		return err
	})
	return members, err
}

// groupState implements source.Abilities.GroupState.
func (s *Store) groupState(ctx context.Context, group string) (state string, members int, err error) {
	g, err := s.DescribeGroup(ctx, group)
	if errors.Is(err, groups.ErrUnknownGroup) {
		return "Dead", 0, nil // Kafka's state of a group that doesn't exist
	}
	return g.State, len(g.Members), err
}

// GroupPosition returns the position of a group in a partition.
func (s *Store) GroupPosition(ctx context.Context, group string, tp naming.TopicPartition) (groups.Position, error) {
	p, err := s.partition(ctx, tp)
	if err != nil {
		return groups.Position{}, err
	}
	all, err := s.Group(ctx, group)
	if err != nil && !errors.Is(err, groups.ErrUnknownGroup) || errors.Is(err, groups.ErrNotConsumerGroup) {
		return groups.Position{}, err
	}
	var watermark int64
	var asking errgroup.Group
	if s.ReadsCommitted() { // the lag includes what waits for an open transaction
		asking.Go(func() (err error) {
			watermark, err = p.highWatermark(ctx)
			return err
		})
	}
	start, end, err := p.Bounds(ctx)
	err = cmp.Or(asking.Wait(), err)
	return groups.PositionIn(p.tp, all, start, max(end, watermark)), err
}

func (p *Partition) groupOffset(offset int64) cluster.GroupOffset {
	return cluster.GroupOffset{Partition: cluster.Partition{TopicID: layout.ParseUUID(p.topic.id), Number: p.tp.Partition}, Topic: p.tp.Topic, Offset: offset}
}

// CommitOffsets commits the next offset that a group will read, for each of some partitions. It returns
// ErrOffsetOutOfRange for an offset past the end of a log, and ErrActiveGroup if the group has members.
func (s *Store) CommitOffsets(ctx context.Context, group string, offsets map[naming.TopicPartition]int64) error {
	if err := cmp.Or(s.checkWritable(), groups.ValidateName(group)); err != nil || len(offsets) == 0 {
		return err
	}
	var all []cluster.GroupOffset
	for tp, offset := range offsets {
		p, err := s.partition(ctx, tp)
		if err != nil {
			return err
		}
		end := p.confirmedEnd()
		if offset < 0 || offset > end { // a reader knows the end, and saves a round trip for each partition
			end, err = p.highWatermark(ctx)
		}
		if err != nil {
			return err
		}
		if offset < 0 || offset > end {
			return fmt.Errorf("%d for %s, which ends at %d: %w", offset, tp, end, partition.ErrOffsetOutOfRange)
		}
		all = append(all, p.groupOffset(offset))
	}
	slices.SortFunc(all, func(a, b cluster.GroupOffset) int { return strings.Compare(a.Topic, b.Topic) })
	return s.commit(ctx, group, all)
}

// confirmedEnd returns the end that the current leader has told, or −1. Another leader may have a shorter log.
func (p *Partition) confirmedEnd() int64 {
	r, err := p.replica()
	if log := p.state(); err == nil && log.epoch == r.LeaderEpoch && log.hasListedEnd {
		return log.end
	}
	return -1
}

// highWatermark returns the end of the log, with the records of open transactions.
func (p *Partition) highWatermark(ctx context.Context) (end int64, err error) {
	err = p.ask(ctx, func(ctx context.Context, r cluster.Replica) (err error) {
		r.Committed = false
		end, _, err = p.s.client.ListOffset(ctx, r, cluster.Latest)
		return err
	})
	return end, err
}

func (s *Store) commit(ctx context.Context, group string, offsets []cluster.GroupOffset) error {
	err := s.retry(ctx, func(ctx context.Context) error { return s.client.CommitOffsets(ctx, group, offsets) })
	if errors.Is(err, groups.ErrUnknownGroup) {
		err = cmp.Or(s.checkConsumerGroup(ctx, group), err)
	}
	if err != nil {
		return fmt.Errorf("commit for group %q: %w", group, err)
	}
	return nil
}

// DeleteOffsets deletes the offsets that a group has committed for some partitions, or the group if none is given. If
// there is no offset for one of them, it returns ErrUnknownGroup and deletes nothing.
func (s *Store) DeleteOffsets(ctx context.Context, group string, partitions ...naming.TopicPartition) error {
	all, err := s.Group(ctx, group)
	if err = cmp.Or(s.checkWritable(), err); err != nil {
		return err
	}
	for _, tp := range partitions {
		if _, ok := all[tp]; !ok {
			return fmt.Errorf("%s of %q: %w", tp, group, groups.ErrUnknownGroup)
		}
	}
	return s.retry(ctx, func(ctx context.Context) error {
		if len(partitions) == 0 {
			return s.client.DeleteGroup(ctx, group)
		}
		return s.client.DeleteOffsets(ctx, group, partitions)
	})
}
