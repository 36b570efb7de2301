package serve

import (
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk"
)

// syncDisk counts, holds up and fails the syncs of the segments of the topic t.
type syncDisk struct {
	disk.OS
	held  sync.Mutex
	begun atomic.Int64
	fails atomic.Bool
}

type syncFile struct {
	disk.File
	of *syncDisk
}

func (d *syncDisk) Edit(name string) (disk.File, error) {
	f, err := d.OS.Edit(name)
	if err != nil || !strings.Contains(name, "/t-") || !strings.HasSuffix(name, ".log") {
		return f, err
	}
	return syncFile{f, d}, nil
}

func (f syncFile) Sync() error {
	f.of.begun.Add(1)
	f.of.held.Lock()
	defer f.of.held.Unlock()
	if f.of.fails.Load() {
		return syscall.EIO
	}
	return f.File.Sync()
}

func startOnSyncDisk(t *testing.T, partitions int32, settings ...string) (*testServer, *syncDisk) {
	t.Helper()
	dir := t.TempDir()
	teststore.Close(t, teststore.Open(t, dir, logstore.Options{}))
	d := &syncDisk{}
	s := startWith(t, Options{}, logstore.Options{Disk: d}, dir)
	s.createTopic("t", partitions, settings...)
	d.begun.Store(0)
	return s, d
}

func (s *testServer) syncedEnd(partition string) int64 {
	end, _ := s.partition(partition).CheckpointOffsets()
	return end
}

// Requests that arrive during a sync share the next one, whether they have one connection or many. Answers keep their order,
// come after their sync, and also reach a client that has shut down writing.
func TestAcksAllSharesSyncs(t *testing.T) {
	const producers, inFlight = 3, 5
	s, d := startOnSyncDisk(t, 1)
	produce := produceRequest("t", -1, sent(t, nil, false, "a"))
	unsynced := produceRequest("t", 1, sent(t, nil, false, "b"))
	var wires []wire
	d.held.Lock()
	for i := range int64(producers) {
		w := s.dial()
		for range inFlight {
			w.send(encodeRequest(produce))
		}
		w.send(encodeRequest(unsynced))
		if err := w.Conn.(*net.TCPConn).CloseWrite(); err != nil {
			t.Error(err)
		}
		fixture.Eventually(t, func() bool { return s.partition("t-0").EndOffset() == (i+1)*(inFlight+1) })
		wires = append(wires, w)
	}
	if bytes := s.counted.sent.Load(); bytes > producers { // a lookout may send one byte ahead
		t.Errorf("%d bytes of answers were sent before the sync", bytes)
	}
	d.held.Unlock()
	want := int64(0)
	for _, w := range wires {
		for range inFlight + 1 {
			got := receive[*kmsg.ProduceResponse](w, produce).Topics[0].Partitions[0]
			if got.ErrorCode != 0 || got.BaseOffset != want {
				t.Errorf("the answer for offset %d is %+v", want, got)
			}
			want++
		}
	}
	if syncs := d.begun.Load(); syncs > 2 || s.syncedEnd("t-0") < want-1 {
		t.Errorf("%d syncs have reached offset %d of %d", syncs, s.syncedEnd("t-0"), want)
	}
}

// Each partition of a request is synced before the answer, also if there are more than a connection's late answers may list.
func TestAcksAllSyncsEachPartition(t *testing.T) {
	const partitions = 20
	s, _ := startOnSyncDisk(t, partitions)
	for round, listed := range []int32{partitions, mostLate + 1} {
		req := produceRequest("t", -1, nil)
		req.Topics[0].Partitions = nil
		for i := range listed {
			batch := kmsg.ProduceRequestTopicPartition{Partition: i, Records: sent(t, nil, false, "a")}
			req.Topics[0].Partitions = append(req.Topics[0].Partitions, batch)
		}
		answers := ask[*kmsg.ProduceResponse](s.dial(), req).Topics[0].Partitions
		for i, got := range answers[:partitions] {
			if synced := s.syncedEnd(fmt.Sprint("t-", i)); got.ErrorCode != 0 || synced != int64(round+1) {
				t.Errorf("partition %d: %+v, synced up to %d", i, got, synced)
			}
		}
	}
}

// Only a topic's own settings take the place of the sync for acks=all.
func TestAcksAllSyncsWithServersLimits(t *testing.T) {
	s := startStore(t, Options{}, "log.flush.interval.ms=3600000", "log.flush.interval.messages=1000")
	s.createTopic("t", 1)
	got := s.dial().produce(produceRequest("t", -1, sent(t, nil, false, "a")))
	if got.ErrorCode != 0 || s.syncedEnd("t-0") != 1 {
		t.Errorf("%+v, synced up to %d", got, s.syncedEnd("t-0"))
	}
}

func TestProduceWithoutSync(t *testing.T) {
	for _, c := range []struct {
		acks    int16
		setting string
	}{{1, "retention.ms=-1"}, {-1, "flush.messages=1000"}, {-1, "flush.ms=3600000"}} {
		s, d := startOnSyncDisk(t, 1, c.setting)
		got := s.dial().produce(produceRequest("t", c.acks, sent(t, nil, false, "a")))
		if got.ErrorCode != 0 || d.begun.Load() != 0 {
			t.Errorf("%v: %+v after %d syncs", c, got, d.begun.Load())
		}
	}
}

func TestFailedSyncIsNotAcknowledged(t *testing.T) {
	s, d := startOnSyncDisk(t, 1)
	d.fails.Store(true)
	w := s.dial()
	checkCode(t, "the sync", w.produce(produceRequest("t", -1, sent(t, nil, false, "a"))).ErrorCode, kerr.KafkaStorageError)
	w.checkWorks()
	if err := s.writer.DeleteTopic("t"); err != nil { // a store with an offline partition fails to close
		t.Fatal(err)
	}
}
