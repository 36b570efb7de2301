package logstore

import (
	"context"
	"errors"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/groups"
	"klogfs/logstore/partition"
)

func newGroups(s *Store) *groups.Groups {
	return groups.New(groups.Env{
		Logs: s.logs, Config: s.opts.Config, CreateTopic: s.ensureTopic, CheckMissing: s.checkMissingCommits, AcceptLoss: s.opts.AcceptLoss,
		Writable: func() bool { return s.Writable() && s.mirror == nil }, // only the cluster changes the commits in a mirror
		Partition: func(tp naming.TopicPartition) (*partition.Log, error) {
			p, err := s.Partition(tp)
			if err != nil {
				return nil, err
			}
			return p.Log, nil
		},
		Partitions: func(topic string) []*partition.Log {
			var logs []*partition.Log
			for _, p := range s.partitionsOf(topic) {
				logs = append(logs, p.Log)
			}
			return logs
		},
	})
}

// checkMissingCommits implements groups.Env.CheckMissing.
func (s *Store) checkMissingCommits(group string) error {
	if s.Writable() || s.opts.AcceptLoss {
		return nil
	}
	all, err := s.Holdings(context.Background(), naming.GroupsTopic)
	if err != nil {
		return err
	}
	h := all[0]
	return groups.CheckMissing(group, h.Missing, int32(len(h.Present)+len(h.Missing)), h.isDescribed)
}

// AwaitGroups waits until the consumer groups can be read and changed. It returns early with an
// error if the context ends or the store is closed. It takes a while if Options.Background is set:
// until all logs are open, it isn't known where they end.
func (s *Store) AwaitGroups(ctx context.Context) error { return s.groups.Await(ctx) }

// Groups returns the names of the consumer groups that have committed offsets, sorted. If some
// commits can't be read, it returns an error and the other groups.
func (s *Store) Groups() ([]string, error) { return s.groups.List() }

// Group returns the offsets that a consumer group has committed. It returns ErrUnknownGroup if there
// are none, and groups.ErrMissingCommits if they may be on another disk, or in a damaged batch.
func (s *Store) Group(name string) (map[naming.TopicPartition]groups.Committed, error) {
	return s.groups.Get(name)
}

// GroupOffsets returns the offsets that all consumer groups have committed, by group. If some commits can't be
// read, it returns an error and the others.
func (s *Store) GroupOffsets() (map[string]map[naming.TopicPartition]int64, error) {
	return s.groups.Offsets()
}

// GroupLags returns the lags in the topics that has selects, of all consumer groups whose commits there can be read.
func (s *Store) GroupLags(has func(topic string) bool) []groups.Lag { return s.groups.Lags(has) }

// GroupPosition returns the position of a consumer group in a partition. If the group has committed
// nothing, it is the log start offset.
func (s *Store) GroupPosition(group string, tp naming.TopicPartition) (groups.Position, error) {
	return s.groups.Position(group, tp)
}

// CommitOffsets commits the next offset that a consumer group will read, for each of some
// partitions. With an error, none is committed. The first commit creates the group. CommitOffsets
// returns ErrInvalidGroup, ErrUnknownTopic, ErrOffsetOutOfRange or an error of Partition.Append.
func (s *Store) CommitOffsets(group string, offsets map[naming.TopicPartition]int64) error {
	return s.groups.Commit(group, offsets)
}

// RecordCommits is like CommitOffsets, but stores commits as a broker does: with their leader epochs and metadata, and also
// for offsets that the logs don't have. It refuses new offsets once those of all groups take 256 MiB of memory.
func (s *Store) RecordCommits(group string, commits map[naming.TopicPartition]groups.Committed) error {
	return s.groups.Record(group, commits)
}

// GroupCoordinator returns the consumer groups, for a program that commits offsets in transactions.
func (s *Store) GroupCoordinator() *groups.Groups { return s.groups }

// DeleteOffsets deletes the offsets that a consumer group has committed for some partitions, or for
// all if none is given. If there is no offset for one of them, it returns ErrUnknownGroup and
// deletes nothing.
func (s *Store) DeleteOffsets(group string, partitions ...naming.TopicPartition) error {
	return s.groups.Delete(group, partitions...)
}

// SyncOffsets makes the committed offsets of a consumer group durable.
func (s *Store) SyncOffsets(group string) error { return s.groups.Sync(group) }

// ensureTopic is like CreateTopic, but the topic may exist. The coordinator of members creates __consumer_offsets, too.
func (s *Store) ensureTopic(name string, partitions int32, settings map[string]string) error {
	err := s.CreateTopic(name, partitions, settings)
	if errors.Is(err, ErrTopicExists) {
		return nil
	}
	return err
}
