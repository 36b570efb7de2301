package groups

import (
	"errors"
	"strings"
	"testing"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/partition"
)

func TestCommitOffsets(t *testing.T) {
	s := newStore(t, t.TempDir(), true)
	s.createTopic("a", 1, nil)
	s.createTopic("b", 1, nil)
	s.produce("a", "0", "1", "2")
	s.commit("g", "a", 2)
	s.commit("h/ü", "a", 3)
	s.commit("g", "b", 0)
	const want = "g a-0 2, g b-0 0, h/ü a-0 3"
	s.checkCommitted(want)
	a0, a1, b0 := naming.TopicPartition{Topic: "a", Partition: 0}, naming.TopicPartition{Topic: "a", Partition: 1}, naming.TopicPartition{Topic: "b", Partition: 0}
	for _, bad := range []struct {
		group   string
		offsets map[naming.TopicPartition]int64
		want    error
	}{
		{"g", map[naming.TopicPartition]int64{b0: 0, a0: 4}, partition.ErrOffsetOutOfRange},
		{"g", map[naming.TopicPartition]int64{a0: -1}, partition.ErrOffsetOutOfRange},
		{"g", map[naming.TopicPartition]int64{a0: 1, a1: 0}, errUnknownPartition},
		{"", map[naming.TopicPartition]int64{a0: 1}, ErrInvalidGroup},
		{"\xff", map[naming.TopicPartition]int64{a0: 1}, ErrInvalidGroup},
		{strings.Repeat("x", 1<<15), map[naming.TopicPartition]int64{a0: 1}, ErrInvalidGroup},
	} {
		if err := s.Commit(bad.group, bad.offsets); !errors.Is(err, bad.want) {
			t.Errorf("%.9q %v: %v, want %v", bad.group, bad.offsets, err, bad.want)
		}
	}
	if err := s.Delete("g", a0, a1); !errors.Is(err, ErrUnknownGroup) {
		t.Errorf("deletion of an offset that was not committed: %v", err)
	}
	s.restart()
	s.checkCommitted(want)
	if err := errors.Join(s.Delete("g", a0), s.Delete("h/ü")); err != nil {
		t.Fatal(err)
	}
	s.checkCommitted("g b-0 0")
	config := s.partitions[naming.TopicPartition{Topic: naming.GroupsTopic, Partition: 2}].Log.Config()
	if !config.Compact || config.Delete || config.SegmentBytes != 100<<20 {
		t.Errorf("the topic's configuration is %+v", config)
	}
}

// TestFormerTopic: if the commits for a deleted topic are still in the log, they don't apply to a
// new topic of the same name.
func TestFormerTopic(t *testing.T) {
	s := newStore(t, t.TempDir(), true)
	s.createTopic("a", 1, nil)
	s.commit("g", "a", 0)
	former := s.dir.Topics["a"]
	s.deleteTopic("a")
	s.createTopic("a", 1, nil)
	s.checkCommitted("")
	if p := s.logsOf("g")[0]; len(s.logs[p].find("g").commits) != 1 {
		t.Error("the commit is not in the log")
	}
	s.commit("h", "a", 0)
	s.TopicDeleted("a", former.ID)
	s.checkCommitted("h a-0 0")
	if p := s.logsOf("g")[0]; s.logs[p].find("g") != nil {
		t.Error("the commit is still in the log")
	}
}
