package storetest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
)

// TestWriteError checks that if the disk is full or broken, the writer gets the error. The log
// doesn't change, and the next write succeeds.
func TestWriteError(t *testing.T) {
	t.Parallel()
	for _, op := range []string{"write", "create"} {
		for _, errno := range []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT, syscall.EIO} {
			t.Run(fmt.Sprintf("op=%s/errno=%v", op, errno), func(t *testing.T) {
				d := &faultDisk{}
				s := openStore(t, t.TempDir(), logstore.Options{Disk: d})
				p := teststore.NewTopic(t, s, "t", map[string]string{"segment.bytes": "300"})
				teststore.Produce(t, p, "one")
				before := teststore.Text(t, p, format.Values)
				d.set(func(o, name string) error {
					if o == op && (strings.HasSuffix(name, layout.SuffixLog) || op == "create") {
						return errno
					}
					return nil
				})
				w := produce.NewLineWriter(p, format.Values)
				line := strings.Repeat("x", 200) + "\n" // so that the log rolls
				if n, err := w.Write([]byte(line)); !errors.Is(err, errno) || n != 0 {
					t.Fatalf("write: %d, %v", n, err)
				}
				if got := teststore.Text(t, p, format.Values); got != before || p.EndOffset() != 1 {
					t.Fatalf("after the error: %q, end %d", got, p.EndOffset())
				}
				d.set(func(string, string) error { return nil })
				if n, err := w.Write([]byte(line)); err != nil || n != len(line) {
					t.Fatalf("write again: %d, %v", n, err)
				}
				if teststore.Value(t, p, 1)+"\n" != line {
					t.Fatal("the failed write has used an offset")
				}
			})
		}
	}
}

// TestFailedSync checks that a failed sync takes only its partition offline, until the next start.
func TestFailedSync(t *testing.T) {
	d := &faultDisk{}
	dir := t.TempDir()
	s := mustOpen(t, dir, logstore.Options{Disk: d})
	p, q := teststore.NewTopic(t, s, "t", nil), teststore.NewTopic(t, s, "q", nil)
	teststore.Produce(t, p, "one")
	d.set(func(op, name string) error {
		if op == "sync" && strings.Contains(name, "/t-0/") {
			return syscall.EIO
		}
		return nil
	})
	if err := p.Sync(); !errors.Is(err, syscall.EIO) {
		t.Fatal(err)
	}
	d.set(func(string, string) error { return nil })
	if _, err := produce.NewLineWriter(p, format.Values).Write([]byte("two\n")); !errors.Is(err, partition.ErrOffline) {
		t.Fatalf("append after a failed sync: %v", err)
	}
	if p.Status().Offline == "" {
		t.Error("the status has no reason")
	}
	teststore.Produce(t, q, "other")
	if got := teststore.Value(t, p, 0); got != "one" {
		t.Errorf("read %q", got)
	}
	if err := s.Close(); !errors.Is(err, partition.ErrOffline) {
		t.Fatalf("close: %v", err)
	}
	if _, err := os.Stat(filepath.Join(dir, layout.CleanShutdownFile)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("there is a marker of a clean shutdown: %v", err)
	}
	s = openStore(t, dir, logstore.Options{})
	teststore.Produce(t, teststore.Partition(t, s, "t-0"), "two")
	if got := teststore.Text(t, teststore.Partition(t, s, "t-0"), format.Values); got != "one\ntwo\n" {
		t.Errorf("after reopening: %q", got)
	}
}

// TestFailedFlushMessages checks that a writer gets the error of a sync that flush.messages
// requires.
func TestFailedFlushMessages(t *testing.T) {
	d := &faultDisk{}
	s := mustOpen(t, t.TempDir(), logstore.Options{Disk: d})
	p := teststore.NewTopic(t, s, "t", map[string]string{"flush.messages": "1"})
	d.set(func(op, _ string) error {
		if op == "sync" {
			return syscall.EIO
		}
		return nil
	})
	if n, err := produce.NewLineWriter(p, format.Values).Write([]byte("a\nb\n")); !errors.Is(err, syscall.EIO) || n != 0 {
		t.Errorf("%d, %v", n, err)
	}
	d.set(func(string, string) error { return nil })
	if err := p.Sync(); !errors.Is(err, partition.ErrOffline) || p.Status().RecoveryPoint != 0 {
		t.Errorf("a second sync: %v, recovery point %d", err, p.Status().RecoveryPoint)
	}
	if err := s.Close(); !errors.Is(err, partition.ErrOffline) {
		t.Errorf("close: %v", err)
	}
}

// TestWritersShareSyncs holds up a sync for flush.messages. Other writers must append meanwhile, and need one more sync together.
// A batch that is sent again must wait for the sync of its original.
func TestWritersShareSyncs(t *testing.T) {
	d := &faultDisk{}
	p := teststore.NewTopic(t, openStore(t, t.TempDir(), logstore.Options{Disk: d}), "t", map[string]string{"flush.messages": "1"})
	teststore.Produce(t, p, "first")
	var syncs, acknowledged atomic.Int32
	release := make(chan struct{})
	d.set(func(op, name string) error {
		if op == "sync" && strings.HasSuffix(name, layout.SuffixLog) && syncs.Add(1) == 1 {
			<-release
		}
		return nil
	})
	var writers sync.WaitGroup
	for i := range 20 {
		raw := testbatch.Sent(t, now(), false, int64(i/2), 0, 0, 1)
		writers.Go(func() {
			if _, err := p.AppendBatch(raw); err != nil {
				t.Error(err)
			}
			acknowledged.Add(1)
		})
	}
	fixture.Eventually(t, func() bool { return p.EndOffset() == 11 && syncs.Load() == 1 })
	early := acknowledged.Load()
	close(release)
	if writers.Wait(); early > 0 || syncs.Load() > 2 || p.Status().RecoveryPoint != 11 {
		t.Errorf("%d were acknowledged early, and %d syncs went up to %d", early, syncs.Load(), p.Status().RecoveryPoint)
	}
}

// TestSentAgainAfterFailedSync checks that a batch that may be lost isn't acknowledged when its
// producer sends it again.
func TestSentAgainAfterFailedSync(t *testing.T) {
	d := memdisk.New()
	s := mustOpen(t, "/log", logstore.Options{Disk: d})
	defer func() { _ = s.Close() }() // it fails because the partition is offline
	p := teststore.NewTopic(t, s, "t", map[string]string{"flush.messages": "1"})
	d.Fail(func(op memdisk.Op) error {
		if op.Name == "Sync" && strings.HasSuffix(op.Path, layout.SuffixLog) {
			return syscall.EIO
		}
		return nil
	})
	raw := testbatch.Sent(t, now(), false, 1, 0, 0, 1)
	for range 2 {
		if info, err := p.AppendBatch(raw); err == nil {
			t.Errorf("%+v, while the log is offline: %v", info, p.Offline())
		}
	}
}

// TestTopicWriteError checks that a writer to a topic gets the error of one partition, even if
// another partition has stored its records. If the writer tries again, each record is stored once.
func TestTopicWriteError(t *testing.T) {
	d := &faultDisk{}
	s := openStore(t, t.TempDir(), logstore.Options{Disk: d})
	if err := s.CreateTopic("t", 2, nil); err != nil {
		t.Fatal(err)
	}
	log, err := s.TopicLog("t")
	if err != nil {
		t.Fatal(err)
	}
	w, lines := produce.NewLineWriter(log, format.TSV), "abc\t1\n21\t2\n" // for the partitions 1 and 0
	if produce.PartitionForKey([]byte("abc"), 2) != 1 || produce.PartitionForKey([]byte("21"), 2) != 0 {
		t.Fatal("the keys are not of two partitions")
	}
	d.set(func(op, name string) error {
		if op == "write" && strings.Contains(name, "t-1/") {
			return syscall.ENOSPC
		}
		return nil
	})
	if n, err := w.Write([]byte(lines)); n != 0 || !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("%d, %v", n, err)
	}
	d.set(func(string, string) error { return nil })
	if n, err := w.Write([]byte(lines)); n != len(lines) || err != nil {
		t.Errorf("%d, %v", n, err)
	}
	if got := teststore.Text(t, log.Partitions()[0], format.TSV) + teststore.Text(t, log.Partitions()[1], format.TSV); got != "21\t2\nabc\t1\n" {
		t.Errorf("%q", got)
	}
}

// TestUnreadablePartition checks that a partition that can't be opened is offline, and others are not. Its reads and writes
// fail with ErrOffline, which is EIO in a mount, and its status has the reason.
func TestUnreadablePartition(t *testing.T) {
	running := t.TempDir()
	s := openStore(t, running, logstore.Options{})
	teststore.Produce(t, teststore.NewTopic(t, s, "bad", nil), "a", "b")
	teststore.Produce(t, teststore.NewTopic(t, s, "good", nil), "c")
	dir := fixture.Copy(t, running) // as after a crash
	d := &faultDisk{}
	d.set(func(_, name string) error {
		if strings.Contains(name, "bad-0") && strings.HasSuffix(name, layout.SuffixLog) {
			return syscall.EIO
		}
		return nil
	})
	s = mustOpen(t, dir, logstore.Options{Disk: d})
	teststore.Produce(t, teststore.Partition(t, s, "good-0"), "d")
	p := teststore.Partition(t, s, "bad-0")
	st := p.Status()
	if st.Offline == "" || st.Writable {
		t.Errorf("%+v", st)
	}
	if _, err := produce.NewLineWriter(p, format.Values).Write([]byte("x\n")); !errors.Is(err, partition.ErrOffline) {
		t.Errorf("write: %v", err)
	}
	r := p.View(format.Values).Open()
	if n, err := readUntil(r, 0, 100); !errors.Is(err, partition.ErrOffline) {
		t.Errorf("read %d bytes, %v", n, err)
	}
	r.Close()
	if lag, err := p.Lag(0); !errors.Is(err, partition.ErrOffline) {
		t.Errorf("lag %d, %v", lag, err)
	}
	if err := s.Close(); !errors.Is(err, partition.ErrOffline) {
		t.Errorf("close: %v", err)
	}
	s = openStore(t, dir, logstore.Options{})
	if got := teststore.Text(t, teststore.Partition(t, s, "bad-0"), format.Values); got != "a\nb\n" {
		t.Errorf("after the disk was repaired, it has %q", got)
	}
}

// TestCommitsOfOfflinePartition checks that the offset committed for a log that can't be opened
// doesn't change.
func TestCommitsOfOfflinePartition(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir, logstore.Options{Config: teststore.FewOffsets})
	teststore.Produce(t, teststore.NewTopic(t, s, "p", nil), "0", "1", "2", "3")
	teststore.Commit(t, s, "g", "p-0", 4)
	teststore.Close(t, s)
	d := &faultDisk{}
	d.set(func(_, name string) error {
		if strings.Contains(name, "p-0") && strings.HasSuffix(name, layout.SuffixLog) {
			return syscall.EIO
		}
		return nil
	})
	s = mustOpen(t, dir, logstore.Options{Disk: d, Config: teststore.FewOffsets})
	if err := s.Close(); !errors.Is(err, partition.ErrOffline) {
		t.Errorf("close: %v", err)
	}
	if got, want := teststore.Committed(t, openStore(t, dir, logstore.Options{Config: teststore.FewOffsets})), "g p-0 4"; got != want {
		t.Errorf("committed %s, want %s", got, want)
	}
}
