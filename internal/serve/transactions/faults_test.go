package transactions

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
	"klogfs/logstore/txn"
)

// faultyDisk can fail the syncs or the writes of the log of b.
type faultyDisk struct {
	disk.OS
	failSync, full atomic.Bool
}

type faultyFile struct {
	disk.File
	of *faultyDisk
}

func (d *faultyDisk) Create(name string) (disk.File, error) { return d.wrap(name, d.OS.Create) }
func (d *faultyDisk) Edit(name string) (disk.File, error)   { return d.wrap(name, d.OS.Edit) }

func (d *faultyDisk) wrap(name string, open func(string) (disk.File, error)) (disk.File, error) {
	f, err := open(name)
	if err == nil && strings.HasSuffix(name, firstLog(b.String())) {
		f = faultyFile{f, d}
	}
	return f, err
}

func firstLog(partition string) string {
	return filepath.Join(partition, layout.SegmentFile(0, layout.SuffixLog))
}

func (f faultyFile) Sync() error {
	if f.of.failSync.Load() {
		return syscall.EIO
	}
	return f.File.Sync()
}

func (f faultyFile) WriteAt(b []byte, pos int64) (int, error) {
	if f.of.full.Load() {
		return 0, syscall.ENOSPC
	}
	return f.File.WriteAt(b, pos)
}

// TestFailedSync lets the kernel drop records of an open transaction. Its producer tries to commit after the next start.
func TestFailedSync(t *testing.T) {
	s := open(t, t.TempDir(), config.Server{})
	p := s.begin("p")
	s.disk.failSync.Store(true)
	if err := s.End(p, true); !errors.Is(err, syscall.EIO) {
		t.Errorf("the first commit: %v", err)
	}
	s.halt()
	s.must(os.Truncate(filepath.Join(s.dir, firstLog("b-0")), 0))
	s = open(t, s.dir, s.config)
	if err := s.End(p, true); !errors.Is(err, ErrFenced) {
		t.Errorf("the second commit: %v", err)
	}
	s.check("", 0)
}

func TestMarkerWaitsForRoom(t *testing.T) {
	s := open(t, t.TempDir(), config.Server{})
	p := s.begin("p")
	s.disk.full.Store(true)
	if err, abort := s.End(p, true), s.End(p, false); !errors.Is(err, syscall.ENOSPC) || !errors.Is(abort, ErrInvalidState) {
		t.Errorf("the commit: %v; an abort: %v", err, abort)
	}
	s.disk.full.Store(false)
	fixture.Eventually(t, func() bool { return s.Open() == 0 })
	s.check("p\n", 0)
}

// TestSecondBatchWaitsForFirst lets a producer's first batch meet a full disk.
func TestSecondBatchWaitsForFirst(t *testing.T) {
	s := open(t, t.TempDir(), config.Server{})
	for i, step := range []struct {
		sequence int32
		want     error
	}{{5, syscall.ENOSPC}, {6, txn.ErrOutOfOrderSequence}, {5, nil}, {6, nil}} {
		s.disk.full.Store(i == 0)
		if _, err := teststore.Partition(t, s.store, "b-0").AppendBatch(testbatch.Sent(t, 1, false, 7, 0, step.sequence, 1)); !errors.Is(err, step.want) {
			t.Errorf("step %d: got %v, want %v", i, err, step.want)
		}
	}
}

// TestProducerOfOldRecordsIsRemembered checks that a producer's age isn't only that of its timestamps.
func TestProducerOfOldRecordsIsRemembered(t *testing.T) {
	s := open(t, t.TempDir(), config.Server{})
	isDuplicate := func() bool {
		info, err := teststore.Partition(t, s.store, "a-0").AppendBatch(testbatch.Sent(t, 1, false, 7, 0, 0, 1))
		s.must(err)
		return info.Duplicate
	}
	isDuplicate()
	s = s.kill()
	for i, want := range []bool{true, true, false} {
		if isDuplicate() != want {
			t.Errorf("after %d checks, the batch is a duplicate: %v", i, !want)
		}
		teststore.Partition(t, s.store, "a-0").ExpireIdleProducers(2)
	}
}

// TestCommitPastLostRecords lets a power failure take input that a committed transaction has read, and that transaction's markers.
func TestCommitPastLostRecords(t *testing.T) {
	s, input := open(t, t.TempDir(), config.Server{config.OffsetsPartitions: "1"}), naming.TopicPartition{Topic: "input"}
	teststore.Produce(t, teststore.NewTopic(t, s.store, "input", nil), "1", "2")
	p, offsets := s.begin("p"), s.store.GroupCoordinator()
	tp, err := offsets.PartitionOf("g")
	s.must(err, s.Add(p, []naming.TopicPartition{tp}))
	s.must(offsets.RecordInTransaction(p.ID, p.Epoch, "g", map[naming.TopicPartition]groups.Committed{input: {Offset: 2}}))
	s.must(s.byID["p"].decide(coordinator.PrepareCommit, p.Epoch))
	s.halt()
	s.must(os.Remove(filepath.Join(s.dir, layout.CleanShutdownFile)), os.Remove(filepath.Join(s.dir, layout.RecoveryPointFile)),
		os.Truncate(filepath.Join(s.dir, firstLog("input-0")), 0))
	if commits, err := open(t, s.dir, s.config).store.Group("g"); err != nil || commits[input].Offset != 0 {
		t.Errorf("the group would skip new records: %+v, %v", commits, err)
	}
}

func TestUnknownTransactionIsAborted(t *testing.T) {
	s := open(t, t.TempDir(), config.Server{})
	s.begin("p")
	s.must(s.store.DeleteTopic(naming.TransactionsTopic))
	s = s.kill()
	s.check("", 1)
	s.halt()
	s = open(t, s.dir, config.Server{config.TransactionMaxTimeout: "1"})
	fixture.Eventually(t, func() bool { return s.log.Count("transaction aborted") == 2 })
	s.check("", 0)
}

// TestUnreadableStatesSpareOthers takes the partition of __transaction_state for one of two IDs offline.
func TestUnreadableStatesSpareOthers(t *testing.T) {
	s := open(t, t.TempDir(), config.Server{})
	p, q := s.begin("p"), s.begin("q")
	name := filepath.Join(s.dir, firstLog(fmt.Sprint(naming.TransactionsTopic, "-", s.byID["q"].home)))
	s.halt()
	s.must(os.Rename(name, name+".away"), os.Symlink(name, name))
	s = open(t, s.dir, s.config)
	if err := s.End(q, true); err == nil || errors.Is(err, ErrUnknownProducer) || len(s.unknown) > 0 {
		t.Errorf("the commit of q: %v\n%s", err, s.log)
	}
	s.must(s.End(p, true))
	s.check("p\n", 1)
}

func TestEndsDespiteLowerDefaults(t *testing.T) {
	s := open(t, t.TempDir(), config.Server{})
	p := s.begin("p")
	s.halt()
	s = open(t, s.dir, config.Server{"message.max.bytes": "1"})
	s.must(s.End(p, true))
	s.check("p\n", 0)
}

func TestFailedSyncAtTheEnd(t *testing.T) {
	s := open(t, t.TempDir(), config.Server{})
	p := s.begin("p")
	s.disk.failSync.Store(true)
	s.Close()
	if err := s.kill().End(p, true); !errors.Is(err, ErrFenced) {
		t.Errorf("the commit: %v", err)
	}
}
