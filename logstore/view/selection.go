package view

import (
	"context"
	"math"
	"sort"

	"klogfs/batch"
	"klogfs/logstore/segment"
)

// Selection selects records by offset and timestamp. Start with Everything, because a zero field
// is a bound, too.
type Selection struct {
	// Offsets are selected from From up to, but not including, To.
	From, To int64
	// Timestamps are selected from Since up to, but not including, Before. They are in milliseconds
	// since 1970, or −1 for records without a timestamp.
	Since, Before int64
	// IsStable ends the text at an open transaction even if other readers pass it. See partition.Log.EndFor.
	IsStable bool
}

// Everything selects all records.
func Everything() Selection {
	return Selection{To: math.MaxInt64, Since: math.MinInt64, Before: math.MaxInt64}
}

// From selects the records from an offset on.
func From(offset int64) Selection {
	s := Everything()
	s.From = offset
	return s
}

// StableFrom is like From, with IsStable.
func StableFrom(offset int64) Selection {
	s := From(offset)
	s.IsStable = true
	return s
}

// isStable accepts nil, which selects all records.
func (s *Selection) isStable() bool { return s != nil && s.IsStable }

// byTime reports whether the selection has a bound for timestamps.
func (s *Selection) byTime() bool { return s.Since != math.MinInt64 || s.Before != math.MaxInt64 }

// Includes reports whether a record is selected.
func (s *Selection) Includes(r *batch.Record) bool {
	return r.Offset >= s.From && r.Offset < s.To &&
		r.Timestamp >= s.Since && (r.Timestamp < s.Before || s.Before == math.MaxInt64)
}

// ExcludesBatch reports whether a batch's header shows that none of its records is selected.
func (s *Selection) ExcludesBatch(h *batch.Header) bool {
	if h.LastOffset() < s.From || h.LeastOffset() >= s.To || h.MaxTimestamp < s.Since {
		return true
	}
	return s.Before != math.MaxInt64 && h.TimestampType() == batch.LogAppendTime && h.MaxTimestamp >= s.Before
}

// IncludesBatch reports whether a batch's header shows that all of its records are selected.
func (s *Selection) IncludesBatch(h *batch.Header) bool {
	if h.LeastOffset() < s.From || h.LastOffset() >= s.To || s.Before != math.MaxInt64 && h.MaxTimestamp >= s.Before {
		return false
	}
	return s.Since == math.MinInt64 || h.TimestampType() == batch.LogAppendTime && h.MaxTimestamp >= s.Since
}

// segments returns the segments that may have selected offsets.
func (s *Selection) segments(all []*segment.Segment) []*segment.Segment {
	n := len(all)
	first := max(sort.Search(n, func(i int) bool { return all[i].Base > s.From })-1, 0)
	last := sort.Search(n, func(i int) bool { return all[i].Base >= s.To })
	return all[first:max(first, last)]
}

// bytesToRead returns about how much includesSegment reads of a segment.
func (s *Selection) bytesToRead(seg *segment.Segment) int64 {
	if !s.byTime() || !seg.Sealed() || seg.IsOlder(s.Since) {
		return 0
	}
	if !seg.KnowsTimestamp() {
		return seg.Size()
	}
	if unread := seg.UnreadTimestamps(); unread <= measureAtOnce {
		return unread
	}
	return 0
}

// includesSegment reports whether all records of a segment are selected, including those that are
// appended later, or none. If neither is certain, it returns false for both.
func (s *Selection) includesSegment(ctx context.Context, seg *segment.Segment) (all, none bool, err error) {
	sealed := seg.Sealed()
	offsets := seg.Base >= s.From && (s.To == math.MaxInt64 || sealed && seg.Next() <= s.To)
	if !s.byTime() || !sealed {
		return offsets && !s.byTime(), false, nil
	}
	newest, err := seg.MaxTimestamp()
	if err != nil || newest < s.Since {
		return false, err == nil, err
	}
	if seg.UnreadTimestamps() > measureAtOnce {
		return false, false, nil // those who read the text find the oldest timestamp for later selections
	}
	oldest, err := seg.MinTimestamp(ctx)
	if err != nil {
		return false, false, err
	}
	openEnd := s.Before == math.MaxInt64
	return offsets && oldest >= s.Since && (openEnd || newest < s.Before), !openEnd && oldest >= s.Before, nil
}
