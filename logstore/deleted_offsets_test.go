package logstore_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

// The checkpoint files keep the offsets of deleted partitions for a while. These tests check that the offsets
// never apply to other logs with the same name.

// trimmedTopic creates a topic whose first five records were deleted.
func trimmedTopic(t *testing.T, s *logstore.Store) *logstore.Partition {
	t.Helper()
	p := teststore.NewTopic(t, s, "t", nil)
	teststore.Produce(t, p, "a", "b", "c", "d", "e", "f", "g", "h")
	if err := p.Sync(); err != nil {
		t.Fatal(err)
	}
	if _, err := p.DeleteRecords(5); err != nil {
		t.Fatal(err)
	}
	return p
}

// copyFiles copies the files of a directory to another disk.
func copyFiles(t *testing.T, from *memdisk.Disk, dir string, to *memdisk.Disk, copied string) {
	t.Helper()
	files, err := from.List(dir)
	if err = errors.Join(err, to.Mkdir(copied)); err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		content, err := layout.ReadFile(from, filepath.Join(dir, f.Name))
		if err == nil {
			err = layout.WriteFile(to, filepath.Join(copied, f.Name), content, true)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// TestCrashInRecreation stops klogfs while it creates a topic again, before it has written the checkpoints.
func TestCrashInRecreation(t *testing.T) {
	d := memdisk.New()
	s, err := logstore.Open([]string{"/logs"}, logstore.Options{Disk: d, ByHand: true})
	if err != nil {
		t.Fatal(err)
	}
	trimmedTopic(t, s)
	if err := s.DeleteTopic("t"); err != nil {
		t.Fatal(err)
	}
	crashed := false
	d.Fail(func(op memdisk.Op) error {
		if crashed = crashed || strings.Contains(op.Path, layout.RecoveryPointFile); crashed {
			return errors.New("crash")
		}
		return nil
	})
	if err := s.CreateTopic("t", 1, nil); err == nil {
		t.Fatal("the topic was created without new checkpoints")
	}
	s = teststore.Open(t, "/logs", logstore.Options{Disk: d.Kill(), ByHand: true})
	if err := s.CreateTopic("t", 1, nil); err != nil && !errors.Is(err, logstore.ErrTopicExists) {
		t.Fatal(err)
	}
	p := teststore.Partition(t, s, "t-0")
	if lost := p.Status().Lost; lost != nil {
		t.Errorf("the new topic has lost %+v", *lost)
	}
	teststore.Produce(t, p, "x", "y", "z")
	if got := teststore.Text(t, p, format.Values); got != "x\ny\nz\n" {
		t.Errorf("the new topic has %q", got)
	}
}

// TestRestoreDeletedTopic copies a deleted partition back from a backup after a crash.
func TestRestoreDeletedTopic(t *testing.T) {
	d, backup := memdisk.New(), memdisk.New()
	s, err := logstore.Open([]string{"/logs"}, logstore.Options{Disk: d, ByHand: true})
	if err != nil {
		t.Fatal(err)
	}
	teststore.Produce(t, teststore.NewTopic(t, s, "t", nil), "a", "b", "c", "d")
	copyFiles(t, d, "/logs/t-0", backup, "/t-0")
	if err := s.DeleteTopic("t"); err != nil {
		t.Fatal(err)
	}
	trimmedTopic(t, s)
	if err := s.DeleteTopic("t"); err != nil {
		t.Fatal(err)
	}
	d = d.Kill()
	copyFiles(t, backup, "/t-0", d, "/logs/t-0")
	s = teststore.Open(t, "/logs", logstore.Options{Disk: d, ByHand: true})
	if got := teststore.Text(t, teststore.Partition(t, s, "t-0"), format.Values); got != "a\nb\nc\nd\n" {
		t.Errorf("the restored topic has %q", got)
	}
}

// TestRawOfRecreatedTopic creates a deleted topic again in another log directory. The merged checkpoints in raw
// have only the offsets of the new partition.
func TestRawOfRecreatedTopic(t *testing.T) {
	s, err := logstore.Open([]string{"/a", "/b"}, logstore.Options{Disk: memdisk.New(), ByHand: true})
	if err != nil {
		t.Fatal(err)
	}
	defer teststore.Close(t, s)
	old := trimmedTopic(t, s).LogDir()
	if err := s.DeleteTopic("t"); err != nil {
		t.Fatal(err)
	}
	teststore.NewTopic(t, s, "other", nil) // gets the first log directory
	if p := teststore.NewTopic(t, s, "t", nil); p.LogDir() == old {
		t.Fatal("the new partition is in the same log directory")
	}
	for _, name := range []string{layout.LogStartFile, layout.RecoveryPointFile} {
		f, err := s.RootFile(name)
		if err != nil || strings.Contains(string(f.Content), "t 0 ") {
			t.Errorf("%s: %q, %v", name, f.Content, err)
		}
	}
}

// TestRecoveryPointsOfCopy checks that raw has no recovery points above the files that a program has listed. A copy
// lacks the segments created since, and would seem to have lost records.
func TestRecoveryPointsOfCopy(t *testing.T) {
	s := teststore.Open(t, "/logs", logstore.Options{Disk: memdisk.New(), ByHand: true})
	p := teststore.NewTopic(t, s, "t", nil)
	for i, want := range []string{"t 0 1\n", "t 0 3\n"} {
		teststore.Produce(t, p, "a")
		if _, err := p.RawFiles(); err != nil {
			t.Fatal(err)
		}
		teststore.Produce(t, p, "b")
		if err := p.Sync(); err != nil {
			t.Fatal(err)
		}
		if _, err := p.DeleteRecords(int64(i + 1)); err != nil { // writes the checkpoints
			t.Fatal(err)
		}
		f, err := s.RootFile(layout.RecoveryPointFile)
		if err != nil || !strings.HasSuffix(string(f.Content), want) {
			t.Errorf("%q, %v, want %q", f.Content, err, want)
		}
	}
}

// TestOffsetsTopicByHand creates __consumer_offsets like any other topic. With the default configuration, retention
// would delete committed offsets.
func TestOffsetsTopicByHand(t *testing.T) {
	s := teststore.Open(t, "/logs", logstore.Options{Disk: memdisk.New(), ByHand: true})
	if err := s.CreateTopic(naming.GroupsTopic, 0, map[string]string{"segment.bytes": "5000"}); err != nil {
		t.Fatal(err)
	}
	topic, err := s.Topic(naming.GroupsTopic)
	if err != nil || len(topic.Partitions) != 50 || topic.Config["cleanup.policy"] != "compact" || topic.Config["segment.bytes"] != "5000" {
		t.Errorf("%d partitions, %v, %v", len(topic.Partitions), topic.Config, err)
	}
}

// TestCleanedOfDeletedTopics checks that the cleaner's checkpoint doesn't keep deleted topics.
func TestCleanedOfDeletedTopics(t *testing.T) {
	d := memdisk.New()
	s := teststore.Open(t, "/logs", logstore.Options{Disk: d, ByHand: true})
	for i := range 3 {
		name := fmt.Sprint("t", i)
		p := teststore.NewTopic(t, s, name, teststore.Compacted())
		teststore.Put(t, p, "k", "1")
		teststore.Roll(t, p)
		if _, err := s.CompactTopics(t.Context(), teststore.AllTopics); err != nil {
			t.Fatal(err)
		}
		if i > 0 {
			if err := s.DeleteTopic(name); err != nil {
				t.Fatal(err)
			}
		}
	}
	teststore.Close(t, s)
	if file, err := layout.ReadFile(d, "/logs/"+layout.CleanerFile); err != nil || string(file) != "0\n1\nt0 0 1\n" {
		t.Errorf("%q, %v", file, err)
	}
}

// TestFailedCreationStaysDeleted checks that a topic that could neither be created nor deleted doesn't come
// back after a crash, if the disk works again before.
func TestFailedCreationStaysDeleted(t *testing.T) {
	d := memdisk.New()
	s, err := logstore.Open([]string{"/logs"}, logstore.Options{Disk: d, ByHand: true})
	if err != nil {
		t.Fatal(err)
	}
	failed := false
	d.Fail(func(op memdisk.Op) error {
		if failed = failed || op.Name == "SyncDir" && op.Path == "/logs"; failed {
			return errors.New("disk error")
		}
		return nil
	})
	if err := s.CreateTopic("new", 1, nil); err == nil {
		t.Fatal("the topic was created")
	}
	d.Fail(nil)
	if err := s.CreateTopic("other", 1, nil); err != nil {
		t.Fatal(err)
	}
	s = teststore.Open(t, "/logs", logstore.Options{Disk: d.Kill(), ByHand: true})
	if _, err := s.Topic("new"); !errors.Is(err, logstore.ErrUnknownTopic) {
		t.Errorf("after a crash, the topic exists: %v", err)
	}
}

// TestRecreatedWhileCopied opens a copy of a log directory. The topic was deleted and created again after the
// marker file was copied, so its old configuration must not delete the new records.
func TestRecreatedWhileCopied(t *testing.T) {
	d, copied := memdisk.New(), memdisk.New()
	s := teststore.Open(t, "/logs", logstore.Options{Disk: d, ByHand: true})
	teststore.NewTopic(t, s, "t", map[string]string{"retention.ms": "1"})
	err := copied.Mkdir("/copy")
	for _, name := range []string{layout.MarkerFile, layout.MetaPropertiesFile} {
		file, readErr := s.RootFile(name)
		err = errors.Join(err, readErr, layout.WriteFile(copied, filepath.Join("/copy", name), file.Content, true))
	}
	if err := errors.Join(err, s.DeleteTopic("t")); err != nil {
		t.Fatal(err)
	}
	teststore.Produce(t, teststore.NewTopic(t, s, "t", nil), "new")
	copyFiles(t, d, "/logs/t-0", copied, "/copy/t-0")

	c := teststore.Open(t, "/copy", logstore.Options{Disk: copied, ByHand: true})
	topic, err1 := c.Topic("t")
	original, err2 := s.Topic("t")
	if err := errors.Join(err1, err2); err != nil || topic.ID != original.ID || topic.Config["retention.ms"] != "-1" {
		t.Errorf("%+v, %v", topic, err)
	}
	if got := teststore.Text(t, teststore.Partition(t, c, "t-0"), format.Values); got != "new\n" {
		t.Errorf("the copy has %q", got)
	}
}
