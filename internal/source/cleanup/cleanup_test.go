package cleanup

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"klogfs/logstore/config"
	"klogfs/logstore/partition"
)

func settings(text string) map[string]string {
	all := map[string]string{}
	for field := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(field, "=")
		all[key] = value
	}
	return all
}

// dayOld is a partition of 1000 bytes whose first record is one day old.
func dayOld() partition.Status {
	return partition.Status{Topic: "t", LogEndOffset: 10, Bytes: 1000, FirstTimestamp: time.Now().Add(-24 * time.Hour).UnixMilli()}
}

func deletes(t *testing.T, limits []Limit, status partition.Status) bool {
	t.Helper()
	err := Check(t.Context(), limits, []Log{func(context.Context) (partition.Status, error) { return status, nil }})
	if err != nil && !errors.Is(err, ErrDeletes) {
		t.Fatal(err)
	}
	return err != nil
}

// TestChanges: a change deletes records if it tightens a limit, and a partition exceeds the new one.
func TestChanges(t *testing.T) {
	const compact, tiered = "cleanup.policy=compact ", "remote.storage.enable=true"
	for _, c := range []struct {
		old, changes string
		deletes      bool
	}{
		{"", "retention.ms=3600000", true},
		{"", "retention.ms=172800000", false},
		{"retention.ms=1", "retention.ms=2", false},
		{"retention.ms=-1", "retention.ms=", false},
		{"", "retention.bytes=999", true},
		{"", "retention.bytes=1000", false},
		{compact, "retention.ms=1", false},
		{compact, "cleanup.policy=delete", false},
		{compact + "retention.ms=1", "cleanup.policy=", true},
		{compact + "retention.bytes=1", "cleanup.policy=Compact,DELETE", true},
		{"", compact, true},
		{"", compact + "min.compaction.lag.ms=172800000", false},
		{"", compact + "min.cleanable.dirty.ratio=1", true},
		{compact + "min.compaction.lag.ms=" + AnyTime + " message.timestamp.before.max.ms=" + AnyTime, "min.compaction.lag.ms=0", false},
		{compact + "min.cleanable.dirty.ratio=1", "max.compaction.lag.ms=1000", true},
		{compact + "min.compaction.lag.ms=172800000", "min.compaction.lag.ms=", true},
		{compact + "min.compaction.lag.ms=172800000", "min.cleanable.dirty.ratio=0", false},
		{compact, "min.cleanable.dirty.ratio=0.1", true},
		{compact, "max.compaction.lag.ms=1000", true},
		{compact, "max.compaction.lag.ms=172800000", false},
		{compact, "delete.retention.ms=1000", true},
		{"", "delete.retention.ms=1000", false},
		{tiered, "remote.storage.enable=false", true},
		{tiered, "retention.bytes=1000000", true},
	} {
		old, changes := settings(c.old), settings(c.changes)
		limits := OfChange(config.Preview{Old: old, New: config.WithChanges(old, changes)})
		if got := deletes(t, limits, dayOld()); got != c.deletes || !Concerns(changes) {
			t.Errorf("%q after %q: deletes is %t, and Concerns %t", c.changes, c.old, got, Concerns(changes))
		}
		if deletes(t, limits, partition.Status{LogStartOffset: 5, LogEndOffset: 5, FirstTimestamp: -1}) {
			t.Errorf("%q after %q deletes records of an empty partition", c.changes, c.old)
		}
	}
}

// TestDoubt: if it can't be known whether records would go, they would.
func TestDoubt(t *testing.T) {
	wide := OfChange(config.Preview{New: settings("retention.ms=172800000 retention.bytes=5000")})
	if deletes(t, wide, dayOld()) {
		t.Fatal("the partition exceeds the limits without any doubt")
	}
	for name, blur := range map[string]func(*partition.Status){
		"offline":      func(s *partition.Status) { *s = partition.Status{Offline: "no leader"} },
		"recovering":   func(s *partition.Status) { *s = partition.Status{Recovery: &partition.Progress{}} },
		"no timestamp": func(s *partition.Status) { s.FirstTimestamp = -1 },
		"no size":      func(s *partition.Status) { s.Bytes = 0 },
	} {
		status := dayOld()
		blur(&status)
		if !deletes(t, wide, status) {
			t.Errorf("%s: the limits count as safe", name)
		}
	}
	unknownDefault := config.Preview{Defaults: config.Server{"log.retention.ms": ""}, Old: settings("retention.ms=-1")}
	if !deletes(t, OfChange(unknownDefault), dayOld()) {
		t.Error("an unknown default counts as safe")
	}
}
