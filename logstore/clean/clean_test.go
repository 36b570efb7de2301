package clean

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

func TestCompact(t *testing.T) {
	t.Parallel()
	s := memStore(t)
	l := s.newLog(t, "t")
	for i := range 100 {
		l.put(fmt.Sprint("k", i%7), fmt.Sprint("v", i))
	}
	l.put("k3", "-")
	if r := l.compact(); r.From != 0 || r.To != 101 || r.ReadRecords != 101 || r.KeptRecords != 7 {
		t.Errorf("%+v", r)
	}
	if got := l.records(); got != "93:k2=v93 95:k4=v95 96:k5=v96 97:k6=v97 98:k0=v98 99:k1=v99 100:k3=-" {
		t.Errorf("the log has %s", got)
	}
	s.now += (25 * time.Hour).Milliseconds()
	l.compact()
	if got := l.records(); strings.Contains(got, "k3") {
		t.Errorf("after delete.retention.ms, the log still has a tombstone: %s", got)
	}
	if got := l.EndOffset(); got != 101 {
		t.Errorf("the next offset is %d, want 101", got)
	}
}

// TestCompactDeadline: a deadline that passes while the cleaner waits for its rate limit is no fault
// of the log.
func TestCompactDeadline(t *testing.T) {
	t.Parallel()
	s := memStore(t)
	l := s.newLog(t, "t")
	l.put("k", "v")
	l.put("k", "w")
	l.roll()
	s.cleaner.limit.SetLimit(1)
	s.cleaner.limit.AllowN(time.Now(), s.cleaner.limit.Burst())
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	if _, err := l.Compact(ctx); !errors.Is(err, context.DeadlineExceeded) || l.Uncleanable() != nil {
		t.Errorf("compact: %v, uncleanable: %v", err, l.Uncleanable())
	}
}

// TestDirtiestFirst: the cleaner cleans the dirtiest log first. It skips a damaged log for a while
// and cleans the others.
//
// A log needs cleaning if more than min.cleanable.dirty.ratio of it was never cleaned. A log that can't be cleaned stays as
// it is, and the cleaner tries again after 10 minutes. Meanwhile, "uncleanable" in its status has the reason.
func TestDirtiestFirst(t *testing.T) {
	t.Parallel()
	s := memStore(t)
	logs := map[string]testLog{}
	for _, name := range []string{"broken", "clean", "dirty", "plain"} {
		policy := "compact"
		if name == "plain" {
			policy = "delete"
		}
		l := s.newLog(t, name, "min.cleanable.dirty.ratio", "0.6", "cleanup.policy", policy)
		for i := range 100 {
			l.put(fmt.Sprint("k", i), "value")
		}
		if name == "clean" {
			l.compact()
		}
		l.roll()
		logs[name] = l
	}
	logs["clean"].put("k0", "again")
	logs["clean"].roll()
	logs["broken"].flip(100)
	s.cleaner.CleanDirty(t.Context(), s.logs)
	if err := fmt.Sprint(logs["broken"].Uncleanable()); !strings.Contains(err, "broken-0") || !strings.Contains(err, "position 75") {
		t.Errorf("the error of the damaged log is %q", err)
	}
	for name, want := range map[string]int64{"broken": 0, "clean": 100, "dirty": 100, "plain": 0} {
		if got, _ := s.dir.Cleaned(logs[name].TopicPartition()); got != want {
			t.Errorf("%s is clean up to %d, want %d", name, got, want)
		}
	}
	if !strings.Contains(logs["broken"].records(), "50:k50=value") {
		t.Error("the damaged log has lost undamaged records")
	}
	logs["broken"].flip(100)
	s.cleaner.CleanDirty(t.Context(), s.logs)
	if logs["broken"].Uncleanable() == nil {
		t.Error("the cleaner does not skip the damaged log")
	}
	s.now += retryAfter.Milliseconds()
	if s.cleaner.CleanDirty(t.Context(), s.logs); logs["broken"].Uncleanable() != nil {
		t.Errorf("the repaired log is not cleaned later: %v", logs["broken"].Uncleanable())
	}
	if c := s.cleaner.Counters(); c.Passes.Load() != 4 || c.Failures.Load() != 1 || c.ReadRecords.Load() <= c.KeptRecords.Load()-1 {
		t.Errorf("%d passes, %d failures", c.Passes.Load(), c.Failures.Load())
	}
}

// flip flips a bit of the first segment.
func (l testLog) flip(pos int64) {
	l.t.Helper()
	f, err := l.Env.Disk.Edit(l.Segments()[0].Path(layout.SuffixLog))
	if err != nil {
		l.t.Fatal(err)
	}
	defer f.Close()
	b := make([]byte, 1)
	if _, err := f.ReadAt(b, pos); err != nil {
		l.t.Fatal(err)
	}
	b[0] ^= 1
	if _, err := f.WriteAt(b, pos); err != nil {
		l.t.Fatal(err)
	}
}

// TestUncleanableIsLoggedOnce: a log that can't be cleaned is logged when that begins and when it
// ends, and not for each attempt.
func TestUncleanableIsLoggedOnce(t *testing.T) {
	s := memStore(t)
	l := s.newLog(t, "t")
	for range 20 {
		l.put("k", "v")
	}
	l.roll()
	check := func(uncleanable, resolved int) {
		t.Helper()
		out := s.output.String()
		if strings.Count(out, "can't be cleaned") != uncleanable || strings.Count(out, "resolved: log can't be cleaned") != resolved {
			t.Errorf("want %d lines, %d of them with resolved:\n%s", uncleanable, resolved, out)
		}
	}
	l.flip(100)
	for range 4 {
		s.cleaner.CleanDirty(t.Context(), s.logs)
		s.now += retryAfter.Milliseconds()
	}
	if got := s.cleaner.Counters().Failures.Load(); got != 4 {
		t.Errorf("%d attempts failed, want 4", got)
	}
	check(1, 0)
	l.flip(100)
	s.cleaner.CleanDirty(t.Context(), s.logs)
	check(2, 1)
}

// TestTruncateInPass: a pass doesn't remove a record for a newer one that is truncated during the
// pass.
func TestTruncateInPass(t *testing.T) {
	s := memStore(t)
	l := s.newLog(t, "t", "segment.bytes", "300")
	for i := range 20 {
		l.put(fmt.Sprint("k", i), strings.Repeat("x", 50))
	}
	end := l.EndOffset()
	for i := range 20 {
		l.put(fmt.Sprint("k", i), "y")
	}
	l.roll()
	p := pass{log: l.Log, cleaner: s.cleaner, now: s.now}
	truncated := false
	p.pace = func(context.Context, int) error {
		if p.lastRecords != nil && l.EndOffset() > end { // all keys were read
			truncated = true
			_, err := l.TruncateTo(end)
			return err
		}
		return nil
	}
	if err := p.run(t.Context()); err != nil && !errors.Is(err, partition.ErrReplaced) && !errors.Is(err, layout.ErrDeleted) || !truncated {
		t.Fatalf("truncated: %v, %v", truncated, err)
	}
	if got := strings.Count(l.records(), "="); got != 20 {
		t.Errorf("%d keys are left of 20", got)
	}
	if from := l.FirstDirty(); from > end {
		t.Errorf("clean up to %d, but the log was truncated to %d", from, end)
	}
}

// TestCompactAfterRetention: nothing is cleaned in a log with a single segment, wherever it begins.
func TestCompactAfterRetention(t *testing.T) {
	l := memStore(t).newLog(t, "t", "cleanup.policy", "compact,delete")
	l.put("k", "v")
	l.roll()
	if _, err := l.DeleteRecords(partition.HighWatermark); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if r, err := l.Compact(ctx); err != nil || r.From != 1 || r.To != 1 {
		t.Errorf("%+v, %v", r, err)
	}
}

// TestCompactLargeBatches: batches larger than a chunk are cleaned like others.
func TestCompactLargeBatches(t *testing.T) {
	t.Parallel()
	l := memStore(t).newLog(t, "t", "segment.bytes", "10000000", "max.message.bytes", "9000000")
	large := strings.Repeat("x", 3*chunkBytes)
	l.put("a", "1")
	l.put("b", large)
	l.put("a", large)
	l.put("c", "1")
	l.put("a", "2")
	if r := l.compact(); r.ReadRecords != 5 || r.KeptRecords != 3 {
		t.Errorf("%+v", r)
	}
	if got := l.records(); got != "1:b="+large+" 3:c=1 4:a=2" {
		t.Errorf("the log has %d bytes of records", len(got))
	}
}
