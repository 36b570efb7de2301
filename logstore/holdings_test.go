package logstore_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/metalog"
)

// nodeDisk imitates the disk of broker 1, and reads it with a clock that stands still.
type nodeDisk struct {
	t   *testing.T
	dir string
	now time.Time
	// metadata is the metadata log, which ends at the offset next.
	metadata []byte
	next     int64
}

const heldTopicID = "AAAAAAAAAAAAAAAAAAAAAg"

func newNodeDisk(t *testing.T, partitions ...string) *nodeDisk {
	t.Helper()
	n := &nodeDisk{t: t, dir: t.TempDir(), now: time.Now()}
	fixture.WriteFile(t, filepath.Join(n.dir, layout.MetaPropertiesFile), []byte("version=1\nnode.id=1\n"))
	for _, name := range partitions {
		n.writeLog(name, testbatch.Values(t, 0, 1, "record"))
	}
	return n
}

func (n *nodeDisk) writeLog(name string, log []byte) {
	fixture.MkdirAll(n.t, filepath.Join(n.dir, name))
	fixture.WriteFile(n.t, filepath.Join(n.dir, name, layout.SegmentFile(0, layout.SuffixLog)), log)
}

// appendValue appends a record of some age to the metadata log.
func (n *nodeDisk) appendValue(age time.Duration, value []byte) {
	n.metadata = append(n.metadata, testbatch.Values(n.t, n.next, n.now.Add(-age).UnixMilli(), string(value))...)
	n.next++
	n.writeLog("__cluster_metadata-0", n.metadata)
}

func (n *nodeDisk) append(age time.Duration, r coordinator.MetadataRecord) {
	value, err := coordinator.EncodeMetadata(r)
	if err != nil {
		n.t.Fatal(err)
	}
	n.appendValue(age, value)
}

// create records the topic t, with a partition on each of some brokers.
func (n *nodeDisk) create(age time.Duration, brokers ...int32) {
	n.append(age, &coordinator.TopicRecord{Name: "t", TopicID: heldTopicID})
	for number, broker := range brokers {
		n.append(age, &coordinator.PartitionRecord{PartitionID: int32(number), TopicID: heldTopicID, Replicas: []int32{broker}})
	}
}

// move records the brokers that are copying t-0.
func (n *nodeDisk) move(adding ...uint32) {
	id := layout.ParseUUID(heldTopicID)
	value := slices.Concat([]byte{1, 5, 0, 0, 0, 0, 0}, id[:]) // the frame, PartitionChangeRecord, its version, and the partition
	value = append(value, 2, 1, 4, 0, 0, 0, 2)                 // two tagged fields, of which the first is the leader
	value = append(value, 4, byte(1+4*len(adding)), byte(1+len(adding)))
	for _, broker := range adding {
		value = binary.BigEndian.AppendUint32(value, broker)
	}
	n.appendValue(0, value)
}

func (n *nodeDisk) open() *logstore.Store {
	return teststore.Open(n.t, n.dir, logstore.Options{
		ReadOnly: true, Clock: func() time.Time { return n.now }, Topics: func(name string) bool { return name == "t" },
	})
}

// checkHolding compares the missing partitions of the topic t, and those being copied. It wants "waits" if Holdings must wait.
func checkHolding(t *testing.T, s *logstore.Store, want string) {
	t.Helper()
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	got := "waits"
	all, err := s.Holdings(ended, "t")
	if err == nil {
		got = fmt.Sprint(all[0].Missing, all[0].Copying)
	}
	if got != want || err != nil && !errors.Is(err, context.Canceled) {
		t.Errorf("got %s, %v, want %s", got, err, want)
	}
}

// A partition is missing if a broker's disk shows that it exists, unless the broker may be about to create or delete directories.
func TestHoldingsOfBroker(t *testing.T) {
	const old = metalog.CatchUpTime
	checkpoint := func(n *nodeDisk) {
		fixture.WriteFile(n.t, filepath.Join(n.dir, layout.RecoveryPointFile), []byte("0\n2\nt 0 1\nt 2 1\n"))
	}
	removed := func(age time.Duration) func(*nodeDisk) {
		return func(n *nodeDisk) {
			n.create(time.Hour, 1, 1)
			n.append(age, &coordinator.RemoveTopicRecord{TopicID: heldTopicID})
		}
	}
	empty := func(age time.Duration) func(*nodeDisk) {
		return func(n *nodeDisk) {
			n.writeLog("t-2", nil)
			if err := os.Chtimes(filepath.Join(n.dir, "t-2"), n.now, n.now.Add(-age)); err != nil {
				n.t.Fatal(err)
			}
		}
	}
	for name, c := range map[string]struct {
		logs     string
		describe func(*nodeDisk)
		want     string
	}{
		"whole":                      {"t-0 t-1", func(n *nodeDisk) { n.create(0, 1, 1) }, "[] []"},
		"gaps":                       {"t-1 t-3", func(*nodeDisk) {}, "[0 2] []"},
		"a date as the number":       {"t-0 t-20261217", func(*nodeDisk) {}, "[] []"},
		"the highest":                {"t-0", func(n *nodeDisk) { n.create(0, 1, 2, 3) }, "[1 2] []"},
		"all":                        {"other-0", func(n *nodeDisk) { n.create(0, 2, 3) }, "[0 1] []"},
		"in another log directory":   {"t-0", func(n *nodeDisk) { n.create(old, 1, 1) }, "[1] []"},
		"being created":              {"t-0", func(n *nodeDisk) { n.create(old-time.Second, 1, 1) }, "waits"},
		"being deleted":              {"t-1", removed(0), "waits"},
		"left after a deletion":      {"t-1", removed(old), "[0] []"},
		"deleted":                    {"other-0", removed(0), "[] []"},
		"checkpoint":                 {"t-0", checkpoint, "[1 2] []"},
		"checkpoint of no topic":     {"other-0", checkpoint, "[] []"},
		"being created in ZooKeeper": {"t-0", empty(0), "waits"},
		"a gap below an empty log":   {"t-0", empty(time.Minute), "[1] []"},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNodeDisk(t, strings.Fields(c.logs)...)
			c.describe(n)
			s := n.open()
			checkHolding(t, s, c.want)
			checkHolding(t, s, c.want)
		})
	}
}

// A partition isn't whole while it is being moved to the broker.
func TestHoldingsFollowMetadata(t *testing.T) {
	n := newNodeDisk(t, "t-0")
	n.create(time.Hour, 2)
	s := n.open()
	n.move(3)
	checkHolding(t, s, "[] []")
	n.move(3, 1)
	checkHolding(t, s, "[] [0]")
	n.move()
	checkHolding(t, s, "[] []")
	n.append(0, &coordinator.PartitionRecord{PartitionID: 1, TopicID: heldTopicID, Replicas: []int32{1}})
	checkHolding(t, s, "waits")
	fixture.AwaitTick()
	n.writeLog("t-1", nil)
	checkHolding(t, s, "[] []")
}

// The log before the newest snapshot isn't read.
func TestHoldingsBeginAtSnapshot(t *testing.T) {
	n := newNodeDisk(t, "t-0")
	n.create(time.Hour, 1, 2)
	snapshot := filepath.Join(n.dir, "__cluster_metadata-0", fmt.Sprintf("%020d-0000000001.checkpoint", n.next))
	fixture.WriteFile(t, snapshot, n.metadata)
	n.metadata = testbatch.Values(t, 0, 1, "these", "tell", "nothing")
	n.append(0, &coordinator.PartitionRecord{PartitionID: 2, TopicID: heldTopicID, Replicas: []int32{3}})
	checkHolding(t, n.open(), "[1 2] []")
}

// A reader of a store that another process changes never finds a partition missing.
func TestHoldingsOfChangingStore(t *testing.T) {
	dirs := []string{t.TempDir(), t.TempDir()}
	writer, err := logstore.Open(dirs, teststore.WithoutTimers(logstore.Options{}))
	if err != nil {
		t.Fatal(err)
	}
	defer teststore.Close(t, writer)
	reader, err := logstore.Open(dirs, logstore.Options{ReadOnly: true, ByHand: true})
	if err != nil {
		t.Fatal(err)
	}
	defer teststore.Close(t, reader)
	changing, done := context.WithCancel(t.Context())
	var reading sync.WaitGroup
	reading.Go(func() {
		for changing.Err() == nil {
			if all, err := reader.Holdings(t.Context(), "t"); err != nil || all[0].Missing != nil {
				t.Errorf("got %v, %v", all, err)
				return
			}
		}
	})
	for range fixture.SoakSize(5, 200) {
		last := naming.TopicPartition{Topic: "t", Partition: 8}
		err := errors.Join(writer.CreateTopic("t", 4, nil), writer.GrowTopic("t", 8), writer.AddPartition(last),
			writer.DeletePartition(last), writer.DeleteTopic("t"))
		if err != nil {
			t.Error(err)
		}
	}
	done()
	reading.Wait()
}

// fleetingDisk shows a topic in the next listings of a directory, and deletes it after each.
type fleetingDisk struct {
	disk.OS
	writer   *logstore.Store
	dir      string
	listings int
}

func (d *fleetingDisk) ListDirs(name string) ([]disk.Info, error) {
	if name != d.dir || d.listings == 0 {
		return d.OS.ListDirs(name)
	}
	d.listings--
	created := asOtherProcess(func() error { return d.writer.CreateTopic("t", 4, nil) })
	entries, err := d.OS.ListDirs(name)
	fixture.AwaitTick()
	deleted := asOtherProcess(func() error { return d.writer.DeleteTopic("t") })
	return entries, errors.Join(created, err, deleted)
}

// asOtherProcess makes a change in another goroutine, because the check of the locks' order doesn't tell two stores apart.
func asOtherProcess(change func() error) error {
	done := make(chan error)
	go func() { done <- change() }()
	return <-done
}

// Several looks agree that the partitions of the second directory are missing, but each has seen another topic.
func TestHoldingsOfFleetingTopics(t *testing.T) {
	dirs := []string{t.TempDir(), t.TempDir()}
	writer, err := logstore.Open(dirs, teststore.WithoutTimers(logstore.Options{}))
	if err != nil {
		t.Fatal(err)
	}
	defer teststore.Close(t, writer)
	fleeting := &fleetingDisk{writer: writer, dir: dirs[0], listings: 10}
	reader, err := logstore.Open(dirs, logstore.Options{ReadOnly: true, ByHand: true, Disk: fleeting})
	if err != nil {
		t.Fatal(err)
	}
	defer teststore.Close(t, reader)
	if all, err := reader.Holdings(t.Context(), "t"); err != nil || all[0].Missing != nil || fleeting.listings > 0 {
		t.Errorf("got %v and %v, with %d listings left", all, err, fleeting.listings)
	}
}

// The marker file of raw/ counts no partition that raw/ doesn't show yet, or its reader would find that missing.
func TestRawMarkerWhileTopicGrows(t *testing.T) {
	s := teststore.Open(t, t.TempDir(), logstore.Options{})
	teststore.NewTopic(t, s, "t", nil)
	check := func() error {
		file, err := s.RootFile(layout.MarkerFile)
		if err != nil {
			return err
		}
		marker, err := layout.ParseStoreMetadata(file.Content)
		if err != nil {
			return err
		}
		_, err = s.FindPartition(naming.TopicPartition{Topic: "t", Partition: marker.Topics["t"].Partitions - 1})
		return err
	}
	growing, done := context.WithCancel(t.Context())
	var reading sync.WaitGroup
	reading.Go(func() {
		for growing.Err() == nil {
			if err := check(); err != nil {
				t.Error(err)
				return
			}
		}
	})
	for count := range int32(fixture.SoakSize(20, 200)) {
		if err := s.GrowTopic("t", count+2); err != nil {
			t.Error(err)
		}
	}
	done()
	reading.Wait()
}
