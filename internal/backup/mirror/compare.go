package mirror

import (
	"errors"
	"fmt"

	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/partition"
)

// comparison tells how far the last batch of a copy was compared with the leader's, which is done before anything
// from that leader is appended. Leader epochs aren't enough: a cluster that was restored from snapshots of its disks
// uses them again, for other records.
//
// This keeps two histories out of one log, but doesn't notice every restore. A shorter log looks like an unclean election,
// and nothing is compared until the leader has records beyond the copy. If the leader has deleted or compacted the batch,
// only the epochs are checked.
type comparison int

const (
	notCompared comparison = iota // the replica waits until the leader has records
	comparing                     // it fetches from its last offset on
	compared
)

// compareAgain is called when the connection to the leader has failed. It may come back with another log.
func (r *replica) compareAgain() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forgetComparison()
}

// forgetComparison begins the comparison anew. The caller must hold mu.
func (r *replica) forgetComparison() {
	if r.comparison, r.verified = notCompared, false; r.isByName() { // a new log may be just as long
		r.comparison = comparing
	}
}

// onlyCompared reports whether an answer was a step of the comparison, and the records from an offset on are still to
// come. The caller must hold mu.
func (r *replica) onlyCompared(a *cluster.Answer, from int64) bool {
	return a.Err == nil && (a.Asked.Peek || a.Asked.Offset < from) && r.next() == from && from < a.HighWatermark
}

// parse sets fetched to the batches of an answer that the log doesn't have yet. The caller must hold mu.
func (r *replica) parse(a *cluster.Answer, fetched *partition.Fetched) error {
	switch err, overlaps := fetched.Parse(a.Batches), a.Asked.Offset < r.next(); {
	case err != nil && overlaps: // the copy has this batch, and can do without the leader's
	case err != nil:
		return fmt.Errorf("the leader's record batch at offset %d is damaged: %w: elect another leader", a.Asked.Offset, err)
	case len(fetched.Headers) == 0:
		return nil
	case overlaps:
		if err := r.log.RemoveOverlap(fetched); err != nil {
			r.stopped = errors.Is(err, partition.ErrOtherHistory)
			return err
		}
	}
	r.comparison = compared
	return nil
}
