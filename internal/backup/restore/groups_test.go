package restore_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/status"
	"klogfs/internal/test/teststore"
	"klogfs/logstore/layout"
)

func TestGroups(t *testing.T) {
	const until = 5
	for name, test := range map[string]struct {
		write      func(*source)
		all, early string
	}{
		"the last commit before the cut counts": {func(s *source) {
			s.commit(1, noProducer, "g", "a-0", 1)
			s.commit(2, noProducer, "g", "a-0", 2)
			s.commit(6, noProducer, "g", "a-0", 6)
		}, "g a-0 6", "g a-0 2"},
		"without one, the first after it counts": {func(s *source) {
			s.commit(6, noProducer, "g", "a-0", -1)
			s.commit(7, noProducer, "g", "a-0", 3)
			s.commit(8, noProducer, "g", "a-0", 4)
		}, "g a-0 4", "g a-0 3"},
		"no offset is after the end": {func(s *source) { s.commit(1, noProducer, "g", "a-0", 99) }, "g a-0 9", "g a-0 5"},
		"deleted after the cut": {func(s *source) {
			s.commit(1, noProducer, "g", "a-0", 1)
			s.commit(6, noProducer, "g", "a-0", -1)
		}, "", "g a-0 1"},
		"deleted before the cut": {func(s *source) {
			s.commit(1, noProducer, "g", "a-0", 1)
			s.commit(2, noProducer, "g", "a-0", -1)
		}, "", ""},
		"other topics": {func(s *source) {
			s.commit(1, noProducer, "g", "b-0", 0)
			s.commit(1, noProducer, "g", "a-1", 0)
			former := coordinator.OffsetCommit{Group: "g", Topic: "a", Offset: 1, TopicID: [16]byte{1}}
			s.record("__consumer_offsets-0", 1, noProducer, former.Key(), former.Value())
		}, "", ""},
		"open and aborted transactions": {func(s *source) {
			s.commit(1, noProducer, "g", "a-0", 1)
			s.commit(2, 7, "g", "a-0", 2)
			s.marker("__consumer_offsets-0", 3, 7, batch.ControlAbort)
			s.commit(4, 7, "g", "a-0", 3)
			s.commit(4, noProducer, "h", "a-0", 4)
		}, "g a-0 1, h a-0 4", "g a-0 1, h a-0 4"},
		"a transaction is older than a commit before its marker": {func(s *source) {
			s.commit(1, 7, "g", "a-0", 1)
			s.commit(2, noProducer, "g", "a-0", 2)
			s.marker("__consumer_offsets-0", 3, 7, batch.ControlCommit)
		}, "g a-0 2", "g a-0 2"},
		"markers after the cut": {func(s *source) {
			for i, group := range []string{"decided", "undecided"} {
				s.commit(1, noProducer, group, "a-0", 1)
				s.commit(2, int64(i), group, "a-0", 2)
				s.state(until+int64(i), int64(i), coordinator.PrepareCommit)
			}
			s.marker("__consumer_offsets-0", 7, 0, batch.ControlCommit)
			s.marker("__consumer_offsets-0", 7, 1, batch.ControlCommit)
		}, "decided a-0 2, undecided a-0 2", "decided a-0 2, undecided a-0 1"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSource(t, "a-0", "b-0", "__consumer_offsets-0", "__transaction_state-0")
			s.count("a-0", 9)
			test.write(s)
			opts := restore.Options{Topics: status.Selection{Include: []string{"a"}}}
			if got := teststore.Committed(t, run(t, s.closed(), opts).open()); got != test.all {
				t.Errorf("got %q, want %q", got, test.all)
			}
			opts.Until = new(int64(until))
			if got := teststore.Committed(t, run(t, s.dir, opts).open()); got != test.early {
				t.Errorf("with a cut: got %q, want %q", got, test.early)
			}
		})
	}
}

// TestEpochOfCommit: a group may have seen a later leader epoch than the backup's log has.
func TestEpochOfCommit(t *testing.T) {
	s := newSource(t, "a-0", "__consumer_offsets-0")
	c := coordinator.OffsetCommit{Group: "g", Topic: "a", LeaderEpoch: 50_000, Metadata: "note"}
	s.record("__consumer_offsets-0", 9, noProducer, c.Key(), c.Value())
	r := run(t, s.closed(), restore.Options{Until: new(int64(5))})
	commits, err := r.open().Group("g")
	if epoch := bootstrap[*coordinator.PartitionRecord](r)[1].LeaderEpoch; epoch <= c.LeaderEpoch || err != nil || commits[naming.TopicPartition{Topic: "a"}].Metadata != "note" {
		t.Errorf("the epoch is %d, and the group has %v, %v", epoch, commits, err)
	}
}

func TestShareGroups(t *testing.T) {
	s := newSource(t, "a-0", "__share_group_state-0")
	s.count("a-0", 9)
	a, err := s.Topic("a")
	s.must(err)
	state := func(group, topicID string, update bool, start int64, acknowledged ...int64) coordinator.ShareState {
		st := coordinator.ShareState{SharePartition: coordinator.SharePartition{Group: group, TopicID: topicID}, Update: update, StartOffset: start, Batches: []coordinator.ShareBatch{}}
		for i := 0; i < len(acknowledged); i += 2 {
			st.Batches = append(st.Batches, coordinator.ShareBatch{FirstOffset: acknowledged[i], LastOffset: acknowledged[i+1], DeliveryState: 2})
		}
		return st
	}
	for i, st := range []coordinator.ShareState{
		state("g", a.ID, false, 0), state("g", a.ID, true, 0, 0, 0), state("g", a.ID, false, 1), state("g", layout.NewUUID(), false, 1),
		state("g", a.ID, true, 1, 1, 2, 4, 6, 8, 8),
		state("g", a.ID, true, 9), state("late", a.ID, false, 8), state("late", a.ID, false, 2), // after the cut
	} {
		key, value, err := st.Encode()
		s.must(err)
		s.record("__share_group_state-0", int64(i+1), noProducer, key, value)
	}
	var got []coordinator.ShareState
	for r, err := range teststore.Partition(t, run(t, s.closed(), restore.Options{Until: new(int64(5))}).open(), "__share_group_state-0").Records(0) {
		s.must(err)
		st, _ := coordinator.ParseShareState(r.Key, r.Value)
		got = append(got, st)
	}
	want := []coordinator.ShareState{state("g", a.ID, false, 1), state("g", a.ID, true, 1, 1, 2, 4, 4), state("late", a.ID, false, 5)}
	want[1].DeliveryCompleteCount, want[2].DeliveryCompleteCount = new(int32(3)), new(int32(0))
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
