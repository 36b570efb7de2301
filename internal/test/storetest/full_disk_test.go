package storetest

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

// TestStartOnFullDisk checks that a start needs no free space. Leader epochs that it can't write
// are written with the first record that can be stored.
func TestStartOnFullDisk(t *testing.T) {
	for name, content := range map[string]string{
		"no epochs": "", "no entries": "0\n0\n", "of a lost record": "0\n2\n0 0\n1 9\n", "behind": "0\n1\n0 0\n",
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			for i := range 2 { // in two epochs
				s := openStore(t, dir, logstore.Options{})
				if i == 0 {
					teststore.NewTopic(t, s, "t", nil)
				}
				teststore.Produce(t, teststore.Partition(t, s, "t-0"), "a")
				teststore.Close(t, s)
			}
			epochs := filepath.Join(dir, "t-0", layout.EpochFile)
			fixture.WriteFile(t, epochs, []byte(content))
			var d faultDisk
			var log fixture.Buffer
			d.fill()
			s := openStore(t, dir, logstore.Options{Disk: &d, Log: log.Logger()})
			p := teststore.Partition(t, s, "t-0")
			if got := teststore.Text(t, p, format.Values); got != "a\na\n" || p.Offline() != nil {
				t.Fatalf("%q, offline: %v", got, p.Offline())
			}
			if strings.Contains(log.String(), "cause=<nil>") {
				t.Errorf("a cause without text:\n%s", log.String())
			}
			d.free()
			teststore.Produce(t, p, "b")
			got, err := os.ReadFile(epochs)
			if err != nil || !strings.HasPrefix(string(got), "0\n3\n0 0\n1 1\n") {
				t.Errorf("the checkpoint has %q, %v", got, err)
			}
		})
	}
}

// checkpoint syncs a log and writes the checkpoints. After a roll, the store would do that at any time.
func checkpoint(t *testing.T, p *logstore.Partition) {
	t.Helper()
	log := p.Views.Log
	if err := errors.Join(log.Sync(), log.Shared.WriteCheckpoints(log.Dir)); err != nil {
		t.Fatal(err)
	}
}

// TestDeleteRecordsOnFullDisk deletes records on a full disk. If removing segments frees the space for the checkpoint, it
// succeeds. Otherwise, the records are still there, also after a restart. After such an error, the log starts at its first
// remaining segment, or where it started before.
func TestDeleteRecordsOnFullDisk(t *testing.T) {
	t.Parallel()
	var d faultDisk
	dir := t.TempDir()
	s := openStore(t, dir, logstore.Options{Disk: &d})
	p := teststore.NewTopic(t, s, "t", map[string]string{"segment.bytes": "1000"})
	for range 5 {
		teststore.Produce(t, p, strings.Repeat("a", 900)) // a segment each
	}
	teststore.Produce(t, p, "b", "c", "d")
	checkpoint(t, p)
	last := bases(p)[len(bases(p))-1]
	for _, test := range []struct {
		room     bool // whether deleting a segment frees space
		to, want int64
	}{{false, 2, 2}, {true, last + 1, last + 1}, {false, last + 2, last + 1}, {true, last + 2, last + 1}} {
		before := len(p.Views.Log.Segments())
		d.set(func(op, _ string) error {
			kept, err := filepath.Glob(filepath.Join(dir, "t-0", "*"+layout.SuffixDeleted))
			if (op == "create" || op == "write") && (!test.room || len(kept) > 0 || len(p.Views.Log.Segments()) == before) {
				return errors.Join(syscall.ENOSPC, err)
			}
			return nil
		})
		_, err := p.DeleteRecords(test.to)
		if test.to == test.want && err != nil || test.to != test.want && !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("delete below %d: %v", test.to, err)
		}
		if _, err := p.Locate(test.want); p.LogStartOffset() != test.want || err != nil {
			t.Errorf("the log starts at %d, not %d: %v", p.LogStartOffset(), test.want, err)
		}
	}
	crashed := openStore(t, fixture.Copy(t, dir), logstore.Options{})
	if got := teststore.Partition(t, crashed, "t-0").LogStartOffset(); got != last+1 {
		t.Errorf("after a crash it starts at %d, not %d", got, last+1)
	}
	d.free()
	if got, err := p.DeleteRecords(last + 2); got != last+2 || err != nil {
		t.Errorf("with free space: %d, %v", got, err)
	}
	teststore.Produce(t, p, "e")
	teststore.Close(t, s)
	fixture.WriteFile(t, filepath.Join(dir, "t-0", layout.EpochFile), []byte("0\n1\n0 0\n")) // as before the deletion
	teststore.Close(t, openStore(t, dir, logstore.Options{}))
	if found := checked(t, dir); len(found) > 0 {
		t.Errorf("check finds %+v", found)
	}
}

// TestCrashWhileDeletingOnFullDisk deletes records on a full disk, so the checkpoint can't be
// written. It kills the process whenever a file is renamed. The next start finds a log without gaps
// that still has all records that were not deleted.
func TestCrashWhileDeletingOnFullDisk(t *testing.T) {
	t.Parallel()
	var d faultDisk
	dir := t.TempDir()
	s := openStore(t, dir, logstore.Options{Disk: &d, ByHand: true})
	p := teststore.NewTopic(t, s, "t", map[string]string{"segment.bytes": "1000"})
	for range 5 {
		teststore.Produce(t, p, strings.Repeat("a", 900)) // a segment each
	}
	teststore.Produce(t, p, "b")
	checkpoint(t, p)
	first, end := bases(p)[len(bases(p))-1], p.EndOffset()
	var crashed []string
	d.set(func(op, _ string) error {
		switch op {
		case "create", "write":
			return syscall.ENOSPC
		case "rename":
			crashed = append(crashed, fixture.Copy(t, dir))
		}
		return nil
	})
	if _, err := p.DeleteRecords(first); err != nil {
		t.Fatal(err)
	}
	d.free()
	if len(crashed) < int(first) {
		t.Fatalf("%d renames for %d segments", len(crashed), first)
	}
	for i, dir := range crashed {
		s := openStore(t, dir, logstore.Options{ByHand: true})
		p := teststore.Partition(t, s, "t-0")
		if start, got := p.LogStartOffset(), teststore.Text(t, p, format.Values); start > first || p.EndOffset() != end ||
			got != strings.Repeat(strings.Repeat("a", 900)+"\n", int(first-start))+"b\n" {
			t.Errorf("killed at rename %d: offsets %d to %d and %d bytes are left", i, start, p.EndOffset(), len(got))
		}
		teststore.Close(t, s)
	}
}

// TestTornTailOnFullDisk: a start on a full disk can't save the torn tail that a crash has left. The log can be read, and
// accepts writes as soon as there is space. The first write that finds space cuts the tail off.
func TestTornTailOnFullDisk(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir, logstore.Options{})
	teststore.Produce(t, teststore.NewTopic(t, s, "t", nil), "a", "b")
	teststore.Close(t, s)
	name := filepath.Join(dir, "t-0", layout.SegmentFile(0, layout.SuffixLog))
	whole, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	torn := whole[:len(whole)-1]
	fixture.WriteFile(t, name, append(whole[:len(whole):len(whole)], torn...))

	var d faultDisk
	d.fill()
	for range 2 { // closing the store doesn't change it
		s = openStore(t, dir, logstore.Options{Disk: &d})
		p := teststore.Partition(t, s, "t-0")
		if got := teststore.Text(t, p, format.Values); got != "a\nb\n" || p.Offline() != nil {
			t.Fatalf("%q, offline: %v", got, p.Offline())
		}
		if _, err := p.Append(format.ProducerRecord{Timestamp: -1, Value: []byte("c")}); !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("write on a full disk: %v", err)
		}
		if err := s.Close(); !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("close on a full disk: %v", err)
		}
	}
	s = openStore(t, dir, logstore.Options{Disk: &d})
	d.free()
	p := teststore.Partition(t, s, "t-0")
	teststore.Produce(t, p, "c")
	if got := teststore.Text(t, p, format.Values); got != "a\nb\nc\n" {
		t.Errorf("with free space: %q", got)
	}
	kept, err := os.ReadFile(name + ".cut-" + strconv.Itoa(len(whole)))
	if err != nil || string(kept) != string(torn) {
		t.Errorf("%d bytes of the torn tail are kept, not %d: %v", len(kept), len(torn), err)
	}
}

// TestStartFinishesDeletionOnFullDisk checks that a start finishes the deletion of a topic without
// free space.
func TestStartFinishesDeletionOnFullDisk(t *testing.T) {
	var d faultDisk
	dir := t.TempDir()
	s := openStore(t, dir, logstore.Options{Disk: &d})
	teststore.NewTopic(t, s, "t", nil)
	d.set(func(op, name string) error {
		if op == "rename" && layout.IsDeletedName(filepath.Base(name)) {
			return syscall.EIO
		}
		return nil
	})
	if err := s.DeleteTopic("t"); !errors.Is(err, syscall.EIO) {
		t.Errorf("delete it: %v", err)
	}
	interrupted := fixture.Copy(t, dir)
	d.fill()
	s = mustOpen(t, interrupted, logstore.Options{Disk: &d})
	if _, err := s.Topic("t"); !errors.Is(err, logstore.ErrUnknownTopic) {
		t.Errorf("the topic is back: %v", err)
	}
	d.free()
	teststore.NewTopic(t, s, "t", nil)
	teststore.Close(t, s)
}

// TestCommitsOfFormerPartition: a partition is deleted, but a crash or a full disk leaves the
// commits for it. They must not apply to the next partition with that number.
func TestCommitsOfFormerPartition(t *testing.T) {
	var d faultDisk
	dir := t.TempDir()
	s := openStore(t, dir, logstore.Options{Config: teststore.FewOffsets, Disk: &d})
	if err := s.CreateTopic("a", 2, nil); err != nil {
		t.Fatal(err)
	}
	a1 := naming.TopicPartition{Topic: "a", Partition: 1}
	teststore.Produce(t, teststore.Partition(t, s, "a-1"), "0", "1")
	teststore.Commit(t, s, "g", "a-0", 0)
	teststore.Commit(t, s, "g", "a-1", 2)
	d.set(func(op, name string) error {
		if op == "write" && strings.Contains(name, naming.GroupsTopic) {
			return syscall.ENOSPC // so the commit stays
		}
		return nil
	})
	if err := s.DeletePartition(a1); err != nil {
		t.Fatal(err)
	}
	d.free()
	teststore.Close(t, s)
	s = openStore(t, dir, logstore.Options{Config: teststore.FewOffsets, Disk: &d})
	d.fill()
	if err := s.AddPartition(a1); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("adding a partition on a full disk: %v", err)
	}
	d.free()
	if err := s.AddPartition(a1); err != nil {
		t.Fatal(err)
	}
	if got, want := teststore.Committed(t, s), "g a-0 0"; got != want {
		t.Errorf("committed %s, want %s", got, want)
	}
}
