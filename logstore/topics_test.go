package logstore_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"weak"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/produce"
)

func TestTopicsAfterReopening(t *testing.T) {
	dir := t.TempDir()
	s := teststore.Open(t, dir, logstore.Options{Config: config.Server{"num.partitions": "2"}})
	for name, partitions := range map[string]int32{"a": 0, "b": 3, "gone": 1} {
		if err := s.CreateTopic(name, partitions, map[string]string{"retention.ms": "5"}); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.AlterTopic("b", map[string]string{"segment.bytes": "5000"}); err != nil {
		t.Fatal(err)
	}
	if err := s.DeleteTopic("gone"); err != nil {
		t.Fatal(err)
	}
	if err := s.DeletePartition(naming.TopicPartition{Topic: "b", Partition: 2}); err != nil {
		t.Fatal(err)
	}
	before := s.Topics()
	teststore.Close(t, s)
	s = teststore.Open(t, dir, logstore.Options{})
	if got, want := fmt.Sprint(s.Topics()), fmt.Sprint(before); got != want || len(before) != 2 {
		t.Errorf("%s, want %s", got, want)
	}
	if got := teststore.Partition(t, s, "b-1").Config().SegmentBytes; got != 5000 {
		t.Errorf("segment.bytes %d", got)
	}
}

// TestTopicErrors checks the errors of invalid changes of topics. Kafka reserves the name __cluster_metadata, so it is
// invalid.
func TestTopicErrors(t *testing.T) {
	s := teststore.Open(t, "/logs", logstore.Options{Disk: memdisk.New()})
	teststore.NewTopic(t, s, "t", nil)
	for _, tc := range []struct {
		name string
		err  error
		want error
	}{
		{"exists", s.CreateTopic("t", 1, nil), logstore.ErrTopicExists},
		{"bad name", s.CreateTopic("a/b", 1, nil), layout.ErrInvalidTopic},
		{"empty name", s.CreateTopic("", 1, nil), layout.ErrInvalidTopic},
		{"reserved name", s.CreateTopic(layout.MetadataTopic, 1, nil), layout.ErrInvalidTopic},
		{"long name", s.CreateTopic(strings.Repeat("x", 250), 1, nil), layout.ErrNameTooLong},
		{"bad config", s.CreateTopic("u", 1, map[string]string{"x": "y"}), config.ErrInvalidConfig},
		{"partition exists", s.AddPartition(naming.TopicPartition{Topic: "t", Partition: 0}), logstore.ErrTopicExists},
		{"partition too far", s.AddPartition(naming.TopicPartition{Topic: "t", Partition: 2}), logstore.ErrPartitionOrder},
		{"first partition is not 0", s.AddPartition(naming.TopicPartition{Topic: "u", Partition: 1}), logstore.ErrPartitionOrder},
		{"alter unknown", s.AlterTopic("u", nil), logstore.ErrUnknownTopic},
		{"delete unknown", s.DeleteTopic("u"), logstore.ErrUnknownTopic},
		{"delete unknown partition", s.DeletePartition(naming.TopicPartition{Topic: "t", Partition: 1}), logstore.ErrUnknownTopic},
	} {
		if !errors.Is(tc.err, tc.want) {
			t.Errorf("%s: %v, want %v", tc.name, tc.err, tc.want)
		}
	}
}

// TestCollidingTopics checks that no topic can be created whose name differs from another one only in dots and
// underscores. Existing topics with such names still work.
func TestCollidingTopics(t *testing.T) {
	dir := t.TempDir()
	s := teststore.Open(t, dir, logstore.Options{})
	teststore.Produce(t, teststore.NewTopic(t, s, "a.b_c", nil), "text")
	refused := func(name string) {
		t.Helper()
		for _, err := range []error{s.CreateTopic(name, 1, nil), s.AddPartition(naming.TopicPartition{Topic: name})} {
			if !errors.Is(err, layout.ErrInvalidTopic) || !strings.Contains(err.Error(), "from the topic a") {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	refused("a_b.c")
	refused("a.b.c")
	teststore.NewTopic(t, s, "a.bc", nil)
	teststore.Close(t, s)

	if err := os.CopyFS(filepath.Join(dir, "a_b.c-0"), os.DirFS(filepath.Join(dir, "a.b_c-0"))); err != nil {
		t.Fatal(err)
	}
	s = teststore.Open(t, dir, logstore.Options{})
	if got := teststore.Text(t, teststore.Partition(t, s, "a_b.c-0"), format.Values); got != "text\n" {
		t.Errorf("read %q", got)
	}
	if err := s.AddPartition(naming.TopicPartition{Topic: "a_b.c", Partition: 1}); err != nil {
		t.Error(err)
	}
	if err := s.DeleteTopic("a.b_c"); err != nil {
		t.Fatal(err)
	}
	refused("a.b_c")
	if err := s.DeleteTopic("a_b.c"); err != nil {
		t.Fatal(err)
	}
	teststore.NewTopic(t, s, "a.b_c", nil)
}

// TestAppendAfterDeletion checks the errors of appending to a deleted topic and to a closed store.
func TestAppendAfterDeletion(t *testing.T) {
	s := teststore.Open(t, "/logs", logstore.Options{Disk: memdisk.New()})
	p := teststore.NewTopic(t, s, "t", nil)
	if err := s.DeleteTopic("t"); err != nil {
		t.Fatal(err)
	}
	if _, err := produce.NewLineWriter(p, format.Values).Write([]byte("x\n")); !errors.Is(err, layout.ErrDeleted) {
		t.Errorf("deleted: %v", err)
	}
	q := teststore.NewTopic(t, s, "q", nil)
	teststore.Close(t, s)
	if _, err := produce.NewLineWriter(q, format.Values).Write([]byte("x\n")); !errors.Is(err, layout.ErrClosed) {
		t.Errorf("closed: %v", err)
	}
	if matches, _ := filepath.Glob(filepath.Join(s.LogDirs()[0], "t-0*")); len(matches) > 0 {
		t.Errorf("left: %v", matches)
	}
}

// TestDeletedTopicsAreForgotten checks that a store keeps nothing of deleted topics in memory.
func TestDeletedTopicsAreForgotten(t *testing.T) {
	s := teststore.Open(t, "/log", logstore.Options{Disk: memdisk.New()})
	var logs []weak.Pointer[logstore.TopicLog]
	var partitions []weak.Pointer[logstore.Partition]
	for i := range 5 {
		name := fmt.Sprint("t", i)
		partitions = append(partitions, weak.Make(teststore.NewTopic(t, s, name, nil)))
		log, err := s.TopicLog(name)
		if err != nil {
			t.Fatal(err)
		}
		logs = append(logs, weak.Make(log))
		if err := s.DeleteTopic(name); err != nil {
			t.Fatal(err)
		}
	}
	fixture.Eventually(t, func() bool {
		runtime.GC()
		return !slices.ContainsFunc(logs, func(p weak.Pointer[logstore.TopicLog]) bool { return p.Value() != nil }) &&
			!slices.ContainsFunc(partitions, func(p weak.Pointer[logstore.Partition]) bool { return p.Value() != nil })
	})
}

// TestDeletedTopicLeavesNoCheckpoint deletes a topic. Its checkpoints don't apply to a new one with
// the same name.
func TestDeletedTopicLeavesNoCheckpoint(t *testing.T) {
	dir := t.TempDir()
	s := teststore.Open(t, dir, logstore.Options{})
	teststore.Produce(t, teststore.NewTopic(t, s, "t", nil), "a", "b", "c")
	teststore.Close(t, s)
	fixture.WriteFile(t, filepath.Join(dir, layout.LogStartFile), []byte("0\n1\nt 0 2\n"))
	s = teststore.Open(t, dir, logstore.Options{})
	if got := teststore.Partition(t, s, "t-0").LogStartOffset(); got != 2 {
		t.Fatalf("log start %d", got)
	}
	if err := s.DeleteTopic("t"); err != nil {
		t.Fatal(err)
	}
	teststore.Produce(t, teststore.NewTopic(t, s, "t", nil), "x", "y", "z")
	teststore.Close(t, s)
	if err := os.Remove(filepath.Join(dir, layout.CleanShutdownFile)); err != nil {
		t.Fatal(err)
	}
	s = teststore.Open(t, dir, logstore.Options{})
	if got := teststore.Text(t, teststore.Partition(t, s, "t-0"), format.Values); got != "x\ny\nz\n" {
		t.Errorf("%q", got)
	}
}

// TestSecondPartitionFirst: a crash during the creation of a topic can leave its second
// partition without the first. The topic can be created again, unless there are records.
func TestSecondPartitionFirst(t *testing.T) {
	for _, lines := range [][]string{nil, {"a record"}} {
		dir := t.TempDir()
		s := teststore.Open(t, dir, logstore.Options{})
		if err := s.CreateTopic("t", 2, nil); err != nil {
			t.Fatal(err)
		}
		if lines != nil {
			teststore.Produce(t, teststore.Partition(t, s, "t-1"), lines...)
		}
		left := fixture.Copy(t, filepath.Join(dir, "t-1"))
		if err := s.DeleteTopic("t"); err != nil {
			t.Fatal(err)
		}
		teststore.Close(t, s)
		if err := os.CopyFS(filepath.Join(dir, "t-1"), os.DirFS(left)); err != nil {
			t.Fatal(err)
		}
		s = teststore.Open(t, dir, logstore.Options{})
		err := s.CreateTopic("t", 2, nil)
		if lines == nil && err != nil || lines != nil && !errors.Is(err, logstore.ErrTopicExists) {
			t.Errorf("create it again where %d records are left: %v", len(lines), err)
		}
	}
}

// TestDeleteForeignFiles checks that a topic can be deleted with files that somebody put into a
// partition's directory.
func TestDeleteForeignFiles(t *testing.T) {
	dir := t.TempDir()
	s := teststore.Open(t, dir, logstore.Options{})
	teststore.NewTopic(t, s, "t", nil)
	fixture.MkdirAll(t, filepath.Join(dir, "t-0", "notes", "old"))
	if err := s.DeleteTopic("t"); err != nil {
		t.Fatal(err)
	}
	teststore.NewTopic(t, s, "t", nil)
	teststore.Close(t, s)
	if left, err := filepath.Glob(filepath.Join(dir, "t-*")); err != nil || len(left) != 1 {
		t.Errorf("the log directory has %v, %v", left, err)
	}
}

// TestCreateAfterInterruptedCreation checks that a new topic isn't listed as ignored because a crash had
// left an incomplete partition with its name.
func TestCreateAfterInterruptedCreation(t *testing.T) {
	dir := t.TempDir()
	teststore.Close(t, teststore.Open(t, dir, logstore.Options{}))
	fixture.MkdirAll(t, filepath.Join(dir, "t-0"))
	s := teststore.Open(t, dir, logstore.Options{})
	if len(s.Ignored()) != 1 {
		t.Errorf("at first: %+v", s.Ignored())
	}
	teststore.NewTopic(t, s, "t", nil)
	if len(s.Ignored()) > 0 {
		t.Errorf("with the topic: %+v", s.Ignored())
	}
}

// TestCreateKeepsForeignLogs: somebody has copied a log into a running store. Creating a topic with
// that name fails and doesn't change the log. The next start finds it.
func TestCreateKeepsForeignLogs(t *testing.T) {
	dirs := []string{filepath.Join(t.TempDir(), "a"), filepath.Join(t.TempDir(), "b")}
	for _, dir := range dirs {
		t.Run(filepath.Base(dir), func(t *testing.T) {
			s, err := logstore.Open(dirs, logstore.Options{})
			if err != nil {
				t.Fatal(err)
			}
			name := "t" + filepath.Base(dir)
			copied := filepath.Join(dir, name+"-0")
			fixture.MkdirAll(t, copied)
			fixture.WriteFile(t, filepath.Join(copied, layout.SegmentFile(0, layout.SuffixLog)), testbatch.Values(t, 0, 5, "precious"))
			for range 2 {
				if err := s.CreateTopic(name, 1, nil); !errors.Is(err, logstore.ErrTopicExists) || !strings.Contains(err.Error(), copied) {
					t.Errorf("create it: %v", err)
				}
			}
			teststore.Close(t, s)
			if s, err = logstore.Open(dirs, logstore.Options{}); err != nil {
				t.Fatal(err)
			}
			if got := teststore.Text(t, teststore.Partition(t, s, name+"-0"), format.Values); got != "precious\n" {
				t.Errorf("after a restart it has %q", got)
			}
			teststore.Close(t, s)
		})
	}
}
