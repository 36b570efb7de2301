package replicas

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

var errOutage = errors.New("outage")

// unreliableDisk can't read segments while it is down.
type unreliableDisk struct {
	disk.OS
	down atomic.Bool
}

func (d *unreliableDisk) Open(name string) (disk.File, error) {
	f, err := d.OS.Open(name)
	if err == nil && strings.HasSuffix(name, layout.SuffixLog) {
		f = unreliableFile{f, &d.down}
	}
	return f, err
}

type unreliableFile struct {
	disk.File
	down *atomic.Bool
}

func (f unreliableFile) ReadAt(p []byte, pos int64) (int, error) {
	if f.down.Load() {
		return 0, errOutage
	}
	return f.File.ReadAt(p, pos)
}

// A guess would tell a client that its copy has not diverged.
func TestEpochEndDuringOutage(t *testing.T) {
	newer := testbatch.Values(t, 1, 0, "newer")
	batch.SetPartitionLeaderEpoch(newer, 5)
	dir := testbatch.Broker(t, map[int64][]byte{0: testbatch.Values(t, 0, 0, "older"), 1: newer})
	d := new(unreliableDisk)
	log := firstLog(openSet(t, "", logstore.Options{Disk: d}, dir))
	if _, err := log.State(true); err != nil {
		t.Fatal(err)
	}
	d.down.Store(true)
	if end, err := log.EpochEnd(2); !errors.Is(err, errOutage) {
		t.Errorf("during the outage: %+v, %v", end, err)
	}
	d.down.Store(false)
	if end, err := log.EpochEnd(2); err != nil || end != (partition.EpochEnd{LeaderEpoch: 0, EndOffset: 1}) {
		t.Errorf("after the outage: %+v, %v", end, err)
	}
}
