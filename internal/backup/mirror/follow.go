package mirror

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// follow changes the log according to an answer of the leader. The callers of this method and of the others in this
// file, except missedBy, must hold mu.
func (r *replica) follow(a *cluster.Answer) error {
	outOfRange := errors.Is(a.Err, cluster.ErrOutOfRange)
	switch {
	case a.Err != nil && !outOfRange:
		return a.Err
	case r.log.LastEpoch() > a.Asked.LeaderEpoch && !r.isByName():
		return fmt.Errorf("%w: its epoch %d is older than the copy's", partition.ErrOtherHistory, a.Asked.LeaderEpoch)
	case a.Diverging != nil:
		return r.truncate(a)
	case a.LogStart < a.Asked.Offset && r.isEmpty(): // there is no record whose epoch the leader could check
		r.leaderStart.Store(a.LogStart)
		return r.startAt(a.LogStart)
	case a.LogStart < r.skipped: // another leader has more
		r.skipped = 0
		return nil
	case outOfRange && a.Asked.Offset < min(r.next(), a.LogStart): // the leader has deleted the batch to compare
		r.comparison = compared
		return nil
	case outOfRange && a.LogStart > a.Asked.Offset:
		return r.skip(a)
	case r.isByName() && (outOfRange || a.HighWatermark < r.next()):
		return r.shorter(outOfRange)
	case outOfRange:
		return fmt.Errorf("%w: it has no offset %d after leader epoch %d", partition.ErrOtherHistory, a.Asked.Offset, a.Asked.LastEpoch)
	case a.Asked.Peek && (a.HighWatermark > a.Asked.Offset || len(a.Batches) > 0):
		r.comparison = comparing
		return nil
	}
	return r.append(a)
}

// isEmpty reports whether the log has no records. It may still have offsets, if its first append failed after a gap.
func (r *replica) isEmpty() bool {
	return r.log.LogStartOffset() == r.log.EndOffset() || r.log.LastEpoch() < 0 && r.log.Bytes() == 0
}

func (r *replica) isArchive() bool { return r.m.store.Keep() != layout.KeepCluster }

// startAt empties the log.
func (r *replica) startAt(offset int64) error {
	r.skipped = 0
	r.goalTime = time.Time{}
	r.deletedBefore.Store(0)
	if err := r.log.StartAt(offset); err != nil {
		return err
	}
	return r.endDoubt()
}

var fetchedPool = sync.Pool{New: func() any { return new(partition.Fetched) }}

func (r *replica) append(a *cluster.Answer) error {
	fetched := fetchedPool.Get().(*partition.Fetched)
	defer func() {
		fetched.Data = nil
		fetchedPool.Put(fetched)
	}()
	if err := r.parse(a, fetched); err != nil {
		return err
	}
	if len(fetched.Headers) == 0 {
		return r.log.AppendFetched(fetched) // completes the last call, if that has failed
	}
	from := r.next()
	inDoubt := r.mayLackTombstones() && fetched.HasGaps(from)
	if inDoubt && r.followsKeys() && !r.isRefilling() {
		return r.startOver(a, r.log.EndOffset(), "the mirror was behind for longer than delete.retention.ms, and may have missed tombstones")
	}
	if inDoubt && r.isArchive() {
		if err := r.doubtTombstones(max(a.HighWatermark, from)); err != nil {
			return err
		}
	}
	if err := r.m.store.CheckRoom(len(fetched.Data)); err != nil {
		return err
	}
	if err := r.makeWayFor(&fetched.Headers[0]); err != nil {
		return err
	}
	if r.isEmpty() {
		r.firstAppend = time.Now()
	}
	if r.isEmpty() || r.isRefilling() {
		r.refilled = time.Now()
	}
	err := r.log.AppendFetched(fetched)
	if end := r.log.EndOffset(); end > from {
		r.skipped = 0
		r.m.copiedOffsets.Add(end - from)
		r.m.steps.Add(1)
	}
	if err == nil {
		r.m.copiedBytes.Add(int64(len(fetched.Data)))
	}
	return err
}

// makeWayFor prepares the log for a batch, if the leader had no epoch to check.
func (r *replica) makeWayFor(h *batch.Header) error {
	switch {
	case r.isEmpty() && h.BaseOffset < r.log.EndOffset(): // the leader's log starts within the batch
		start := r.log.EndOffset()
		err := r.startAt(h.BaseOffset)
		r.deletedBefore.Store(start)
		return err
	case r.skipped > 0:
		if from := r.log.DivergesAt(partition.EpochEnd{LeaderEpoch: h.PartitionLeaderEpoch, EndOffset: h.BaseOffset}); from < r.log.EndOffset() {
			return r.cutAt(from)
		}
		if h.PartitionLeaderEpoch != r.log.LastEpoch() {
			r.log.Env.Log.Warn("the leader has changed within the missed offsets: after an unclean election, the cluster may have replaced the last records before them")
		}
	}
	return nil
}

// mayLackTombstones reports whether the leader's cleaner has had the time to remove tombstones and transaction markers
// that belong to copied records. Then deleted keys would stay in the copy, and transactions would never end.
func (r *replica) mayLackTombstones() bool {
	return !r.isEmpty() && min(time.Since(r.complete), time.Since(r.firstAppend)) > r.deleteRetention()
}

// followsKeys reports whether the log should have the same keys as the leader's compacted log. An archive may have more than
// the cluster, so it isn't copied again. It can therefore lack tombstones and markers. For readers of committed records, a
// transaction without its marker stays open until its producer ends another one.
func (r *replica) followsKeys() bool { return r.log.Env.Config.Load().Compact && !r.isArchive() }

// isRefilling reports whether the log is being copied from its start without a break. However long that takes, another
// attempt wouldn't be faster. So, like any consumer, it can miss a tombstone if it takes longer than delete.retention.ms, or
// if a replica takes over that has cleaned its log that much earlier.
func (r *replica) isRefilling() bool {
	return time.Since(r.refilled) < max(r.deleteRetention(), time.Hour)
}

func (r *replica) deleteRetention() time.Duration {
	return config.Milliseconds(r.log.Env.Config.Load().DeleteRetentionMs)
}

// startOver sets the whole log aside, to copy it again. The cluster has lost its records from lostFrom on.
func (r *replica) startOver(a *cluster.Answer, lostFrom int64, reason string) error {
	fate, dir, command, err := r.copyAside(partition.WholeLog, lostFrom)
	if err != nil {
		return err
	}
	if err := r.m.incomplete.add(r.log.TopicPartition().Topic); err != nil {
		return err
	}
	r.log.Env.Log.Warn("copying the partition again, the old copy "+fate, slog.String("cause", reason), dir, command)
	r.caughtUp = false
	r.m.upToDate.forget()
	r.beginRefill()
	if err := r.startAt(a.LogStart); err != nil {
		return err
	}
	r.complete = time.Now() // otherwise, the next run would start over, too
	r.m.steps.Add(1)
	return nil
}

// truncate removes records that the leader doesn't have.
func (r *replica) truncate(a *cluster.Answer) error {
	end, from := r.log.EndOffset(), r.log.DivergesAt(partition.EpochEnd(*a.Diverging))
	if from >= end {
		return fmt.Errorf("%w: its epoch %d ends at offset %d", partition.ErrOtherHistory, a.Diverging.LeaderEpoch, a.Diverging.EndOffset)
	}
	r.comparison = notCompared
	var err error
	// If the lost records have replaced others of their keys, only the leader still has those.
	if from <= r.log.LogStartOffset() || r.followsKeys() {
		lostFrom := from
		if epoch := a.Diverging.LeaderEpoch; r.log.OffsetForLeaderEpoch(epoch).LeaderEpoch != epoch {
			lostFrom = 0 // the log never had that epoch, so earlier records may be lost, too
		}
		err = r.startOver(a, lostFrom, fmt.Sprintf("the cluster has lost the offsets %d to %d", from, end-1))
	} else {
		err = r.cutAt(from)
	}
	if err == nil {
		r.m.truncated.Add(end - from)
		r.m.steps.Add(1)
	}
	return err
}

func (r *replica) cutAt(offset int64) error {
	fate, dir, command, err := r.copyAside(offset, offset)
	if err != nil {
		return err
	}
	r.log.Env.Log.Warn("the cluster has lost records, as in an unclean election: their copy "+fate,
		slog.Int64("first-offset", offset), slog.Int64("last-offset", r.log.EndOffset()-1), dir, command)
	r.beginRefill()
	_, err = r.log.TruncateTo(offset)
	return err
}

// beginRefill is called before the log loses its last records.
func (r *replica) beginRefill() {
	r.completeAsked = time.Time{}
	r.sighted = sighting{}
	r.m.awaitRefill(r, r.log.EndOffset())
}

// missedBy returns the offsets that the leader has deleted before they were copied, after ErrOutOfRange. It
// leaves out those that are on record.
func (r *replica) missedBy(a *cluster.Answer) layout.OffsetRange {
	if r.initial.Load() && a.Asked.Offset == 0 {
		return layout.OffsetRange{}
	}
	missed := layout.OffsetRange{From: max(a.Asked.Offset, r.log.EndOffset()), To: a.LogStart}
	for _, known := range r.m.store.Missed(r.log.TopicPartition()) {
		if known.From <= missed.From && missed.From < known.To {
			missed.From = known.To
		}
	}
	return missed
}

// skip continues at the leader's log start offset.
func (r *replica) skip(a *cluster.Answer) error {
	switch {
	case r.isEmpty():
		r.overtaking.err = nil
		return r.startAt(a.LogStart)
	case r.isArchive():
		if err := r.doubtMissed(); err != nil {
			return err
		}
		r.skipped = a.LogStart
		return nil
	}
	r.overtaking.start = a.LogStart // the answer comes again when the log is empty
	return r.overtaking.err
}
