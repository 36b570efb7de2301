package restore

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
)

// shareLog has the states of a share group in a partition since the last snapshot.
type shareLog struct {
	part   *part
	states []coordinator.ShareState
}

// restoreShares writes __share_group_state with what the share groups have read of the restored records.
func (r *restore) restoreShares(ctx context.Context) error {
	names := map[string]string{}
	for name, t := range r.topics {
		names[t.id] = name
	}
	for _, p := range r.partsOf(naming.SharesTopic) {
		logs, err := r.readShares(ctx, p, names)
		var records []logcopy.Record
		if err == nil {
			records, err = encodeShares(logs)
		}
		if err == nil {
			err = p.create(records)
		}
		if err != nil {
			return fmt.Errorf("restore %s: %w", p, err)
		}
	}
	return nil
}

// readShares reads a partition of __share_group_state. names has the restored topics by their IDs. As with a commit, the
// first snapshot after the cut counts if there is none before it.
func (r *restore) readShares(ctx context.Context, from *part, names map[string]string) (logs []*shareLog, err error) {
	byKey, invalid := map[coordinator.SharePartition]*shareLog{}, int64(-1)
	err = from.log.Records(ctx, r.decided, func(record logcopy.Record) {
		s, ok := coordinator.ParseShareState(record.Key, record.Value)
		if !ok {
			invalid = record.Offset
			return
		}
		l := byKey[s.SharePartition]
		if l == nil {
			l = &shareLog{part: r.part(names[s.TopicID], s.Partition)}
			byKey[s.SharePartition], logs = l, append(logs, l)
		}
		if l.part == nil {
			return
		}
		l.part.seenEpoch = max(l.part.seenEpoch, s.LeaderEpoch)
		switch {
		case record.Late && (len(l.states) > 0 || s.Update):
		case s.Tombstone:
			l.states = nil
		case !s.Update:
			l.states = []coordinator.ShareState{s}
		case len(l.states) > 0:
			l.states = append(l.states, s)
		}
	})
	if err == nil && invalid >= 0 {
		err = fmt.Errorf("can't decode the record at offset %d: restore without share groups with --exclude %s", invalid, naming.SharesTopic)
	}
	return logs, err
}

// cut removes the offsets after the end of the partition, and corrects the count from which a broker derives the lag.
func (l *shareLog) cut() {
	if len(l.states) == 0 {
		return
	}
	end, start, changed := l.part.log.End, int64(-1), false
	for i := range l.states {
		s := &l.states[i]
		changed = changed || s.StartOffset > end || slices.ContainsFunc(s.Batches, func(b coordinator.ShareBatch) bool { return b.LastOffset >= end })
		if s.StartOffset = min(s.StartOffset, end); s.StartOffset >= 0 { // an update has −1 if it stays
			start = s.StartOffset
		}
		s.Batches = slices.DeleteFunc(s.Batches, func(b coordinator.ShareBatch) bool { return b.FirstOffset >= end })
		for i := range s.Batches {
			s.Batches[i].LastOffset = min(s.Batches[i].LastOffset, end-1)
		}
	}
	// Only the last count has an effect.
	if last := &l.states[len(l.states)-1]; start >= 0 && (changed || last.DeliveryCompleteCount == nil) {
		last.DeliveryCompleteCount = new(l.countComplete(start))
	}
}

// countComplete returns the number of offsets from one on whose delivery is complete in any of the states.
func (l *shareLog) countComplete(from int64) int32 {
	var batches []coordinator.ShareBatch
	for _, s := range l.states {
		batches = append(batches, s.Batches...)
	}
	slices.SortFunc(batches, func(a, b coordinator.ShareBatch) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	var count int64
	for _, b := range batches {
		if first := max(b.FirstOffset, from); b.IsComplete() && first <= b.LastOffset {
			count, from = count+b.LastOffset+1-first, b.LastOffset+1
		}
	}
	return int32(min(count, math.MaxInt32))
}

// encodeShares returns the records of some states, without the offsets after the ends of their partitions.
func encodeShares(logs []*shareLog) (records []logcopy.Record, err error) {
	for _, l := range logs {
		l.cut()
		for _, s := range l.states {
			var record logcopy.Record
			if record.Key, record.Value, err = s.Encode(); err != nil {
				return nil, err
			}
			records = append(records, record)
		}
	}
	return records, nil
}
