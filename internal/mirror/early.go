package mirror

import (
	"sync/atomic"

	"klogfs/logstore/partition"
)

// earlyDeletions is the state of setting aside records that the cluster deletes early. The zero value is ready to use.
type earlyDeletions struct {
	// setAside and dropped count the offsets since the start that were set aside, and those that weren't.
	setAside, dropped atomic.Int64
}

// deleteBelow deletes the records below the leaders' log start offsets. The caller must hold truncating.
func (m *Mirror) deleteBelow(starts map[*partition.Log]int64) error {
	return m.store.FollowLogStarts(starts)
}
