package logstore_test

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/produce"
)

// TestTopicLog checks that each line goes to the partition of its key, in order. If a request has
// an invalid line, none is appended.
func TestTopicLog(t *testing.T) {
	s := teststore.Open(t, "/logs", logstore.Options{Disk: memdisk.New()})
	if err := s.CreateTopic("t", 5, nil); err != nil {
		t.Fatal(err)
	}
	log, err := s.TopicLog("t")
	if err != nil {
		t.Fatal(err)
	}
	w, want := produce.NewLineWriter(log, format.TSV), make([]strings.Builder, 5)
	var request strings.Builder
	for i := range 40_000 { // enough for several goroutines
		line := fmt.Sprintf("key %d\tvalue %d\n", i*7919%1000, i)
		request.WriteString(line)
		key, _, _ := strings.Cut(line, "\t")
		want[produce.PartitionForKey([]byte(key), 5)].WriteString(line)
	}
	all := request.String()
	_, err = w.Write([]byte(all + "bad\n"))
	if !errors.Is(err, format.ErrInvalidLine) || log.Refused() == nil || log.Refused().Line != 40_001 || log.Refused().From != 1 {
		t.Errorf("a bad line: %v, %+v", err, log.Refused())
	}
	for pos := 0; pos < len(all); {
		n, err := w.Write([]byte(all[pos:min(pos+700_001, len(all))]))
		if err != nil {
			t.Fatal(err)
		}
		pos += n
	}
	for i, p := range log.Partitions() {
		if teststore.Text(t, p, format.TSV) != want[i].String() {
			t.Errorf("%s has other records", p.Name())
		}
	}
	if err := s.DeleteTopic("t"); err != nil {
		t.Fatal(err)
	}
	if err := s.CreateTopic("t", 1, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write([]byte("k\tv\n")); !errors.Is(err, layout.ErrDeleted) || !log.Deleted() {
		t.Errorf("a deleted topic: %v", err)
	}
}

// TestKeylessRecords checks that records without a key go to the same partition until there are
// enough for a batch, and that all partitions get some.
func TestKeylessRecords(t *testing.T) {
	s := teststore.Open(t, "/logs", logstore.Options{Disk: memdisk.New()})
	if err := s.CreateTopic("t", 4, nil); err != nil {
		t.Fatal(err)
	}
	log, err := s.TopicLog("t")
	if err != nil {
		t.Fatal(err)
	}
	const size = 1 << 10
	line, changes, last := []byte(strings.Repeat("x", size-1)+"\n"), 0, -1
	for range 50 * produce.BatchBytes / size {
		before := make([]int64, 4)
		for i, p := range log.Partitions() {
			before[i] = p.EndOffset()
		}
		if _, err := produce.NewLineWriter(log, format.Values).Write(line); err != nil {
			t.Fatal(err)
		}
		for i, p := range log.Partitions() {
			if p.EndOffset() != before[i] && i != last {
				last = i
				changes++
			}
		}
	}
	if changes != 50 {
		t.Errorf("%d changes of the partition, want 50: one for every %d bytes", changes, produce.BatchBytes)
	}
	for _, p := range log.Partitions() {
		if p.EndOffset() == 0 {
			t.Errorf("%s got nothing", p.Name())
		}
	}
}

// TestKeysOfBroker compares the keys of compacted topics with the newest records in their logs.
func TestKeysOfBroker(t *testing.T) {
	s := teststore.Open(t, fixture.Unpack(t, "logs"), logstore.Options{})
	for _, name := range []string{"compacted", "compacted-zstd", "__consumer_offsets"} {
		log, want := teststore.TopicLog(t, s, name), map[string]string{}
		if !log.Compacted() {
			t.Errorf("%s is not known to be compacted", name)
		}
		for _, p := range log.Partitions() {
			for o := p.Offsets(0); o.Next(); {
				l, err := p.Locate(o.Offset())
				if err != nil {
					t.Fatal(err)
				}
				r, err := l.ReadRecord()
				if err != nil {
					t.Fatal(err)
				}
				if r.Value != nil {
					want[string(r.Key)] = string(r.Value)
				} else {
					delete(want, string(r.Key))
				}
			}
		}
		if got := teststore.ListKeys(t, log); !maps.Equal(got, want) || len(want) == 0 {
			t.Errorf("%s: %s", name, cmp.Diff(want, got))
		}
	}
	if teststore.TopicLog(t, s, "edge").Compacted() {
		t.Error("edge counts as compacted")
	}
}

// TestKeysOfPartialTopic checks that a broker's topic has keys even if the broker doesn't have the first
// partition.
func TestKeysOfPartialTopic(t *testing.T) {
	dir := fixture.Unpack(t, "logs")
	s := teststore.Open(t, dir, logstore.Options{})
	want := teststore.ListKeys(t, teststore.TopicLog(t, s, "compacted"))
	teststore.Close(t, s)
	if err := os.Rename(filepath.Join(dir, "compacted-0"), filepath.Join(dir, "compacted-2")); err != nil {
		t.Fatal(err)
	}
	s = teststore.Open(t, dir, logstore.Options{})
	if diff := cmp.Diff(want, teststore.ListKeys(t, teststore.TopicLog(t, s, "compacted"))); diff != "" {
		t.Error(diff)
	}
}

// TestKeyInSeveralPartitions checks that a key has the value with the latest timestamp, or among those the one in the partition of
// its hash. It is deleted in all partitions.
func TestKeyInSeveralPartitions(t *testing.T) {
	s := teststore.Open(t, "/logs", logstore.Options{Disk: memdisk.New()})
	if err := s.CreateTopic("t", 3, map[string]string{"cleanup.policy": "compact"}); err != nil {
		t.Fatal(err)
	}
	log, key := teststore.TopicLog(t, s, "t"), []byte("k")
	home := produce.PartitionForKey(key, 3)
	second, third := (home+1)%3, (home+2)%3
	for _, step := range []struct {
		partition int
		timestamp int64
		shown     int
	}{{second, 20, second}, {third, 30, third}, {home, 10, third}, {home, 30, home}, {second, 40, second}} {
		record := format.ProducerRecord{Timestamp: step.timestamp, Key: key, Value: fmt.Append(nil, "in ", step.partition)}
		if _, err := log.Partitions()[step.partition].Append(record); err != nil {
			t.Fatal(err)
		}
		if got := teststore.ListKeys(t, log); len(got) != 1 || got["k"] != fmt.Sprint("in ", step.shown) {
			t.Errorf("after %+v: got %v", step, got)
		}
	}
	if err := log.DeleteKey(key); err != nil {
		t.Fatal(err)
	}
	if got := teststore.ListKeys(t, log); len(got) != 0 {
		t.Errorf("%v is deleted", got)
	}
}

// TestKeysOnDisk checks that an index of keys without room in memory works on any disk.
func TestKeysOnDisk(t *testing.T) {
	s := teststore.Open(t, "/logs", logstore.Options{Disk: memdisk.New(), KeyMemory: 1})
	offset := teststore.Put(t, teststore.NewTopic(t, s, "t", teststore.Compacted()), "k", "v")
	if _, l, err := teststore.TopicLog(t, s, "t").FindKey([]byte("k")); err != nil || l.Offset != offset {
		t.Errorf("found %+v, %v", l, err)
	}
}

// TestTopicLogAfterDeletion checks that all writers of a topic share one TopicLog, also after one of
// its partitions was deleted.
func TestTopicLogAfterDeletion(t *testing.T) {
	s := teststore.Open(t, t.TempDir(), logstore.Options{})
	if err := s.CreateTopic("t", 3, nil); err != nil {
		t.Fatal(err)
	}
	before, err := s.TopicLog("t")
	if err != nil {
		t.Fatal(err)
	}
	if err := s.DeletePartition(naming.TopicPartition{Topic: "t", Partition: 2}); err != nil {
		t.Fatal(err)
	}
	if after, err := s.TopicLog("t"); err != nil || after != before {
		t.Errorf("there is another TopicLog, %v", err)
	}
}

// TestCloseWithFirstKeys closes a store while the keys of a topic are read for the first time.
func TestCloseWithFirstKeys(t *testing.T) {
	for range 30 {
		s := teststore.Open(t, "/log", logstore.Options{Disk: memdisk.New()})
		if err := s.CreateTopic("t", 10, teststore.Compacted()); err != nil {
			t.Fatal(err)
		}
		log, read := teststore.TopicLog(t, s, "t"), make(chan struct{})
		go func() {
			defer close(read)
			log.KeysStatus()
		}()
		teststore.Close(t, s)
		<-read
	}
}
