package clean

import (
	"errors"
	"fmt"
	"math"
	"testing"
	"time"

	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/produce"
)

// TestCompactionLag: records younger than min.compaction.lag.ms are not cleaned. Records older than
// max.compaction.lag.ms are cleaned, even if they are few.
func TestCompactionLag(t *testing.T) {
	t.Parallel()
	s := memStore(t)
	l := s.newLog(t, "t", "min.compaction.lag.ms", "1000", "max.compaction.lag.ms", "5000", "min.cleanable.dirty.ratio", "1")
	l.put("k", "1")
	l.put("k", "2")
	l.roll()
	s.now += 999
	if r, err := l.Compact(t.Context()); err != nil || r.To != 0 {
		t.Errorf("too early: %+v, %v", r, err)
	}
	s.now += 4001
	if s.cleaner.CleanDirty(t.Context(), s.logs); l.records() != "0:k=1 1:k=2" {
		t.Error("cleaned before max.compaction.lag.ms")
	}
	s.now++
	if s.cleaner.CleanDirty(t.Context(), s.logs); l.records() != "1:k=2" {
		t.Errorf("after max.compaction.lag.ms, the log has %s", l.records())
	}
}

// longest is the largest value of a setting in milliseconds.
const longest = "9223372036854775807"

// anyTime allows records with any timestamp.
func anyTime(configuration ...string) []string {
	return append(configuration, "message.timestamp.before.max.ms", longest, "message.timestamp.after.max.ms", longest)
}

// clocks are times at which a cleaner may run: on a machine without a clock, today, and far in the
// future.
var clocks = []int64{1000, 1_800_000_000_000, math.MaxInt64 / 2}

// TestExtremeDeleteRetention: with the largest delete.retention.ms, a tombstone stays forever. With
// 0, the second pass removes it.
func TestExtremeDeleteRetention(t *testing.T) {
	for _, now := range clocks {
		s := memStore(t)
		s.now = now
		for _, retention := range []string{"0", longest} {
			for i, timestamp := range []int64{1, now, math.MaxInt64} {
				l := s.newLog(t, fmt.Sprint("t", i, "-", retention), anyTime("delete.retention.ms", retention)...)
				l.putAt(timestamp, "k", "v")
				l.putAt(timestamp, "k", "-")
				for range 3 {
					l.putAt(timestamp, "other", "v")
					l.compact()
				}
				tombstone, err := l.Locate(1)
				if gone := errors.Is(err, layout.ErrNoRecord); gone != (retention == "0") || !gone && tombstone.Timestamp != timestamp {
					t.Errorf("at %d with delete.retention.ms=%s, the tombstone of %d: %+v, %v", now, retention, timestamp, tombstone, err)
				}
			}
		}
	}
}

// TestExtremeCompactionLag: with the largest min.compaction.lag.ms, nothing is cleaned. With the
// largest max.compaction.lag.ms, nothing is overdue.
func TestExtremeCompactionLag(t *testing.T) {
	for _, now := range clocks {
		s := memStore(t)
		s.now = now
		for i, timestamp := range []int64{1, now, math.MaxInt64} {
			for _, lag := range []string{"0", "1", longest} {
				l := s.newLog(t, fmt.Sprint("min", i, "-", lag), anyTime("min.compaction.lag.ms", lag)...)
				l.putAt(timestamp, "k", "v")
				young := lag == longest || lag == "1" && timestamp > now-1
				if cleaned := l.compact().To == 1; cleaned == young {
					t.Errorf("at %d with min.compaction.lag.ms=%s, a record of %d is cleaned: %v", now, lag, timestamp, cleaned)
				}
			}
			for _, lag := range []string{"1", longest[:18] + "6", longest} {
				l := s.newLog(t, fmt.Sprint("max", i, "-", lag), anyTime("max.compaction.lag.ms", lag)...)
				l.putAt(timestamp, "k", "v")
				l.roll()
				d, err := findDirty(l.Log, now)
				if want := lag == "1" && timestamp < now-1; err != nil || d.overdue != want {
					t.Errorf("at %d with max.compaction.lag.ms=%s, a record of %d is overdue: %v, %v", now, lag, timestamp, d.overdue, err)
				}
			}
		}
	}
}

// TestLagWithoutTimestamps checks that a segment whose records have no timestamps is as old as its file.
func TestLagWithoutTimestamps(t *testing.T) {
	t.Parallel()
	s := newStore(t, disk.OS{}, t.TempDir()) // in memory, files are from 1970
	s.now = time.Now().UnixMilli()
	l := s.newLog(t, "t", "min.compaction.lag.ms", "3600000")
	w := produce.NewLineWriter(produce.New(l.Log), format.JSONL)
	for range 3 {
		if _, err := w.Write([]byte(`{"key":"k","value":"v","timestamp":-1}` + "\n")); err != nil {
			t.Fatal(err)
		}
	}
	l.compact()
	if got := l.records(); got != "0:k=v 1:k=v 2:k=v" {
		t.Errorf("the log has %s", got)
	}
}
