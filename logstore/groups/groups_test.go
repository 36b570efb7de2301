package groups

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/layout"
)

// openBroker opens a broker's partitions of __consumer_offsets.
func openBroker(t *testing.T, path string) *testStore {
	t.Helper()
	s := newStore(t, path, false)
	dirs, err := filepath.Glob(filepath.Join(path, naming.GroupsTopic+"-*"))
	if err != nil || len(dirs) == 0 {
		t.Fatalf("no partitions of %s: %v", naming.GroupsTopic, err)
	}
	for _, dir := range dirs {
		tp, err := layout.ParseTopicPartition(filepath.Base(dir))
		if err != nil {
			t.Fatal(err)
		}
		s.partitions[tp] = s.openViews(tp)
	}
	return s
}

// TestBroker: the groups of a broker have the offsets that the broker itself reported, and each
// group is in the partition that a store would use.
func TestBroker(t *testing.T) {
	type committed struct {
		Group, Partition, Metadata string
		Offset                     int64
	}
	s := openBroker(t, fixture.Unpack(t, "logs"))
	want := map[string]committed{}
	for _, c := range fixture.Lines[committed](t, filepath.Join(fixture.Unpack(t, "truth"), "groups.jsonl")) {
		want[c.Group+" "+c.Partition] = c
	}
	groups, err := s.List()
	if err != nil {
		t.Fatal(err)
	}
	for _, group := range groups {
		all, err := s.Get(group)
		if err != nil {
			t.Fatal(err)
		}
		for tp, c := range all {
			key := group + " " + tp.String()
			if w, ok := want[key]; !ok || w.Offset != c.Offset || w.Metadata != c.Metadata {
				t.Errorf("%s has %+v, want %+v", key, c, w)
			}
			delete(want, key)
		}
	}
	if len(want) > 0 {
		t.Errorf("not found: %v", want)
	}
	if _, err := s.Get("nobody"); !errors.Is(err, ErrUnknownGroup) {
		t.Errorf("unknown group: %v", err)
	}
	n := int32(len(s.partitions))
	for p, l := range s.logs {
		for group := range l.groups {
			if got := coordinator.PartitionFor(group, n); got != p.TopicPartition().Partition {
				t.Errorf("%q is in %s, not in partition %d", group, p.Name(), got)
			}
		}
	}
	if len(groups) < 3 || n < 2 {
		t.Errorf("%d groups in %d partitions", len(groups), n)
	}
}

// TestPartitionFor compares hashes with Java's: that of "polygenelubricants" is the smallest int32,
// and 𝄞 has two UTF-16 code units.
func TestPartitionFor(t *testing.T) {
	for group, want := range map[string]int32{"polygenelubricants": 0, "𝄞": 1_772_394 % 50, "g": 'g' % 50} {
		if got := coordinator.PartitionFor(group, 50); got != want {
			t.Errorf("%q is in partition %d, want %d", group, got, want)
		}
	}
}

// TestGroupsFollow: new commits of a broker are read. Those of a transaction count once it is
// committed.
func TestGroupsFollow(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, naming.GroupsTopic+"-7", layout.SegmentFile(0, layout.SuffixLog))
	if err := os.Mkdir(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	var log []byte
	next := int64(0)
	write := func(opts batch.BuilderOptions, key, value []byte) {
		t.Helper()
		var b batch.Builder
		b.Begin(nil, opts)
		b.Append(1000, key, value, nil)
		raw, err := b.Finish()
		if err != nil {
			t.Fatal(err)
		}
		batch.SetBaseOffset(raw, next)
		log = append(log, raw...)
		next++
		if err := os.WriteFile(name, log, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	commit := func(opts batch.BuilderOptions, offset int64) {
		t.Helper()
		c := coordinator.OffsetCommit{Group: "g", Topic: "t", Partition: 3, Offset: offset, Tombstone: offset < 0}
		write(opts, c.Key(), c.Value())
	}
	endTransaction := func(kind batch.ControlType) {
		t.Helper()
		key := binary.BigEndian.AppendUint16([]byte{0, 0}, uint16(kind))
		write(batch.BuilderOptions{Transactional: true, Control: true, Producer: &batch.Producer{ID: 1, BaseSequence: -1}}, key, make([]byte, 6))
	}
	plain, transaction := batch.BuilderOptions{}, batch.BuilderOptions{Transactional: true, Producer: &batch.Producer{ID: 1}}

	commit(plain, 10)
	s := openBroker(t, dir)
	s.checkCommitted("g t-3 10")
	commit(transaction, 20)
	s.checkCommitted("g t-3 10")
	endTransaction(batch.ControlAbort)
	s.checkCommitted("g t-3 10")
	commit(plain, 30)
	s.checkCommitted("g t-3 30")
	commit(transaction, 40)
	endTransaction(batch.ControlCommit)
	s.checkCommitted("g t-3 40")
	commit(plain, -1)
	s.checkCommitted("")
	commit(plain, 50)
	s.checkCommitted("g t-3 50")
	commit(transaction, 60)
	commit(plain, 70)
	s.checkCommitted("g t-3 70")
	endTransaction(batch.ControlCommit)
	s.checkCommitted("g t-3 70")
	commit(transaction, 80)
	s.checkCommitted("g t-3 70")
	endTransaction(batch.ControlCommit)
	commit(transaction, 90)
	s.checkCommitted("g t-3 80")
}

// TestLag: the lag counts from the committed offset, even if the records from there on were
// deleted.
func TestLag(t *testing.T) {
	s := newStore(t, t.TempDir(), true)
	s.createTopic("a", 1, nil)
	s.produce("a", "0", "1", "2", "3", "4")
	s.commit("g", "a", 1)
	tp := naming.TopicPartition{Topic: "a", Partition: 0}
	if _, err := s.partitions[tp].Log.DeleteRecords(3); err != nil {
		t.Fatal(err)
	}
	for group, want := range map[string]int64{"g": 4, "without commits": 2} {
		if at, err := s.Position(group, tp); err != nil || at.Next != 3 || at.Lag != want {
			t.Errorf("the position of group %q is %+v, %v; want a lag of %d", group, at, err, want)
		}
	}
	if lags := s.Lags(func(string) bool { return true }); len(lags) != 1 || lags[0] != (Lag{"g", 4}) {
		t.Errorf("the lags of all groups are %+v", lags)
	}
}
