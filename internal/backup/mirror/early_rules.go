package mirror

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup"
	"klogfs/internal/backup/aside"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
)

// This file applies backup.KeptSince to a replica, for each retention that the topic had in the last 7 days.

// withLongestRetention returns the settings for records that were deleted early. If retention.ms was shortened, they have the
// former one, or a restore would bring the mistake back, too. The first of the retentions is the present one.
func withLongestRetention(settings map[string]string, retentions []layout.Retention) map[string]string {
	// As an unsigned number, −1 is the longest.
	longest := slices.MaxFunc(retentions, func(a, b layout.Retention) int { return cmp.Compare(uint64(a.Ms), uint64(b.Ms)) })
	if settings == nil || longest.Ms == retentions[0].Ms {
		return settings
	}
	settings = maps.Clone(settings)
	settings["retention.ms"] = strconv.FormatInt(longest.Ms, 10)
	return settings
}

// deletedEarly looks at the records that the mirror would delete for a log start offset of the leader. It returns the
// offsets from the first early one on. They end where the log may start now, even if there are none.
func (r *replica) deletedEarly(leaderStart int64, retentions []layout.Retention) (early layout.OffsetRange, err error) {
	to, err := r.m.store.KeptFrom(r.log, leaderStart)
	early = layout.OffsetRange{From: to, To: to}
	if err != nil || to <= r.log.LogStartOffset() {
		return early, err
	}
	var left int64
	isFinal := true
	if slices.ContainsFunc(retentions, func(r layout.Retention) bool { return r.Bytes >= 0 }) {
		left, isFinal, err = r.bytesLeft(to, leaderStart)
		if err != nil {
			return layout.OffsetRange{}, err
		}
	}
	now := time.Now()
	for _, retention := range retentions {
		since := backup.KeptSince(retention, left, now)
		if since == backup.NoneKept {
			continue
		}
		if retention.Bytes >= 0 && !isFinal {
			return layout.OffsetRange{}, nil
		}
		from, err := firstYoung(r.log, to, since)
		if err != nil {
			return early, err
		}
		early.From = min(early.From, max(from, r.deletedBefore.Load()))
	}
	return early, nil
}

// bytesLeft estimates the size of the leader's log from an offset on. If the mirror is about to copy more of that log, isFinal
// is false, and only the copied bytes count.
func (r *replica) bytesLeft(to, leaderStart int64) (bytes int64, isFinal bool, _ error) {
	copied, err := bytesFrom(r.log, to)
	if err != nil {
		return 0, false, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	lag := max(r.end(), r.leaderEnd.latest) - max(r.log.EndOffset(), leaderStart)
	if lag > 0 && !r.caughtUp && r.problem() == nil && leaderStart <= r.log.EndOffset() {
		return copied, false, nil
	}
	const margin = 2 // newer records may be larger
	uncopied := margin * float64(max(lag, 0)) * max(r.bytesPerOffset(), averageSize(r.log))
	return copied + int64(min(uncopied, 1<<62)), true, nil
}

// averageSize returns the bytes of a log for each offset.
func averageSize(log *partition.Log) float64 {
	return float64(log.Bytes()) / float64(max(log.EndOffset()-log.Segments()[0].Base, 1))
}

// bytesFrom returns the size of the batches of a log that end after an offset.
func bytesFrom(log *partition.Log, offset int64) (bytes int64, _ error) {
	for _, s := range log.Segments() {
		if s.Next() <= offset {
			continue
		}
		pos, err := positionOf(s, offset)
		if err != nil {
			return 0, err
		}
		bytes += s.Size() - pos
	}
	return bytes, nil
}

// positionOf returns the position of the first batch of a segment that ends after an offset.
func positionOf(s *segment.Segment, offset int64) (int64, error) {
	if offset <= s.Base {
		return 0, nil
	}
	pos, err := s.SeekOffset(offset)
	if err != nil {
		return 0, err
	}
	w := s.Walk(pos)
	defer w.Close()
	for w.Next() && w.NextOffset <= offset {
		pos = w.Stop
	}
	return pos, w.IOErr
}

// firstYoung returns the offset of the first record below to that a result of backup.KeptSince keeps, or else to. A leader
// deletes a segment only if all of its timestamps are too old, so their order doesn't matter.
func firstYoung(log *partition.Log, to, since int64) (int64, error) {
	from := log.LogStartOffset()
	if since == backup.AllKept {
		return aside.FirstRecord(log, from, to)
	}
	switch first, err := log.OffsetForTime(since); {
	case err == nil:
		from = min(first.Offset, to)
	case errors.Is(err, layout.ErrNoRecord):
		from = to
	case !batch.IsCorruption(err): // damage may hide young records, so then all count
		return 0, err
	}
	// The copy of a segment is newer than the leader's by an unknown time, so half of the retention counts.
	halfway := (since + time.Now().UnixMilli()) / 2
	from, err := firstWithoutTimestamps(log, from, halfway)
	if err != nil {
		return 0, err
	}
	return aside.FirstRecord(log, from, to)
}

// firstWithoutTimestamps returns the first offset of a segment below to that has no timestamps, and was written after a time.
// Kafka takes that time for the age of such a segment. Without one, it returns to.
func firstWithoutTimestamps(log *partition.Log, to, since int64) (int64, error) {
	for _, s := range log.LiveSegments() {
		if s.Next() > to || s.Size() == 0 {
			continue
		}
		newest, err := s.MaxTimestamp()
		if err != nil {
			return 0, err
		}
		if newest >= 0 {
			continue
		}
		written, err := s.LargestTimestamp()
		if err != nil || written > since {
			return max(s.Base, log.LogStartOffset()), err
		}
	}
	return to, nil
}
