package groups

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"unicode/utf8"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
)

// ValidateName returns ErrInvalidGroup if a group with this name can't commit offsets: the name is
// empty, not UTF-8 or longer than 32,767 bytes.
func ValidateName(group string) error {
	if group == "" || !utf8.ValidString(group) || len(group) > coordinator.MaxGroupLength {
		return fmt.Errorf("%.40q: %w", group, ErrInvalidGroup)
	}
	return nil
}

// Commit commits the next offset that a group will read, for each of some partitions. With an
// error, none is committed. The group needn't exist. Commit returns ErrInvalidGroup, ErrShareGroup,
// ErrOffsetOutOfRange, or an error of finding a partition or appending to __consumer_offsets.
func (g *Groups) Commit(group string, offsets map[naming.TopicPartition]int64) error {
	return g.change(group, func() error { return g.commit(group, offsets) })
}

// Record is like Commit, but stores commits as a broker does: with their leader epochs and metadata, and without looking
// at the logs. It sets their timestamps. The commits may come from any client, so it refuses new offsets once those
// of all groups take 256 MiB of memory.
func (g *Groups) Record(group string, commits map[naming.TopicPartition]Committed) error {
	return g.recordInRoom(group, commits, false, appendCommits)
}

// recordInRoom calls write with the records of commits, if the limit on memory allows them.
func (g *Groups) recordInRoom(
	group string, commits map[naming.TopicPartition]Committed, pending bool, write func(*partition.Log, []coordinator.OffsetCommit) error,
) error {
	return g.change(group, func() error {
		p, err := g.openLog(group)
		if err == nil {
			err = g.checkRoom(p, group, commits, pending)
		}
		if err != nil {
			return fmt.Errorf("commit for group %.200q: %w", group, err)
		}
		defer g.countAppended(p)
		return write(p, g.toRecords(group, commits))
	})
}

// change calls commit with committing held, if the group can commit offsets now.
func (g *Groups) change(group string, commit func() error) error {
	if err := g.checkWritable(); err != nil {
		return err
	}
	g.committing.Lock()
	defer g.committing.Unlock()
	if g.isShareGroup(group) {
		return fmt.Errorf("commit for group %q: %w", group, ErrShareGroup)
	}
	// As on a broker, a client can commit for the group with the empty name. Commit refuses that name.
	if err := ValidateName(group); err != nil && group != "" {
		return err
	}
	return commit()
}

// checkWritable returns the reason if callers can't change commits now.
func (g *Groups) checkWritable() error {
	if !g.env.Writable() {
		return partition.ErrReadOnly
	}
	select {
	case <-g.settled:
		return nil
	default:
		return fmt.Errorf("consumer groups: %w", partition.ErrRecovering)
	}
}

// commit is like Commit, but the caller must hold committing.
func (g *Groups) commit(group string, offsets map[naming.TopicPartition]int64) error {
	if err := ValidateName(group); err != nil {
		return err
	}
	commits := make(map[naming.TopicPartition]Committed, len(offsets))
	for tp, offset := range offsets {
		if err := g.checkOffset(tp, offset); err != nil {
			return err
		}
		commits[tp] = Committed{Offset: offset, LeaderEpoch: -1}
	}
	p, err := g.openLog(group)
	if err != nil {
		return fmt.Errorf("commit for group %q: %w", group, err)
	}
	return appendCommits(p, g.toRecords(group, commits))
}

// toRecords returns commits as they are stored.
func (g *Groups) toRecords(group string, all map[naming.TopicPartition]Committed) []coordinator.OffsetCommit {
	now := g.env.Logs.Now()
	commits := make([]coordinator.OffsetCommit, 0, len(all))
	for tp, c := range all {
		topic, _ := g.env.Logs.Topic(tp.Topic)
		commits = append(commits, coordinator.OffsetCommit{
			Group: group, Topic: tp.Topic, Partition: tp.Partition, TopicID: layout.ParseUUID(topic.ID),
			Offset: c.Offset, LeaderEpoch: c.LeaderEpoch, Metadata: c.Metadata, CommitTimestamp: now,
		})
	}
	return commits
}

// checkOffset returns the reason if an offset can't be committed for a partition.
func (g *Groups) checkOffset(tp naming.TopicPartition, offset int64) error {
	p, err := g.env.Partition(tp)
	if err == nil {
		err = p.CheckOpen()
	}
	if err != nil {
		return err
	}
	if end := p.EndOffset(); offset < 0 || offset > end {
		return fmt.Errorf("%d for %s, which ends at %d: %w", offset, tp, end, partition.ErrOffsetOutOfRange)
	}
	return nil
}

// Delete deletes the offsets that a group has committed for some partitions, or for all if none is
// given. If there is no offset for one of them, it returns ErrUnknownGroup and deletes nothing.
func (g *Groups) Delete(group string, partitions ...naming.TopicPartition) error {
	if err := g.checkWritable(); err != nil {
		return err
	}
	g.committing.Lock()
	defer g.committing.Unlock()
	all, err := g.get(group, math.MinInt64, false)
	if err != nil {
		return err
	}
	for _, tp := range partitions {
		if _, ok := all[tp]; !ok {
			return fmt.Errorf("%s of %q: %w", tp, group, ErrUnknownGroup)
		}
	}
	if len(partitions) == 0 {
		partitions = g.stored(group)
	}
	commits := make([]coordinator.OffsetCommit, 0, len(partitions))
	for _, tp := range partitions {
		commits = append(commits, tombstone(group, tp))
	}
	p, err := g.openLog(group)
	if err != nil {
		return fmt.Errorf("delete offsets of group %q: %w", group, err)
	}
	return appendCommits(p, commits)
}

// Sync makes the commits of a group durable.
func (g *Groups) Sync(group string) error {
	var errs []error
	for _, p := range g.logsOf(group) {
		errs = append(errs, p.Sync())
	}
	return errors.Join(errs...)
}

func tombstone(group string, tp naming.TopicPartition) coordinator.OffsetCommit {
	return coordinator.OffsetCommit{Group: group, Topic: tp.Topic, Partition: tp.Partition, Tombstone: true}
}

// appendCommits appends commits to a partition of __consumer_offsets, sorted by partition.
func appendCommits(p *partition.Log, commits []coordinator.OffsetCommit) error {
	slices.SortFunc(commits, func(a, b coordinator.OffsetCommit) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	records := make([]format.ProducerRecord, 0, len(commits))
	for i := range commits {
		records = append(records, format.ProducerRecord{Timestamp: -1, Key: commits[i].Key(), Value: commits[i].Value()})
	}
	_, err := produce.New(p).Append(records...)
	return err
}

// TopicConfig returns the configuration that Kafka gives to __consumer_offsets (GroupCoordinatorConfig,
// CoordinatorRecordSerde). With another cleanup.policy, retention would delete committed offsets.
func TopicConfig(server config.Server) map[string]string {
	return map[string]string{
		"cleanup.policy": "compact", "compression.type": "producer", "segment.bytes": server.Get(config.OffsetsSegmentBytes),
	}
}

// openLog returns the partition of __consumer_offsets for the commits of a group. The first call creates the
// topic.
func (g *Groups) openLog(group string) (*partition.Log, error) {
	tp, ok := g.coordinator(group)
	if !ok {
		count := int32(g.env.Config.Number(config.OffsetsPartitions))
		err := g.env.CreateTopic(naming.GroupsTopic, count, TopicConfig(g.env.Config))
		tp, ok = g.coordinator(group)
		if err != nil && !ok { // the records of a group's members may have created it meanwhile
			return nil, err
		}
	}
	return g.env.Partition(tp)
}

// coordinator returns the partition of __consumer_offsets for the commits of a group. It returns
// false if the topic doesn't exist.
func (g *Groups) coordinator(group string) (naming.TopicPartition, bool) {
	topic, _ := g.env.Logs.Topic(naming.GroupsTopic)
	if topic.Deleting || topic.Partitions == 0 {
		return naming.TopicPartition{}, false
	}
	return naming.TopicPartition{Topic: naming.GroupsTopic, Partition: coordinator.PartitionFor(group, topic.Partitions)}, true
}
