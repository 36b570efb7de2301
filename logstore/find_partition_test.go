package logstore_test

import (
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// listCounter counts how often log directories are listed.
type listCounter struct {
	disk.OS
	lists atomic.Int64
}

func (d *listCounter) ListDirs(name string) ([]disk.Info, error) {
	d.lists.Add(1)
	return d.OS.ListDirs(name)
}

// TestKnownPartitionNeedsNoList checks that a broker's new checkpoint applies to a partition without a list of all
// others, and that the deletion of the partition is still noticed.
func TestKnownPartitionNeedsNoList(t *testing.T) {
	dir, d, tp := testbatch.Broker(t, map[int64][]byte{0: testbatch.Log(t, 0, 5, "a")}), &listCounter{}, naming.TopicPartition{Topic: "p"}
	if err := layout.WritePartitionMetadata(d, filepath.Join(dir, "p-0"), layout.NewUUID()); err != nil {
		t.Fatal(err)
	}
	s := teststore.Open(t, dir, logstore.Options{Disk: d, ByHand: true})
	teststore.Partition(t, s, "p-0")
	d.lists.Store(0)
	starts := layout.AppendOffsets(nil, map[naming.TopicPartition]int64{tp: 3})
	if err := layout.ReplaceFile(d, filepath.Join(dir, layout.LogStartFile), starts); err != nil {
		t.Fatal(err)
	}
	fixture.Eventually(t, func() bool { return teststore.Partition(t, s, "p-0").LogStartOffset() == 3 })
	if n := d.lists.Load(); n > 0 {
		t.Errorf("the log directory was listed %d times", n)
	}
	if err := os.RemoveAll(filepath.Join(dir, "p-0")); err != nil {
		t.Fatal(err)
	}
	fixture.Eventually(t, func() bool {
		_, err := s.FindPartition(tp)
		return errors.Is(err, logstore.ErrUnknownTopic)
	})
}
