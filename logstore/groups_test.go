package logstore_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// TestCommitsOfDeletedTopic: the commits for deleted topics and partitions are deleted. They don't
// apply to new ones, even if a crash came before the tombstones.
func TestCommitsOfDeletedTopic(t *testing.T) {
	d := memdisk.New()
	s := teststore.Open(t, "/logs", logstore.Options{Config: teststore.FewOffsets, Disk: d})
	for _, topic := range []string{"a", "b"} {
		if err := s.CreateTopic(topic, 2, nil); err != nil {
			t.Fatal(err)
		}
		teststore.Produce(t, teststore.Partition(t, s, topic+"-0"), "x")
		teststore.Commit(t, s, "g", topic+"-0", 1)
		teststore.Commit(t, s, "g", topic+"-1", 0)
	}
	if err := s.DeletePartition(naming.TopicPartition{Topic: "a", Partition: 1}); err != nil {
		t.Fatal(err)
	}
	if err := s.AddPartition(naming.TopicPartition{Topic: "a", Partition: 1}); err != nil {
		t.Fatal(err)
	}
	if got, want := teststore.Committed(t, s), "g a-0 1, g b-0 1, g b-1 0"; got != want {
		t.Errorf("after a partition was deleted %s, want %s", got, want)
	}
	if err := s.DeleteTopic("a"); err != nil {
		t.Fatal(err)
	}
	d.Fail(func(op memdisk.Op) error {
		if op.Name == "WriteAt" && strings.Contains(op.Path, naming.GroupsTopic) {
			return syscall.ENOSPC // so the commits stay, as after a crash
		}
		return nil
	})
	if err := s.DeleteTopic("b"); err != nil {
		t.Fatal(err)
	}
	d.Fail(nil)
	teststore.NewTopic(t, s, "b", nil)
	if got := teststore.Committed(t, s); got != "" {
		t.Errorf("after the topics were deleted %s", got)
	}
}

// TestDeleteDuringStart: while a start reads __consumer_offsets, a topic can be deleted. Its commits are deleted at the end
// of the start. A partition can't be added yet. That fails with ErrRecovering, which is EAGAIN in a mount.
func TestDeleteDuringStart(t *testing.T) {
	dir := t.TempDir()
	s := teststore.Open(t, dir, logstore.Options{Config: teststore.FewOffsets})
	for _, topic := range []string{"a", "b"} {
		teststore.NewTopic(t, s, topic, nil)
		teststore.Commit(t, s, "g", topic+"-0", 0)
	}
	teststore.Close(t, s)
	if err := errors.Join(os.Remove(filepath.Join(dir, layout.CleanShutdownFile)), os.Remove(filepath.Join(dir, layout.RecoveryPointFile))); err != nil {
		t.Fatal(err)
	}
	gate := make(chan struct{})
	open := sync.OnceFunc(func() { close(gate) })
	s = teststore.Open(t, dir, logstore.Options{Config: teststore.FewOffsets, Background: true, Disk: &slowDisk{partition: naming.GroupsTopic, gate: gate}})
	t.Cleanup(open)
	<-teststore.Partition(t, s, "a-0").Ready()
	<-teststore.Partition(t, s, "b-0").Ready()
	changed := make(chan error)
	go func() {
		changed <- s.DeleteTopic("a")
		changed <- s.AddPartition(naming.TopicPartition{Topic: "b", Partition: 1})
	}()
	for _, want := range []error{nil, partition.ErrRecovering} {
		select {
		case err := <-changed:
			if !errors.Is(err, want) {
				t.Errorf("%v, want %v", err, want)
			}
		case <-time.After(30 * time.Second):
			open()
			t.Fatal("changing topics waits for the start")
		}
	}
	open()
	if err := s.AwaitGroups(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got, want := teststore.Committed(t, s), "g b-0 0"; got != want {
		t.Errorf("committed %s, want %s", got, want)
	}
}

// TestCommitsOfRestoredTopics: in a restored log directory, topics and commits have different topic
// IDs. The commits are valid like for a broker, and stay valid after the directory was adopted.
func TestCommitsOfRestoredTopics(t *testing.T) {
	dir := teststore.NewBroker(t, testbatch.Log(t, 0, 9, "a")).Dir
	fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.PartitionMetadataFile), []byte("version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAQ\n"))
	commit := coordinator.OffsetCommit{Group: "g", Topic: "p", Offset: 5, LeaderEpoch: -1, TopicID: [16]byte{7}}
	var b batch.Builder
	b.Begin(nil, batch.BuilderOptions{})
	b.Append(1, commit.Key(), commit.Value(), nil)
	raw, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	fixture.MkdirAll(t, filepath.Join(dir, naming.GroupsTopic+"-0"))
	fixture.WriteFile(t, filepath.Join(dir, naming.GroupsTopic+"-0", layout.SegmentFile(0, layout.SuffixLog)),
		raw)
	for _, opts := range []logstore.Options{{ReadOnly: true}, {Adopt: true}, {}, {ReadOnly: true}} {
		s := teststore.Open(t, dir, opts)
		all, err := s.Group("g")
		if c := all[naming.TopicPartition{Topic: "p", Partition: 0}]; err != nil || c.Offset != 5 {
			t.Errorf("%+v: the group has %+v, %v", opts, all, err)
		}
		teststore.Close(t, s)
	}
	// If the store created the topic, a commit with another ID is for a deleted topic.
	s := teststore.Open(t, dir, logstore.Options{})
	if err := s.DeleteTopic("p"); err != nil {
		t.Fatal(err)
	}
	teststore.NewTopic(t, s, "p", nil)
	if all, err := s.Group("g"); !errors.Is(err, groups.ErrUnknownGroup) {
		t.Errorf("the new topic has %+v, %v", all, err)
	}
}

// TestCommitsAfterTruncation truncates the log of the committed offsets. The truncated commits must
// be gone, even if others are appended.
func TestCommitsAfterTruncation(t *testing.T) {
	s := teststore.Open(t, "/log", logstore.Options{Disk: memdisk.New(), Config: config.Server{config.OffsetsPartitions: "1"}})
	teststore.Produce(t, teststore.NewTopic(t, s, "t", nil), "a", "b", "c")
	teststore.Commit(t, s, "first", "t-0", 1)
	teststore.Commit(t, s, "gone", "t-0", 2)
	if got := teststore.Committed(t, s); got != "first t-0 1, gone t-0 2" {
		t.Fatal(got)
	}
	if _, err := teststore.Partition(t, s, naming.GroupsTopic+"-0").Views.Log.TruncateTo(1); err != nil {
		t.Fatal(err)
	}
	teststore.Commit(t, s, "second", "t-0", 3)
	if got := teststore.Committed(t, s); got != "first t-0 1, second t-0 3" {
		t.Error(got)
	}
}
