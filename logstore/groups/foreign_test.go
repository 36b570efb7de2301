package groups

import (
	"encoding/binary"
	"errors"
	"strings"
	"testing"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/format"
	"klogfs/logstore/produce"
)

// appendForeign appends a record that only a broker would write for a group.
func (s *testStore) appendForeign(group string, key, value []byte) {
	s.t.Helper()
	p, err := s.openLog(group)
	if err == nil {
		_, err = produce.New(p).Append(format.ProducerRecord{Timestamp: -1, Key: key, Value: value})
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

// TestImpossibleCommits checks that klogfs ignores a commit with an invalid topic name, a negative partition or a negative
// offset. So klogfs groups, top and the metrics don't show it. Deleting the whole group removes it.
func TestImpossibleCommits(t *testing.T) {
	s := newStore(t, t.TempDir(), true)
	s.createTopic("t", 1, nil)
	s.commit("g", "t", 0)
	for _, c := range []coordinator.OffsetCommit{
		{Topic: ""},
		{Topic: ".."},
		{Topic: "a/b"},
		{Topic: "a\x00b"},
		{Topic: strings.Repeat("x", 5000)},
		{Topic: strings.Repeat("x", 249), Partition: 1 << 30},
		{Topic: "t", Partition: -1},
		{Topic: "t", Partition: 1, Offset: -1},
	} {
		for _, c.Group = range []string{"g", "nothing valid"} {
			s.appendForeign(c.Group, c.Key(), c.Value())
		}
	}
	s.checkCommitted("g t-0 0")
	if all, err := s.Offsets(); err != nil || len(all) != 1 || len(all["g"]) != 1 {
		t.Errorf("Offsets = %.40v, %v", all, err)
	}
	if err := s.Delete("g"); err != nil {
		t.Fatal(err)
	}
	if s.checkCommitted(""); len(s.stored("g")) > 0 {
		t.Errorf("a broker would still find %d commits of the deleted group", len(s.stored("g")))
	}
}

// TestShareGroup checks that each operation on a share group fails. Such a group has no committed offsets, so it isn't
// listed, and has no lag in top or the metrics.
func TestShareGroup(t *testing.T) {
	s, tp := newStore(t, t.TempDir(), true), naming.TopicPartition{Topic: "t"}
	s.createTopic("t", 1, nil)
	const shareGroupMetadata = 11
	key := append(binary.BigEndian.AppendUint16(nil, shareGroupMetadata), "\x00\x05queue"...)
	s.appendForeign("queue", key, make([]byte, 15))
	_, errGet := s.Get("queue")
	_, errPosition := s.Position("queue", tp)
	for i, err := range []error{errGet, errPosition, s.Commit("queue", map[naming.TopicPartition]int64{tp: 0}), s.Delete("queue")} {
		if !errors.Is(err, ErrShareGroup) {
			t.Errorf("operation %d: got %v, want %v", i, err, ErrShareGroup)
		}
	}
	if !errors.Is(errGet, ErrUnknownGroup) {
		t.Errorf("got %v, want %v", errGet, ErrUnknownGroup)
	}
	s.checkCommitted("")
	s.appendForeign("queue", key, nil) // the share group is deleted
	s.commit("queue", "t", 0)
	s.checkCommitted("queue t-0 0")
}
