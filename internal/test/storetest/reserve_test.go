package storetest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
)

const block = 4096

// smallDisk is a disk in memory with a number of blocks.
type smallDisk struct {
	*memdisk.Disk
	// blocks is negative while no file can get a block, however many are given back. That is so on ext4 once root has
	// taken its reserved blocks, or if another program takes each at once.
	blocks  atomic.Int64
	writing sync.Mutex
}

func newSmallDisk(content *memdisk.Disk) *smallDisk {
	d := &smallDisk{Disk: content}
	d.blocks.Store(100)
	return d
}

func blocksOf(size int64) int64 { return (size + block - 1) / block }

func (d *smallDisk) used(dir string) (blocks int64) {
	infos, _ := d.List(dir) // it may just have been deleted
	for _, info := range infos {
		if info.Kind == disk.KindDir {
			blocks += d.used(filepath.Join(dir, info.Name))
		}
		blocks += blocksOf(info.Size)
	}
	return blocks
}

func (d *smallDisk) Free(string) int64 { return max(d.blocks.Load()-d.used("/"), 0) * block }

func (d *smallDisk) Create(name string) (disk.File, error) {
	f, err := d.Disk.Create(name)
	return smallFile{f, d}, err
}

func (d *smallDisk) Edit(name string) (disk.File, error) {
	f, err := d.Disk.Edit(name)
	return smallFile{f, d}, err
}

type smallFile struct {
	disk.File
	d *smallDisk
}

func (f smallFile) WriteAt(b []byte, off int64) (int, error) {
	f.d.writing.Lock()
	defer f.d.writing.Unlock()
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	if more := blocksOf(off+int64(len(b))) - blocksOf(info.Size); more*block > f.d.Free("/") {
		return 0, syscall.ENOSPC
	}
	return f.File.WriteAt(b, off)
}

func appendBlock(p *logstore.Partition) error {
	_, err := p.Append(format.ProducerRecord{Timestamp: -1, Value: make([]byte, block)})
	return err
}

// fillUp appends records until the disk is full, and syncs them.
func fillUp(t *testing.T, p *logstore.Partition) {
	t.Helper()
	err := appendBlock(p)
	for err == nil {
		err = appendBlock(p)
	}
	if err := errors.Join(err, p.Sync()); !errors.Is(err, syscall.ENOSPC) || p.Offline() != nil {
		t.Fatal(err)
	}
}

// fullStore returns a store whose disk is filled by the topic t, for which a group has an offset.
func fullStore(t *testing.T) (*smallDisk, *logstore.Store, *logstore.Partition) {
	t.Helper()
	d := newSmallDisk(memdisk.New())
	s := openSmall(t, d)
	p := teststore.NewTopic(t, s, "t", nil)
	teststore.Commit(t, s, "g", "t-0", 0)
	fillUp(t, p)
	return d, s, p
}

func openSmall(t *testing.T, d disk.FS) *logstore.Store {
	t.Helper()
	s, err := logstore.Open([]string{"/logs"}, logstore.Options{Disk: d, Config: teststore.FewOffsets, ByHand: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() }) // the disk may be full, or have stopped
	return s
}

// waysToFree delete all records of t-0.
var waysToFree = map[string]func(*logstore.Store, *logstore.Partition) error{
	"records": func(_ *logstore.Store, p *logstore.Partition) error {
		_, err := p.DeleteRecords(-1)
		return err
	},
	"retention": func(s *logstore.Store, _ *logstore.Partition) error {
		if err := errors.Join(s.RoomForConfig(20), s.AlterTopicConfig("t", map[string]string{"retention.bytes": "0"})); err != nil {
			return err
		}
		_, err := s.ApplyRetentionToTopics(teststore.AllTopics)
		return err
	},
	"topic": func(s *logstore.Store, _ *logstore.Partition) error { return s.DeleteTopic("t") },
}

// TestFreeWithoutNewBlocks: a deletion needs no block from the file system, not even after several starts and failed
// changes. Its space comes back at once, and the disk no longer counts as full.
func TestFreeWithoutNewBlocks(t *testing.T) {
	for name, free := range waysToFree {
		t.Run(name, func(t *testing.T) {
			d, s, _ := fullStore(t)
			blocks := d.blocks.Swap(-1)
			for i := range 10 {
				if err := s.CreateTopic(fmt.Sprint("new", i), 2, nil); !errors.Is(err, syscall.ENOSPC) {
					t.Fatalf("create a topic: %v", err)
				}
				_ = s.Close() // it has no room for a snapshot
				s = openSmall(t, d)
			}
			if !s.Usage()[0].Full {
				t.Error("the disk doesn't count as full")
			}
			if err := free(s, teststore.Partition(t, s, "t-0")); err != nil {
				t.Fatal(err)
			}
			d.blocks.Store(blocks)
			if s.Usage()[0].Full || d.Free("/") < blocks*block/2 {
				t.Errorf("%+v, with %d bytes free", s.Usage(), d.Free("/"))
			}
		})
	}
}

// TestWritersLeaveReserve: writers that go on trying don't get the room for deletions, however often that is used.
func TestWritersLeaveReserve(t *testing.T) {
	_, s, p := fullStore(t)
	var done atomic.Bool
	var writer sync.WaitGroup
	writer.Go(func() {
		for !done.Load() {
			if err := appendBlock(p); err != nil && !errors.Is(err, syscall.ENOSPC) {
				t.Error(err)
				return
			}
		}
	})
	defer writer.Wait()
	defer done.Store(true)
	for start := range int64(30) { // which frees nothing
		if _, err := p.DeleteRecords(start); err != nil {
			t.Fatal(err)
		}
		if err := s.AlterTopicConfig("t", map[string]string{"retention.bytes": fmt.Sprint(1e9 + int(start))}); err != nil {
			t.Fatal(err)
		}
	}
}

// TestFreeWithoutReserve: a store of an earlier release has no reserve. If its disk is full already, all records of a
// partition, or a topic, can still be deleted.
func TestFreeWithoutReserve(t *testing.T) {
	for _, name := range []string{"records", "topic"} {
		t.Run(name, func(t *testing.T) {
			d, _, _ := fullStore(t)
			d = newSmallDisk(d.Kill())
			teststore.Close(t, openWithRoom(t, d))
			d = newSmallDisk(d.Kill())
			files, err := d.List("/logs")
			for _, f := range files {
				if strings.HasSuffix(f.Name, layout.SuffixTemp) || f.Name == layout.CleanShutdownFile {
					err = errors.Join(err, d.Remove("/logs/"+f.Name))
				}
			}
			if err != nil {
				t.Fatal(err)
			}
			d.blocks.Store(d.used("/"))
			s := openSmall(t, d)
			if err := waysToFree[name](s, teststore.Partition(t, s, "t-0")); err != nil {
				t.Fatal(err)
			}
			teststore.Produce(t, teststore.NewTopic(t, s, "new", nil), "x")
		})
	}
}

func openWithRoom(t *testing.T, d *smallDisk) *logstore.Store {
	t.Helper()
	d.blocks.Store(200)
	return openSmall(t, d)
}

// TestDelayedFilesMakeRoom: the files of deleted segments don't wait for file.delete.delay.ms if a write needs their space.
func TestDelayedFilesMakeRoom(t *testing.T) {
	s := openSmall(t, newSmallDisk(memdisk.New()))
	old := teststore.NewTopic(t, s, "old", map[string]string{"file.delete.delay.ms": "86400000"})
	p := teststore.NewTopic(t, s, "t", nil)
	large := strings.Repeat("x", 45*block)
	teststore.Produce(t, old, large)
	if _, err := old.DeleteRecords(-1); err != nil {
		t.Fatal(err)
	}
	teststore.Produce(t, p, large)
}

// TestCrashWhileFreeing stops the machine at each step of a deletion on a full disk. The records are then all there or all
// gone, and gone if the deletion has returned. No offset is used again, and the disk can be freed.
func TestCrashWhileFreeing(t *testing.T) {
	for name, free := range waysToFree {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rng := fixture.Rand(8)
			for step, finished := 0, false; !finished && !t.Failed(); step += fixture.Size(7, 1) {
				finished = crashWhileFreeing(t, free, step, rng)
			}
		})
	}
}

func crashWhileFreeing(t *testing.T, free func(*logstore.Store, *logstore.Partition) error, step int, rng *rand.Rand) (finished bool) {
	t.Helper()
	d, s, p := fullStore(t)
	end, last := p.EndOffset(), d.Ops()+step
	d.Fail(func(op memdisk.Op) error {
		if op.Number > last {
			return memdisk.ErrStopped
		}
		return nil
	})
	deleted := free(s, p) == nil
	finished = d.Ops() <= last
	for _, left := range []*memdisk.Disk{d.Kill(), d.Crash(rng)} {
		d := newSmallDisk(left)
		d.blocks.Store(d.used("/"))
		s := openSmall(t, d)
		if p, err := s.Partition(p.TopicPartition()); err == nil {
			start := p.LogStartOffset()
			if p.EndOffset() != end || start != end && (deleted || start != 0) || p.Offline() != nil {
				t.Fatalf("step %d: the log has the offsets %d to %d of %d, deleted: %v, offline: %v", step, start, p.EndOffset(), end, deleted, p.Offline())
			}
			if err := free(s, p); err != nil {
				t.Fatalf("step %d: delete again: %v", step, err)
			}
		}
		d.blocks.Store(100)
		if free := d.Free("/"); free < 50*block {
			t.Fatalf("step %d: %d bytes are free", step, free)
		}
		teststore.Produce(t, teststore.NewTopic(t, s, "new", nil), "x")
		teststore.Close(t, s)
	}
	return finished
}

// TestTransactionIndexOnFullDisk: a start has no room for the index of an aborted transaction. The log opens all the same,
// and the index is written once there is room.
func TestTransactionIndexOnFullDisk(t *testing.T) {
	var d faultDisk
	dir := t.TempDir()
	s := openStore(t, dir, logstore.Options{Config: teststore.FewOffsets})
	teststore.NewTopic(t, s, "t", nil)
	tp, err := s.GroupCoordinator().PartitionOf("g")
	if err == nil {
		err = s.GroupCoordinator().RecordInTransaction(7, 0, "g", map[naming.TopicPartition]groups.Committed{{Topic: "t"}: {}})
	}
	if err := errors.Join(err, teststore.Partition(t, s, tp.String()).EndTransaction(7, 0, batch.ControlAbort)); err != nil {
		t.Fatal(err)
	}
	killed := fixture.Copy(t, dir)
	index := filepath.Join(killed, tp.String(), layout.SegmentFile(0, layout.SuffixTxn))
	fixture.WriteFile(t, index, nil)
	d.fill()
	s = openStore(t, killed, logstore.Options{Disk: &d})
	if got := teststore.Committed(t, s); got != "" {
		t.Errorf("the aborted commit counts: %s", got)
	}
	d.free()
	teststore.Close(t, s)
	if found := checked(t, killed); len(found) > 0 {
		t.Errorf("check finds %+v", found)
	}
}
