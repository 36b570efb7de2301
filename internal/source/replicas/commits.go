//nolint:revive // package source documents these methods
package replicas

import (
	"errors"
	"fmt"
	"slices"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/groups"
	"klogfs/logstore/inventory"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// bestGroups returns the groups in the best replicas of __consumer_offsets. Merging the groups of all disks would bring
// back commits that only an outdated replica still has.
func (s *Set) bestGroups() *groups.Groups {
	return groups.New(groups.Env{
		Logs:     &partition.Env{Topic: func(string) (layout.Topic, bool) { return layout.Topic{}, false }},
		Writable: func() bool { return false },
		Partitions: func(topic string) (logs []*partition.Log) {
			if t := s.Catalog(false).ByName[topic]; t != nil {
				for _, log := range t.Logs {
					if l, ok := log.(*Log); ok {
						r, _ := l.refresh(recent) // reading it returns the error
						logs = append(logs, r.log)
					}
				}
			}
			return logs
		},
	})
}

func (s *Set) Groups() ([]string, error) {
	list := s.stores[0].Groups
	if s.stored != nil {
		list = s.stored.List
	}
	names, err := list()
	if s.overlay != nil {
		names = append(names, s.overlay.groups()...)
		slices.Sort(names)
	}
	return slices.Compact(names), err
}

func (s *Set) Group(name string) (map[naming.TopicPartition]groups.Committed, error) {
	if err := s.checkGroupsComplete(); err != nil {
		return nil, err
	}
	get := s.stores[0].GroupCoordinator().AsCommitted
	if s.stored != nil {
		get = s.stored.AsCommitted
	}
	log := s.groupLog(name)
	before := log.damage()
	commits, err := get(name)
	if log.damage() > before && s.stored != nil {
		_, _ = log.refresh(0) // it may choose another replica; reading that returns the error
		commits, err = get(name)
	}
	if errors.Is(err, groups.ErrUnknownGroup) {
		commits, err = map[naming.TopicPartition]groups.Committed{}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the offsets of group %q: %w", name, err)
	}
	var missing error
	switch {
	case log.damage() > 0 && !s.stores[0].AcceptsLoss():
		commits = map[naming.TopicPartition]groups.Committed{} // a damaged batch may have a newer commit for each partition
		missing = fmt.Errorf("group %.200q: %w, because %s is damaged: add another broker's disk, "+
			"or give --accept-loss to use the commits that are left", name, groups.ErrMissingCommits, log.files().TopicPartition())
	case len(commits) == 0:
		missing = s.checkMissing(name)
	}
	if s.overlay != nil {
		s.overlay.apply(name, s.Catalog(false), commits)
	}
	return commits, missing
}

// checkMissing returns groups.ErrMissingCommits if the disks lack the partition of __consumer_offsets for a group.
func (s *Set) checkMissing(group string) error {
	if s.own != nil || s.stores[0].AcceptsLoss() {
		return nil
	}
	t := s.catalog.current.Load().topics[naming.GroupsTopic]
	if t == nil {
		return nil
	}
	if err := groups.CheckMissing(group, t.Missing(), t.Partitions, t.Origin != inventory.FromLogs); err != nil {
		return fmt.Errorf("group %.200q: %w", group, err)
	}
	return nil
}

// groupLog returns the partition of __consumer_offsets that has a group's commits, or nil.
func (s *Set) groupLog(group string) *Log {
	t := s.Catalog(false).ByName[naming.GroupsTopic]
	if t == nil {
		return nil
	}
	log, _ := t.Logs[coordinator.PartitionFor(group, int32(len(t.Logs)))].(*Log)
	return log
}

// damage returns the number of damaged batches that were found in the best replica. The log may be nil.
func (l *Log) damage() int {
	if l == nil {
		return 0
	}
	return l.files().CorruptBatches()
}

func (s *Set) Pending(group string) (map[naming.TopicPartition]bool, error) {
	if s.own == nil {
		return nil, nil // nobody may ever end them, and consumers would wait forever
	}
	return s.own.GroupCoordinator().Pending(group)
}

func (s *Set) Commit(group string, commits map[naming.TopicPartition]groups.Committed) error {
	if s.overlay == nil {
		return s.stores[0].RecordCommits(group, commits)
	}
	return s.overlay.commit(group, s.Catalog(false), commits)
}
