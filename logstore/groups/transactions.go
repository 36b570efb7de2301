package groups

import (
	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
)

// PartitionOf returns the partition of __consumer_offsets that a transaction needs in order to commit offsets for a group.
// It creates that topic if necessary.
func (g *Groups) PartitionOf(group string) (tp naming.TopicPartition, err error) {
	err = g.change(group, func() error {
		p, err := g.openLog(group)
		if err == nil {
			tp = p.TopicPartition()
		}
		return err
	})
	return tp, err
}

// RecordInTransaction is like Record, but the commits count only once a marker commits the producer's transaction.
func (g *Groups) RecordInTransaction(producer int64, epoch int16, group string, commits map[naming.TopicPartition]Committed) error {
	return g.recordInRoom(group, commits, true, func(p *partition.Log, records []coordinator.OffsetCommit) error {
		_, err := appendInTransaction(p, producer, epoch, records)
		return err
	})
}

// appendInTransaction appends commits to a producer's transaction in a partition of __consumer_offsets. It returns the
// offset of the first one.
func appendInTransaction(p *partition.Log, producer int64, epoch int16, commits []coordinator.OffsetCommit) (int64, error) {
	var b batch.Builder
	b.Begin(nil, batch.BuilderOptions{Producer: &batch.Producer{ID: producer, Epoch: epoch, BaseSequence: p.NextSequence(producer, epoch)}, Transactional: true})
	for _, c := range commits {
		b.Append(c.CommitTimestamp, c.Key(), c.Value(), nil)
	}
	encoded, err := b.Finish()
	if err != nil {
		return 0, err
	}
	info, err := produce.New(p).AppendBatch(encoded)
	return info.FirstOffset, err
}

// Pending returns the partitions for which open transactions have commits of a group. Get doesn't return these commits.
func (g *Groups) Pending(group string) (map[naming.TopicPartition]bool, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	logs, pending := g.logsOf(group), map[naming.TopicPartition]bool{}
	if err := g.refresh(logs); err != nil {
		return nil, err
	}
	for _, p := range logs {
		found := g.logs[p].find(group)
		if found == nil {
			continue
		}
		for _, commits := range found.pending {
			for tp := range commits {
				pending[tp] = true
			}
		}
	}
	return pending, nil
}
