package local

import (
	"bytes"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/internal/source"
	"klogfs/internal/source/activity"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
)

// sampleByName returns the partitions of a sample that has commits.
func sampleByName(t *testing.T, m *Store) map[string]activity.Partition {
	t.Helper()
	parts := map[string]activity.Partition{}
	fixture.Eventually(t, func() bool {
		s, err := m.Sample(t.Context())
		if err != nil || len(s.Problems) > 0 {
			t.Fatal(err, s.Problems)
		}
		for _, p := range s.Partitions {
			parts[fmt.Sprint(p.Topic, "-", p.Number)] = p
		}
		return s.HasCommits
	})
	return parts
}

// TestSampleCountsAddedBytes checks the bytes that the writer of a store counts, and those that another process finds,
// while segments are rolled and deleted.
func TestSampleCountsAddedBytes(t *testing.T) {
	dir := t.TempDir()
	store := teststore.Open(t, dir, logstore.Options{})
	p := teststore.NewTopic(t, store, "t", nil)
	teststore.Put(t, p, "k", "before")
	own, other := New(store), New(teststore.Open(t, dir, logstore.Options{ReadOnly: true}))
	before := p.Bytes()
	for round := range 3 {
		for range round + 1 {
			teststore.Put(t, p, "k", "old segment")
			teststore.Roll(t, p)
			teststore.Put(t, p, "k", "new segment")
		}
		all := store.Appends().Bytes.Load()
		if got := sampleByName(t, own)["t-0"]; got.AddedBytes != all || got.End != p.EndOffset() || got.Bytes != p.Bytes() {
			t.Errorf("the writer has %+v, want %d added bytes", got, all)
		}
		fixture.Eventually(t, func() bool { return sampleByName(t, other)["t-0"].End == p.EndOffset() })
		if got := sampleByName(t, other)["t-0"]; got.AddedBytes != all-before {
			t.Errorf("the reader has %+v, want %d added bytes", got, all-before)
		}
		if _, err := p.DeleteRecords(p.EndOffset() - 1); err != nil {
			t.Fatal(err)
		}
	}
}

// TestSampleOfBroker compares samples and records with what a broker has answered.
func TestSampleOfBroker(t *testing.T) {
	truth := fixture.Unpack(t, "truth")
	m := New(teststore.Open(t, fixture.Unpack(t, "logs"), logstore.Options{ReadOnly: true}))
	parts := sampleByName(t, m)
	if parts["compacted-0"].CleanedTo == 0 || parts["times-0"].CleanedTo != 0 {
		t.Errorf("only the first is compacted:\n%+v\n%+v", parts["compacted-0"], parts["times-0"])
	}
	for _, name := range []string{"codec-zstd-0", "compacted-0", "txn-0", "trimmed-0", "empty-0"} {
		want := []activity.Record{}
		for _, r := range fixture.Lines[fixture.Record](t, filepath.Join(truth, name+".read_uncommitted.jsonl")) {
			if key, value := fixture.Bytes(t, r.Key), fixture.Bytes(t, r.Value); r.Offset >= parts[name].End-source.NewestOffsets {
				newer := activity.Record{Offset: r.Offset, Timestamp: r.Timestamp, Key: key, Value: value[:min(len(value), activity.MaxPreview)], ValueBytes: int64(len(value))}
				want = append([]activity.Record{newer}, want...)
			}
		}
		got, err := m.Newest(t.Context(), teststore.ParsePartition(t, name))
		if diff := cmp.Diff(want, got); err != nil || diff != "" || len(got) == 0 != (name == "empty-0") {
			t.Errorf("%s: %d records, %v (-want +got):\n%s", name, len(got), err, diff)
		}
	}
}

func TestNewestRecordsAreBounded(t *testing.T) {
	store := teststore.Open(t, t.TempDir(), logstore.Options{})
	p := teststore.NewTopic(t, store, "t", map[string]string{"max.message.bytes": "10000000"})
	appendAndRead := func(size int) []activity.Record {
		if _, err := p.Append(format.ProducerRecord{Key: bytes.Repeat([]byte("k"), 1000), Value: make([]byte, size)}); err != nil {
			t.Fatal(err)
		}
		records, err := New(store).Newest(t.Context(), p.TopicPartition())
		if err != nil {
			t.Fatal(err)
		}
		return records
	}
	appendAndRead(source.NewestBytes / 2)
	appendAndRead(source.NewestBytes / 2)
	if got := appendAndRead(source.NewestBytes / 2); len(got) != 2 || len(got[0].Key) != activity.MaxPreview || len(got[0].Value) != activity.MaxPreview {
		t.Errorf("got %d records, want the beginnings of 2", len(got))
	}
	if got := appendAndRead(source.NewestBytes + 1); len(got) != 1 || got[0].Value != nil || !strings.Contains(got[0].Error, "too large") {
		t.Errorf("got %+v for a large record", got)
	}
}

// countingDisk counts how often files are opened.
type countingDisk struct {
	disk.OS
	opens *atomic.Int64
}

func (d countingDisk) Open(name string) (disk.File, error) {
	d.opens.Add(1)
	return d.OS.Open(name)
}

// TestSampleOpensNoIdleLog has more partitions than open files, as a broker usually has.
func TestSampleOpensNoIdleLog(t *testing.T) {
	dir, counted := t.TempDir(), countingDisk{opens: new(atomic.Int64)}
	store := teststore.Open(t, dir, logstore.Options{})
	for i := range 8 {
		teststore.Put(t, teststore.NewTopic(t, store, fmt.Sprint("t", i), nil), "k", "v")
	}
	m := New(teststore.Open(t, dir, logstore.Options{ReadOnly: true, Disk: counted, MaxOpenFiles: 2}))
	fixture.Eventually(t, func() bool { // recent modification times aren't trusted
		before := counted.opens.Load()
		sampleByName(t, m)
		return counted.opens.Load() == before
	})
	teststore.Put(t, teststore.Partition(t, store, "t3-0"), "k", "v")
	fixture.Eventually(t, func() bool { return sampleByName(t, m)["t3-0"].End == 2 })
}
