package mirror

import (
	"fmt"
	"slices"

	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// doubtTombstones durably notes that the records of an archive may lack tombstones or markers. It must come before the log goes on
// after a gap. An offset beyond the log's end spares the next gaps a write. The caller must hold mu.
func (r *replica) doubtTombstones(below int64) error {
	if r.doubtedBelow.Load() >= r.log.EndOffset() {
		return nil
	}
	if err := partition.DoubtBelow(r.log, below); err != nil {
		return err
	}
	r.doubtedBelow.Store(below)
	r.log.Env.Log.Warn(fmt.Sprintf(partition.DoubtWarning, "a partition"))
	return nil
}

// doubtMissed calls doubtTombstones if the offsets that an archive skips may have had any for its records. The caller must hold mu.
func (r *replica) doubtMissed() error {
	end := r.log.EndOffset()
	stable, err := r.log.LastStableOffset()
	if err == nil && stable >= end && !r.wasCompacted() {
		return nil
	}
	return r.doubtTombstones(end)
}

// endDoubt is called when the log has been emptied. The caller must hold mu.
func (r *replica) endDoubt() error {
	if r.doubtedBelow.Load() == 0 {
		return nil
	}
	r.doubtedBelow.Store(0)
	return layout.IgnoreMissing(r.log.Env.Disk.Remove(r.log.Path(partition.DoubtFile)))
}

// wasCompacted reports whether the cluster compacts the topic, or did so lately. The log of an archive doesn't tell.
func (r *replica) wasCompacted() bool {
	retentions := r.m.store.Retentions(r.log.TopicPartition().Topic)
	return slices.ContainsFunc(retentions, func(r layout.Retention) bool { return r.Compact })
}

// tombstonesInDoubt returns status.Summary.TombstonesInDoubt.
func (m *Mirror) tombstonesInDoubt() (names []string) {
	for r := range m.topics.Load().replicas {
		if r.doubtedBelow.Load() > r.log.LogStartOffset() {
			names = append(names, r.name)
		}
	}
	slices.Sort(names)
	return names
}
