package groups

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/partition"
)

// errLostRecord is returned if the record of a commit is no longer in the log.
var errLostRecord = errors.New("the record with the metadata of a commit is damaged or deleted")

// withMetadata returns commits of a partition of __consumer_offsets, and reads the metadata that isn't in memory.
func withMetadata(p *partition.Log, commits commitMap) (map[naming.TopicPartition]Committed, error) {
	all := withoutMetadata(commits)
	lacking := map[int64]naming.TopicPartition{}
	for tp, c := range commits {
		if c.lacksMetadata() {
			lacking[c.at] = tp
		}
	}
	err := readRecords(p, slices.Collect(maps.Keys(lacking)), func(r *batch.Record) {
		read, ok := coordinator.ParseOffsetCommit(r.Key, r.Value)
		if ok {
			all[lacking[r.Offset]] = newStored(&read, r.Offset).Committed
			delete(lacking, r.Offset)
		}
	})
	if err == nil && len(lacking) > 0 {
		err = fmt.Errorf("%s: %w", p.Name(), errLostRecord)
	}
	return all, err
}

// withoutMetadata is like withMetadata, but reads nothing.
func withoutMetadata(commits commitMap) map[naming.TopicPartition]Committed {
	all := make(map[naming.TopicPartition]Committed, len(commits))
	for tp, c := range commits {
		all[tp] = c.Committed
	}
	return all
}

// readRecords visits the records at some offsets in order, except those that are aborted, damaged or deleted.
func readRecords(p *partition.Log, offsets []int64, visit func(*batch.Record)) error {
	const near = 16 // reading so many records is cheaper than finding and decoding a batch again
	slices.Sort(offsets)
	for len(offsets) > 0 {
		n := 1
		for n < len(offsets) && offsets[n]-offsets[n-1] <= near {
			n++
		}
		c := partition.Cursor{Log: p, Offset: offsets[0], End: offsets[n-1] + 1, Committed: true}
		wanted := func(r *batch.Record) {
			if _, ok := slices.BinarySearch(offsets, r.Offset); ok {
				visit(r)
			}
		}
		for c.Next(wanted) {
		}
		c.Close()
		if c.Err != nil {
			return c.Err
		}
		offsets = offsets[n:]
	}
	return nil
}
