package source

import (
	"fmt"
	"slices"

	"klogfs/internal/kafka/coordinator"
	"klogfs/logstore/groups"
	"klogfs/logstore/partition"
)

// CheckCommits returns an error if the logs of __consumer_offsets have known damage where a group commits. Reading the commits passes
// over damaged batches, and from an older commit the group would get records again. mayLackLogs is set for a broker's disk.
func CheckCommits(logs []partition.Status, group string, mayLackLogs bool) error {
	// If the source has only some of the partitions, any of them may be the group's.
	count := int32(len(logs))
	isPartial := mayLackLogs || slices.ContainsFunc(logs, func(log partition.Status) bool { return log.Partition >= count })
	for _, log := range logs {
		if log.CorruptBatches > 0 && (isPartial || log.Partition == coordinator.PartitionFor(group, count)) {
			return fmt.Errorf("group %q: %w, because %s-%d is damaged: give --accept-loss to use the commits that are left, "+
				"or run klogfs recover --discard-corrupt on a store", group, groups.ErrMissingCommits, log.Topic, log.Partition)
		}
	}
	return nil
}
