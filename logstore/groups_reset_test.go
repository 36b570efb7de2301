package logstore_test

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
)

var (
	oneOffsetsLog = config.Server{config.OffsetsPartitions: "1"}
	lostLog       = naming.TopicPartition{Topic: "t", Partition: 0}
)

// afterLoss returns a store whose log t-0 had 6 records, and has only 2 after a power failure. The commits that commit
// makes have survived.
func afterLoss(t *testing.T, commit func(*logstore.Store)) string {
	t.Helper()
	dir := t.TempDir()
	s := teststore.Open(t, dir, logstore.Options{Config: oneOffsetsLog})
	teststore.Produce(t, teststore.NewTopic(t, s, "large", nil), "x")
	p := teststore.NewTopic(t, s, "t", nil)
	teststore.Produce(t, p, "a", "b")
	kept := p.Bytes()
	teststore.Produce(t, p, "c", "d", "e", "f")
	commit(s)
	crashed := fixture.Copy(t, dir)
	if err := os.Truncate(filepath.Join(crashed, "t-0", layout.SegmentFile(0, layout.SuffixLog)), kept); err != nil {
		t.Fatal(err)
	}
	return crashed
}

// openSlowly opens a store in the background. The partitions with a name recover only after the result is called.
func openSlowly(t *testing.T, dir, name string) (_ *logstore.Store, finish func()) {
	t.Helper()
	gate := make(chan struct{})
	finish = sync.OnceFunc(func() { close(gate) })
	s := teststore.Open(t, dir, logstore.Options{Config: oneOffsetsLog, Background: true, Disk: &slowDisk{partition: name, gate: gate}})
	t.Cleanup(finish)
	<-teststore.Partition(t, s, "t-0").Ready()
	return s, finish
}

func checkOffsets(t *testing.T, s *logstore.Store, want string) {
	t.Helper()
	if got := teststore.Committed(t, s); got != want {
		t.Errorf("committed %s, want %s", got, want)
	}
}

// TestResetBeforeFirstWrite: an offset past the end is reset before the log grows by records or by markers. The write
// doesn't wait for another log that is being recovered. So a second crash during the start can't make the group skip records.
func TestResetBeforeFirstWrite(t *testing.T) {
	for name, write := range map[string]func(*logstore.Partition) error{
		"records": func(p *logstore.Partition) error {
			_, err := p.Append(format.ProducerRecord{Timestamp: -1, Value: []byte("new")})
			return err
		},
		"markers": func(p *logstore.Partition) error { return p.EndTransaction(7, 0, batch.ControlAbort) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := afterLoss(t, func(s *logstore.Store) {
				teststore.Commit(t, s, "ahead", "t-0", 6)
				teststore.Commit(t, s, "behind", "t-0", 1)
			})
			s, _ := openSlowly(t, dir, "large-0")
			for range 5 {
				if err := write(teststore.Partition(t, s, "t-0")); err != nil {
					t.Fatal(err)
				}
			}
			checkOffsets(t, teststore.Open(t, fixture.Copy(t, dir), logstore.Options{}), "ahead t-0 2, behind t-0 1")
		})
	}
}

// TestFirstWriteAwaitsCommits: while __consumer_offsets is being recovered, logs can be read, and their first write waits.
func TestFirstWriteAwaitsCommits(t *testing.T) {
	dir := afterLoss(t, func(s *logstore.Store) { teststore.Commit(t, s, "g", "t-0", 3) })
	s, finish := openSlowly(t, dir, naming.GroupsTopic)
	p := teststore.Partition(t, s, "t-0")
	written := make(chan error)
	go func() {
		_, err := produce.NewLineWriter(p, format.Values).Write([]byte("1\n2\n3\n"))
		written <- err
	}()
	if got := teststore.Text(t, p, format.Values); got != "a\nb\n" {
		t.Errorf("the log has %q", got)
	}
	finish()
	if err := <-written; err != nil {
		t.Fatal(err)
	}
	checkOffsets(t, s, "g t-0 2")
}

// TestResetInTransaction: the offset in an open transaction is reset, too, and still counts only if that is committed.
func TestResetInTransaction(t *testing.T) {
	const producer = 7
	for name, c := range map[string]struct {
		before, pending, after int64 // 0 for no commit
		committed, aborted     string
	}{
		"pending past the end":   {1, 6, 0, "g t-0 2", "g t-0 1"},
		"the group's first":      {0, 6, 0, "g t-0 2", ""},
		"both past the end":      {5, 6, 0, "g t-0 2", "g t-0 2"},
		"a transaction rewinds":  {6, 1, 0, "g t-0 1", "g t-0 1"},
		"a later commit rewinds": {0, 6, 1, "g t-0 1", "g t-0 1"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := afterLoss(t, func(s *logstore.Store) {
				if c.before > 0 {
					teststore.Commit(t, s, "g", "t-0", c.before)
				}
				if err := s.GroupCoordinator().RecordInTransaction(producer, 3, "g", map[naming.TopicPartition]groups.Committed{lostLog: {Offset: c.pending}}); err != nil {
					t.Fatal(err)
				}
				if c.after > 0 {
					teststore.Commit(t, s, "g", "t-0", c.after)
				}
			})
			s, _ := openSlowly(t, dir, "large-0")
			teststore.Produce(t, teststore.Partition(t, s, "t-0"), "1", "2", "3", "4", "5")
			for kind, want := range map[batch.ControlType]string{batch.ControlCommit: c.committed, batch.ControlAbort: c.aborted} {
				s := teststore.Open(t, fixture.Copy(t, dir), logstore.Options{})
				if err := teststore.Partition(t, s, naming.GroupsTopic+"-0").EndTransaction(producer, 3, kind); err != nil {
					t.Fatal(err)
				}
				checkOffsets(t, s, want)
			}
		})
	}
}

// TestResetInterrupted: a crash after any record of a reset doesn't let a group skip what its transaction has rewound.
func TestResetInterrupted(t *testing.T) {
	const producer = 7
	dir := afterLoss(t, func(s *logstore.Store) {
		teststore.Commit(t, s, "g", "t-0", 6)
		if err := s.GroupCoordinator().RecordInTransaction(producer, 3, "g", map[naming.TopicPartition]groups.Committed{lostLog: {Offset: 1}}); err != nil {
			t.Fatal(err)
		}
	})
	commits := filepath.Join(naming.GroupsTopic+"-0", layout.SegmentFile(0, layout.SuffixLog))
	before, err := os.ReadFile(filepath.Join(dir, commits))
	if err != nil {
		t.Fatal(err)
	}
	reset := fixture.Copy(t, dir)
	teststore.Close(t, teststore.Open(t, reset, logstore.Options{}))
	after, err := os.ReadFile(filepath.Join(reset, commits))
	if err != nil || len(after) <= len(before) {
		t.Fatalf("%d bytes of commits became %d, %v", len(before), len(after), err)
	}
	const lessThanBatch = 50
	for size := len(before); size < len(after)+lessThanBatch; size += lessThanBatch {
		crashed := fixture.Copy(t, dir)
		if err := os.WriteFile(filepath.Join(crashed, commits), after[:min(size, len(after))], 0o600); err != nil {
			t.Fatal(err)
		}
		s := teststore.Open(t, crashed, logstore.Options{})
		if err := teststore.Partition(t, s, naming.GroupsTopic+"-0").EndTransaction(producer, 3, batch.ControlCommit); err != nil {
			t.Fatal(err)
		}
		checkOffsets(t, s, "g t-0 1")
	}
}

// commitPastEnd returns a disk with a store that was killed. The offset 3 of group g is durable, and t-0 is empty.
func commitPastEnd(t *testing.T) *memdisk.Disk {
	t.Helper()
	d := memdisk.New()
	s := teststore.Open(t, "/logs", logstore.Options{Config: oneOffsetsLog, Disk: d})
	teststore.NewTopic(t, s, "t", nil)
	teststore.NewTopic(t, s, "other", nil)
	if err := errors.Join(s.RecordCommits("g", map[naming.TopicPartition]groups.Committed{lostLog: {Offset: 3}}), s.SyncOffsets("g")); err != nil {
		t.Fatal(err)
	}
	return d.Kill()
}

// TestResetFails: while the reset can't be written, its log takes no writes, and the others do.
func TestResetFails(t *testing.T) {
	d := commitPastEnd(t)
	d.Fail(func(op memdisk.Op) error {
		if op.Name == "WriteAt" && strings.Contains(op.Path, naming.GroupsTopic) {
			return syscall.ENOSPC
		}
		return nil
	})
	s := teststore.Open(t, "/logs", logstore.Options{Disk: d})
	p := teststore.Partition(t, s, "t-0")
	if _, err := p.Append(format.ProducerRecord{Timestamp: -1}); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("a write before the reset: %v", err)
	}
	teststore.Produce(t, teststore.Partition(t, s, "other-0"), "x")
	d.Fail(nil)
	teststore.Produce(t, p, "1", "2", "3", "4")
	checkOffsets(t, s, "g t-0 0")
}

// TestResetOfKilledStart: a start writes the reset, and is killed before it syncs. The next one finds nothing to reset,
// but must make the reset durable before the log grows.
func TestResetOfKilledStart(t *testing.T) {
	d := commitPastEnd(t)
	d.Fail(func(op memdisk.Op) error {
		if op.Name == "Sync" && strings.Contains(op.Path, naming.GroupsTopic) && strings.HasSuffix(op.Path, layout.SuffixLog) {
			return memdisk.ErrStopped
		}
		return nil
	})
	killed, err := logstore.Open([]string{"/logs"}, logstore.Options{Disk: d})
	if err != nil {
		t.Fatal(err)
	}
	d = d.Kill()
	_ = killed.Close() // its disk has stopped
	p := teststore.Partition(t, teststore.Open(t, "/logs", logstore.Options{Disk: d}), "t-0")
	teststore.Produce(t, p, "1", "2", "3", "4")
	if err := p.Sync(); err != nil {
		t.Fatal(err)
	}
	for seed := range uint64(10) {
		checkOffsets(t, teststore.Open(t, "/logs", logstore.Options{Disk: d.Crash(rand.New(rand.NewPCG(seed, 0)))}), "g t-0 0")
	}
}

// closedCommits is a disk on which __consumer_offsets can't be opened.
type closedCommits struct{ disk.OS }

func (d closedCommits) List(name string) ([]disk.Info, error) {
	if strings.Contains(name, naming.GroupsTopic) {
		return nil, fs.ErrPermission
	}
	return d.OS.List(name)
}

// TestCommitsUnreadable: if the commits can't be read after a crash, any log may be behind one, and takes no writes.
// The error tells a way out.
func TestCommitsUnreadable(t *testing.T) {
	dir := afterLoss(t, func(s *logstore.Store) { teststore.Commit(t, s, "g", "t-0", 6) })
	s, err := logstore.Open([]string{dir}, logstore.Options{Disk: closedCommits{}})
	if err != nil {
		t.Fatal(err)
	}
	_, err = teststore.Partition(t, s, "t-0").Append(format.ProducerRecord{Timestamp: -1})
	if !errors.Is(err, partition.ErrOffline) || !strings.Contains(err.Error(), "move the partition's directory") {
		t.Errorf("a write: %v", err)
	}
	if err := s.Close(); !errors.Is(err, partition.ErrOffline) {
		t.Errorf("close: %v", err)
	}
	if err := os.Rename(filepath.Join(dir, naming.GroupsTopic+"-0"), filepath.Join(t.TempDir(), "aside")); err != nil {
		t.Fatal(err)
	}
	teststore.Produce(t, teststore.Partition(t, teststore.Open(t, dir, logstore.Options{}), "t-0"), "x")
}
