package groups

import (
	"fmt"
	"slices"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/partition"
)

// defaultPartitions is Kafka's default of offsets.topic.num.partitions.
const defaultPartitions = 50

// CheckMissing returns ErrMissingCommits if a group belongs to one of the missing partitions of __consumer_offsets. The topic has
// some number of partitions. Unless isExact is set, that is only a lower bound, as on the disk of a broker with ZooKeeper.
func CheckMissing(group string, missing []int32, partitions int32, isExact bool) error {
	if len(missing) == 0 {
		return nil
	}
	counts := []int32{partitions}
	if !isExact && partitions < defaultPartitions { // the last partitions may be on other disks, too
		counts = append(counts, defaultPartitions)
	}
	for _, count := range counts {
		number := coordinator.PartitionFor(group, count)
		if number >= partitions || slices.Contains(missing, number) {
			return fmt.Errorf("%w, because the log directories lack %s-%d: try the other brokers' disks as well, "+
				"or give --accept-loss to treat the group as new", ErrMissingCommits, naming.GroupsTopic, number)
		}
	}
	return nil
}

// checkIntact returns ErrMissingCommits if reading has passed a damaged batch that may have a newer commit of a group.
func (g *Groups) checkIntact(group string) error {
	if g.env.AcceptLoss {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	logs := g.logsOf(group)
	own := slices.IndexFunc(logs, func(p *partition.Log) bool { return g.logs[p].find(group) != nil })
	if own >= 0 {
		logs = logs[own : own+1] // all commits of a group are in one partition
	}
	for _, p := range logs {
		if l := g.logs[p]; l != nil && l.isDamaged {
			return fmt.Errorf("group %.200q: %w, because %s is damaged: open the log directories with --accept-loss to use the commits "+
				"that are left, or run klogfs recover --discard-corrupt on a store", group, ErrMissingCommits, p.Name())
		}
	}
	return nil
}
