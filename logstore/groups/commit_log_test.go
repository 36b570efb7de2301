package groups

import (
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// hookedDisk calls a function once, before the next read of the first segment.
type hookedDisk struct {
	disk.OS
	hook *atomic.Pointer[func()]
}

type hookedFile struct {
	disk.File
	hook *atomic.Pointer[func()]
}

func (d hookedDisk) Open(name string) (disk.File, error) {
	f, err := d.OS.Open(name)
	if err != nil || filepath.Base(name) != layout.SegmentFile(0, layout.SuffixLog) {
		return f, err
	}
	return hookedFile{f, d.hook}, nil
}

func (f hookedFile) ReadAt(b []byte, off int64) (int, error) {
	if hook := f.hook.Swap(nil); hook != nil {
		(*hook)()
	}
	return f.File.ReadAt(b, off)
}

// TestTruncatedWhileRead truncates a broker's log while its transactions are read. The commits that
// the broker appends afterwards must be found.
func TestTruncatedWhileRead(t *testing.T) {
	dir := t.TempDir()
	write := func(name string, content []byte) {
		fixture.WriteFile(t, filepath.Join(dir, naming.GroupsTopic+"-0", name), content)
	}
	// commits returns batches at the offsets from 1 on, each with a commit of group g.
	commits := func(offsets ...int64) (log []byte) {
		for i, offset := range offsets {
			c := coordinator.OffsetCommit{Group: "g", Topic: "t", Partition: int32(i), Offset: offset}
			log = append(log, testbatch.At(t, int64(i)+1, batch.BuilderOptions{}, func(b *batch.Builder) {
				b.Append(1000, c.Key(), c.Value(), nil)
			})...)
		}
		return log
	}
	fixture.MkdirAll(t, filepath.Join(dir, naming.GroupsTopic+"-0"))
	first := commits(1)
	batch.SetBaseOffset(first, 0)
	write(layout.SegmentFile(0, layout.SuffixLog), first)
	write(layout.SegmentFile(1, layout.SuffixProducers), index.AppendProducers(nil, nil))
	active := layout.SegmentFile(1, layout.SuffixLog)
	write(active, commits(1, 1, 1))

	s := newStore(t, dir, false)
	hook := new(atomic.Pointer[func()])
	s.dir.Env.Segments = segment.NewShared(hookedDisk{hook: hook}, time.Now, segment.Limits{Files: 10, Indexes: 1 << 20, Budget: 1 << 20})
	tp := naming.TopicPartition{Topic: naming.GroupsTopic, Partition: 0}
	p := s.openViews(tp)
	s.partitions[tp] = p
	if _, err := p.Log.StableOffset(); err != nil { // reads the last segment
		t.Fatal(err)
	}
	truncate := func() {
		refreshed := make(chan error)
		write(active, commits(2))
		go func() { refreshed <- p.Log.Refresh() }() // another reader
		if err := <-refreshed; err != nil {
			t.Error(err)
		}
	}
	hook.Store(&truncate)
	if _, err := s.List(); err != nil {
		t.Fatal(err)
	}
	write(active, commits(2, 3, 4, 5))
	s.checkCommitted("g t-0 2, g t-1 3, g t-2 4, g t-3 5")
}
