package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/groups"
)

// This file has the answers that only running brokers can give, and that a mount doesn't show.

// ListGroups returns all consumer groups, also those without commits, sorted by name. If the state of some is unknown, it
// returns an error together with all groups.
func (s *Store) ListGroups(ctx context.Context) (all []cluster.GroupSummary, failed error) {
	err := s.retry(ctx, func(ctx context.Context) (err error) {
		all, err = s.client.ListGroups(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(g cluster.GroupSummary) bool { return !g.HasConsumers() })
	for i, g := range all {
		if g.State != "" {
			continue
		}
		described, err := s.DescribeGroup(ctx, g.Name) // brokers before Kafka 2.6 list no states
		switch {
		case err == nil:
			all[i].State = described.State
		case errors.Is(err, groups.ErrUnknownGroup):
			all[i].State = cluster.DeadState
		case cluster.LacksACL(err):
			failed = cmp.Or(failed, err)
		default:
			return all, err
		}
	}
	return all, failed
}

// DescribeGroup returns the state and the members of a consumer group, or ErrUnknownGroup. For a group of another kind, it
// returns groups.ErrNotConsumerGroup.
func (s *Store) DescribeGroup(ctx context.Context, name string) (g cluster.GroupDescription, err error) {
	if !isGroupName(name) {
		return g, groups.ErrUnknownGroup
	}
	err = s.retry(ctx, func(ctx context.Context) (err error) {
		g, err = s.client.DescribeGroup(ctx, name)
		return err
	})
	switch {
	case errors.Is(err, groups.ErrUnknownGroup):
		return g, cmp.Or(s.checkConsumerGroup(ctx, name), groups.ErrUnknownGroup)
	case err == nil && !g.HasConsumers():
		return g, fmt.Errorf("%w: its members use the protocol %q", groups.ErrNotConsumerGroup, g.Protocol)
	}
	return g, err
}

// GroupExpires reports whether the cluster will delete the offsets of a group, whatever is committed. Kafka counts the retention
// of a classic group from the time at which its last member left.
func (s *Store) GroupExpires(ctx context.Context, name string) (bool, error) {
	g, err := s.DescribeGroup(ctx, name)
	if errors.Is(err, groups.ErrUnknownGroup) || errors.Is(err, cluster.ErrUnsupported) {
		return false, nil
	}
	if err != nil || g.Type != cluster.ClassicType || g.Protocol == "" || g.State != cluster.EmptyState {
		return false, err
	}
	served, err := s.client.ServeState(ctx, g.Coordinator) // klogfs serve keeps commits until they are deleted
	return served == nil, err
}

// CheckCoordinators returns an error if a partition of the groups' topic has no leader, because then no broker lists its groups.
// It can't tell if the cluster doesn't show that topic.
func (s *Store) CheckCoordinators(ctx context.Context) error {
	m, err := s.wholeMetadata(ctx) // old brokers would create the topic if asked for it by name
	if err != nil {
		return err
	}
	var leaderless []int
	for number, leader := range m.Topics[naming.GroupsTopic].Leaders {
		if _, runs := m.Brokers[leader.ID]; !runs {
			leaderless = append(leaderless, number)
		}
	}
	if len(leaderless) > 0 {
		return fmt.Errorf("groups may be missing: the partitions %v of %s have no leader: start their brokers",
			leaderless, naming.GroupsTopic)
	}
	return nil
}

// wholeMetadata returns the brokers and all topics as they are now.
func (s *Store) wholeMetadata(ctx context.Context) (m cluster.Metadata, err error) {
	err = s.retry(ctx, func(ctx context.Context) error {
		return s.askAny(ctx, func(ctx context.Context, b cluster.Broker) (err error) {
			m, err = s.client.MetadataOf(ctx, b, nil)
			return err
		})
	})
	return m, err
}

// BrokerDirs has the log directories of a broker, or the reason why they are unknown.
type BrokerDirs struct {
	ID   int32
	Dirs []cluster.LogDir
	Err  error
}

// BrokerLogDirs asks some brokers for their log directories, and sorts the answers by ID. Without IDs, it returns all brokers
// that run or have replicas.
func (s *Store) BrokerLogDirs(ctx context.Context, ids []int32) ([]BrokerDirs, error) {
	m, err := s.wholeMetadata(ctx)
	if err != nil {
		return nil, err
	}
	if len(ids) == 0 {
		ids = knownBrokers(m)
	}
	ids = slices.Compact(slices.Sorted(slices.Values(ids)))
	all := make([]BrokerDirs, len(ids))
	var wg sync.WaitGroup
	for i, id := range ids {
		all[i].ID = id
		b, runs := m.Brokers[id]
		if !runs {
			all[i].Err = fmt.Errorf("it isn't among the running brokers %v", slices.Sorted(maps.Keys(m.Brokers)))
			continue
		}
		wg.Go(func() {
			all[i].Err = s.retry(ctx, func(ctx context.Context) (err error) {
				all[i].Dirs, err = s.client.LogDirs(ctx, b)
				return err
			})
		})
	}
	wg.Wait()
	return all, nil
}

// knownBrokers returns the brokers that run or have replicas. A cluster doesn't list those that are down.
func knownBrokers(m cluster.Metadata) []int32 {
	known := map[int32]bool{}
	for id := range m.Brokers {
		known[id] = true
	}
	for _, t := range m.Topics {
		for _, id := range slices.Concat(t.Replicas...) {
			known[id] = true
		}
	}
	return slices.Collect(maps.Keys(known))
}
