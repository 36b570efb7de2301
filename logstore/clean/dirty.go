package clean

import (
	"math"

	"klogfs/logstore/config"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
)

// dirtyLog says which part of a log can be cleaned
// (org.apache.kafka.storage.internals.log.LogToClean).
type dirtyLog struct {
	log *partition.Log
	// timesShortened is log.TimesShortened when the segments were chosen.
	timesShortened int64
	// segs are the segments that can be cleaned, from the log's first on. All of them were cleaned
	// before, except those from index firstDirty on.
	segs       []*segment.Segment
	firstDirty int
	// The offsets from from up to until were never cleaned and can be.
	from, until int64
	// cleanBytes and dirtyBytes are the sizes of segs before and from firstDirty on.
	cleanBytes, dirtyBytes int64
	// overdue reports whether a record has waited longer than max.compaction.lag.ms.
	overdue bool
}

// ratio returns the share of dirty bytes in the segments that can be cleaned.
func (d *dirtyLog) ratio() float64 {
	return float64(d.dirtyBytes) / float64(max(d.cleanBytes+d.dirtyBytes, 1))
}

// due reports whether the cleaner should clean the log without being asked.
func (d *dirtyLog) due() bool {
	if d.log.Env.Bucket != nil {
		return d.dirtyBytes > 0 && d.dueInBucket()
	}
	return d.dirtyBytes > 0 && (d.overdue || d.ratio() > d.log.Config().MinCleanableRatio)
}

// findDirty returns the part of a log that can be cleaned. It ends before the active segment,
// before the first segment with a record younger than min.compaction.lag.ms, and before the
// segment with the last stable offset (LogCleanerManager.cleanableOffsets).
func findDirty(log *partition.Log, now int64) (dirtyLog, error) {
	d := dirtyLog{log: log, timesShortened: log.TimesShortened(), from: log.FirstDirty()}
	c, segs := log.Env.Config.Load(), log.Segments()
	if err := partition.CheckFileNames(segs); err != nil || len(segs) == 0 {
		return d, err
	}
	stable, err := log.StableOffset()
	if err != nil {
		return d, err
	}
	d.until = segs[0].Base
	for _, s := range segs[:len(segs)-1] {
		if s.Next() > stable {
			break
		}
		if s.Next() <= d.from {
			d.cleanBytes += s.Size()
			d.firstDirty++
		} else {
			if young, err := tooYoung(s, now, c.MinCompactionLagMs); err != nil || young {
				return d, err
			}
			if !d.overdue {
				if d.overdue, err = overdue(s, d.dirtyBytes == 0, now, c.MaxCompactionLagMs); err != nil {
					return d, err
				}
			}
			d.dirtyBytes += s.Size()
		}
		d.segs, d.until = append(d.segs, s), s.Next()
	}
	return d, nil
}

// tooYoung reports whether a segment has a record that is younger than the lag in milliseconds. A
// lag of 0 allows records with a timestamp in the future, too.
func tooYoung(s *segment.Segment, now, lag int64) (bool, error) {
	if lag == 0 {
		return false, nil
	}
	newest, err := s.LargestTimestamp()
	return newest > config.SubMs(now, lag), err
}

// overdue reports whether the first batch of a segment is older than the lag in milliseconds
// (LogCleanerManager.maxCompactionDelay). first is set for the first dirty segment.
func overdue(s *segment.Segment, first bool, now, lag int64) (bool, error) {
	if s.Env.Bucket != nil {
		return overdueInBucket(s, first, now, lag)
	}
	if lag == math.MaxInt64 || s.Size() == 0 {
		return false, nil
	}
	h, err := s.Header(0)
	return h.MaxTimestamp > 0 && h.MaxTimestamp < config.SubMs(now, lag), err
}

// outdated reports whether the log was truncated or deleted, or its store closed, since the
// segments were chosen. PartitionReplacing must be held.
func (d *dirtyLog) outdated() bool {
	return d.log.TimesShortened() != d.timesShortened || d.log.Deleted() || d.log.Shared.Closed.Load()
}
