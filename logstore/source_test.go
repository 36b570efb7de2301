package logstore_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// TestFollowBroker reads a log while a broker appends, rolls, and truncates it.
//
// A follower looks for new records every 20 to 100 ms in a broker's directory, less often if the last one is old, and every
// 20 ms in a mirror. klogfs follow looks every 50 to 250 ms.
func TestFollowBroker(t *testing.T) {
	b := teststore.NewBroker(t, testbatch.Log(t, 0, 10, "a"))
	s := teststore.Open(t, b.Dir, logstore.Options{})
	if got := b.Values(s); got != testbatch.Lines(0, 10, "a") {
		t.Fatalf("%q", got)
	}
	// The broker appends. An incomplete batch is ignored, also in a file with preallocated
	// space.
	log, half := testbatch.Log(t, 0, 20, "a"), testbatch.Log(t, 20, 21, "a")
	for cut := range half {
		b.Write(0, append(log[:len(log):len(log)], half[:cut]...))
		if got := b.Values(s); got != testbatch.Lines(0, 20, "a") {
			t.Fatalf("with %d bytes of a batch: %q", cut, got)
		}
	}
	b.Write(0, append(append(log[:len(log):len(log)], half[:len(half)-3]...), make([]byte, 5000)...))
	if got := b.Values(s); got != testbatch.Lines(0, 20, "a") {
		t.Fatalf("with an incomplete batch before zeros: %q", got)
	}
	// It rolls.
	b.Write(0, append(log[:len(log):len(log)], half...))
	b.Write(21, testbatch.Log(t, 21, 30, "a"))
	fixture.Eventually(t, func() bool { return b.Values(s) == testbatch.Lines(0, 30, "a") })
	// It truncates its log and appends other records.
	if err := os.Remove(b.Path(21)); err != nil {
		t.Fatal(err)
	}
	b.Write(0, append(testbatch.Log(t, 0, 5, "a"), testbatch.Log(t, 5, 60, "b")...))
	fixture.Eventually(t, func() bool { return b.Values(s) == testbatch.Lines(0, 5, "a")+testbatch.Lines(5, 60, "b") })
	b.Write(0, append(testbatch.Log(t, 0, 5, "a"), testbatch.Log(t, 5, 60, "c")...))
	fixture.Eventually(t, func() bool { return b.Values(s) == testbatch.Lines(0, 5, "a")+testbatch.Lines(5, 60, "c") })
}

// TestFollowTopics checks that topics that a broker creates and deletes appear and disappear.
func TestFollowTopics(t *testing.T) {
	b := teststore.NewBroker(t, testbatch.Log(t, 0, 1, "a"))
	s := teststore.Open(t, b.Dir, logstore.Options{})
	names := func() string {
		var all []string
		for _, p := range s.Partitions() {
			all = append(all, p.Name())
		}
		return fmt.Sprint(all)
	}
	for range 3 {
		if err := os.Mkdir(filepath.Join(b.Dir, "q-0"), 0o755); err != nil {
			t.Fatal(err)
		}
		fixture.WriteFile(t, filepath.Join(b.Dir, "q-0", layout.SegmentFile(0, layout.SuffixLog)), testbatch.Log(t, 0, 2, "q"))
		fixture.Eventually(t, func() bool { return names() == "[p-0 q-0]" })
		fixture.Eventually(t, func() bool { return teststore.Text(t, teststore.Partition(t, s, "q-0"), format.Values) == "q0\nq1\n" })
		if err := os.RemoveAll(filepath.Join(b.Dir, "q-0")); err != nil {
			t.Fatal(err)
		}
		fixture.Eventually(t, func() bool { return names() == "[p-0]" })
	}
}

// TestRecreatedTopic checks that a topic that a broker deletes and creates again has the new topic
// ID. The commits of consumer groups depend on it.
func TestRecreatedTopic(t *testing.T) {
	b := teststore.NewBroker(t, testbatch.Log(t, 0, 1, "a"))
	s := teststore.Open(t, b.Dir, logstore.Options{})
	dir := filepath.Join(b.Dir, "q-0")
	for range 2 {
		id := layout.NewUUID()
		fixture.MkdirAll(t, dir)
		fixture.WriteFile(t, filepath.Join(dir, layout.PartitionMetadataFile), []byte("version: 0\ntopic_id: "+id+"\n"))
		fixture.WriteFile(t, filepath.Join(dir, layout.SegmentFile(0, layout.SuffixLog)), testbatch.Log(t, 0, 2, "q"))
		fixture.Eventually(t, func() bool { topic, err := s.Topic("q"); return err == nil && topic.ID == id })
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
		fixture.Eventually(t, func() bool { _, err := s.Topic("q"); return err != nil })
	}
}

// TestTopicRecreatedBetweenReads checks that a topic is the new one after a broker has deleted it and
// created it again while nobody was reading.
func TestTopicRecreatedBetweenReads(t *testing.T) {
	b := teststore.NewBroker(t, testbatch.Log(t, 0, 1, "a"))
	create := func(name, id string, end int64) {
		dir := filepath.Join(b.Dir, name)
		fixture.MkdirAll(t, dir)
		fixture.WriteFile(t, filepath.Join(dir, layout.PartitionMetadataFile), []byte("version: 0\ntopic_id: "+id+"\n"))
		fixture.WriteFile(t, filepath.Join(dir, layout.SegmentFile(0, layout.SuffixLog)), testbatch.Log(t, 0, end, id))
	}
	names := []string{"q-0", "q-1"}
	for _, name := range names {
		create(name, "old", 3)
	}
	s := teststore.Open(t, b.Dir, logstore.Options{})
	var old []*logstore.Partition
	for _, name := range names {
		old = append(old, teststore.Partition(t, s, name))
		if err := os.Rename(filepath.Join(b.Dir, name), filepath.Join(b.Dir, layout.DeletedName(name))); err != nil {
			t.Fatal(err)
		}
		create(name, "new", 5)
	}
	fixture.Eventually(t, func() bool { topic, err := s.Topic("q"); return err == nil && topic.ID == "new" })
	for i, name := range names {
		if got := teststore.Text(t, teststore.Partition(t, s, name), format.Values); got != testbatch.Lines(0, 5, "new") || !old[i].Deleted() {
			t.Errorf("%s has %q; the old one was deleted: %t", name, got, old[i].Deleted())
		}
	}
}

// TestBrokerTopicsAreReadOnly checks the error of all methods that change topics.
func TestBrokerTopicsAreReadOnly(t *testing.T) {
	s := teststore.Open(t, teststore.NewBroker(t, testbatch.Log(t, 0, 1, "a")).Dir, logstore.Options{})
	for name, err := range map[string]error{
		"CreateTopic": s.CreateTopic("q", 1, nil), "AlterTopic": s.AlterTopic("p", nil), "DeleteTopic": s.DeleteTopic("p"),
		"AddPartition": s.AddPartition(naming.TopicPartition{Topic: "p", Partition: 1}), "DeletePartition": s.DeletePartition(naming.TopicPartition{Topic: "p"}),
	} {
		if !errors.Is(err, partition.ErrReadOnly) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestBrokerDirIsLoggedOnce checks that a problem with a broker's directory is logged when it
// begins and when it ends.
func TestBrokerDirIsLoggedOnce(t *testing.T) {
	b := teststore.NewBroker(t, testbatch.Log(t, 0, 10, "a"))
	checkpoint := filepath.Join(b.Dir, layout.RecoveryPointFile)
	fixture.WriteFile(t, checkpoint, []byte("garbage"))
	var log fixture.Buffer
	s := teststore.Open(t, b.Dir, logstore.Options{Log: log.Logger()})
	changed := time.Now().Add(-time.Hour)
	look := func() {
		changed = changed.Add(time.Minute) // so the directory is listed again
		if err := os.Chtimes(b.Dir, changed, changed); err != nil && !errors.Is(err, os.ErrNotExist) {
			t.Fatal(err)
		}
		s.Partitions()
	}
	look()
	look()
	away := b.Dir + "-away"
	if err := os.Rename(b.Dir, away); err != nil {
		t.Fatal(err)
	}
	look()
	look()
	log.CheckCounts(t, map[string]int{"ignoring the checkpoint": 1, "can't be listed": 1, "resolved": 0})
	if err := os.Rename(away, b.Dir); err != nil {
		t.Fatal(err)
	}
	fixture.WriteFile(t, checkpoint, []byte("0\n0\n"))
	look()
	log.CheckCounts(t, map[string]int{"resolved": 2, "ignoring the checkpoint": 2, "can't be listed": 2})
}

// TestRefreshAndStatus checks that the state of the last shutdown can be read while the log directory
// is listed again.
func TestRefreshAndStatus(t *testing.T) {
	s := teststore.Open(t, teststore.NewBroker(t, nil).Dir, logstore.Options{})
	listed := make(chan struct{})
	go func() {
		defer close(listed)
		s.Topics()
	}()
	if s.AfterCleanShutdown() {
		t.Error("the shutdown counts as clean without the broker's file")
	}
	<-listed
}

// TestMovedPartition checks that a topic has all its partitions after a broker has moved one to another
// log directory.
func TestMovedPartition(t *testing.T) {
	b, other := teststore.NewBroker(t, testbatch.Log(t, 0, 1, "a")), t.TempDir()
	fixture.WriteFile(t, filepath.Join(other, layout.MetaPropertiesFile), []byte("version=1\n"))
	for _, name := range []string{"p-1", "p-2"} {
		fixture.MkdirAll(t, filepath.Join(b.Dir, name))
		fixture.WriteFile(t, filepath.Join(b.Dir, name, layout.SegmentFile(0, layout.SuffixLog)), testbatch.Log(t, 0, 1, "a"))
	}
	s, err := logstore.Open([]string{b.Dir, other}, logstore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer teststore.Close(t, s)
	log, err := s.TopicLog("p")
	if err != nil {
		t.Fatal(err)
	}
	old := log.Partitions()[1]
	if err := os.Rename(filepath.Join(b.Dir, "p-1"), filepath.Join(other, "p-1")); err != nil {
		t.Fatal(err)
	}
	fixture.Eventually(t, func() bool { return len(s.Partitions()) == 3 && old.Deleted() })
	if parts := log.Partitions(); len(parts) != 3 || parts[1] != teststore.Partition(t, s, "p-1") {
		t.Errorf("%d partitions, and one is deleted: %t", len(parts), parts[1].Deleted())
	}
}
