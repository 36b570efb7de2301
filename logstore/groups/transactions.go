package groups

import (
	"fmt"
	"maps"
	"slices"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
)

// PartitionOf returns the partition of __consumer_offsets that a transaction needs in order to commit offsets for a group.
// It creates that topic if necessary.
func (g *Groups) PartitionOf(group string) (tp layout.TopicPartition, err error) {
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
func (g *Groups) RecordInTransaction(producer int64, epoch int16, group string, commits map[layout.TopicPartition]Committed) error {
	return g.change(group, func() error {
		p, err := g.openLog(group)
		if err != nil {
			return fmt.Errorf("commit for group %q: %w", group, err)
		}
		var b batch.Builder
		b.Begin(nil, batch.BuilderOptions{Producer: &batch.Producer{ID: producer, Epoch: epoch, BaseSequence: p.NextSequence(producer, epoch)}, Transactional: true})
		for _, c := range g.toRecords(group, commits) {
			b.Append(c.CommitTimestamp, c.Key(), c.Value(), nil)
		}
		encoded, err := b.Finish()
		if err == nil {
			_, err = produce.New(p).AppendBatch(encoded)
		}
		return err
	})
}

// Pending returns the partitions for which open transactions have commits of a group. Get doesn't return these commits.
func (g *Groups) Pending(group string) (map[layout.TopicPartition]bool, error) {
	pending := map[layout.TopicPartition]bool{}
	for _, p := range g.logsOf(group) {
		open := p.Txns.Open()
		if len(open) == 0 {
			continue
		}
		c := partition.Cursor{Log: p, Offset: slices.Min(slices.Collect(maps.Values(open))), End: p.EndOffset()}
		for c.Next(func(r *batch.Record) {
			if first, ok := open[c.ProducerID()]; !ok || r.Offset < first {
				return
			}
			if commit, ok := coordinator.ParseOffsetCommit(r.Key, r.Value); ok && commit.Group == group {
				pending[layout.TopicPartition{Topic: commit.Topic, Partition: commit.Partition}] = true
			}
		}) {
		}
		if c.Close(); c.Err != nil {
			return nil, c.Err
		}
	}
	return pending, nil
}
