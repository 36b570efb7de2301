package recent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// countingSource counts the reads of a store, which fail while err is set.
type countingSource struct {
	source.Source
	store *logstore.Store
	reads int
	err   error
}

func newSource(t *testing.T) *countingSource {
	t.Helper()
	store := teststore.Open(t, t.TempDir(), logstore.Options{})
	return &countingSource{Source: local.New(store), store: store}
}

func (s *countingSource) Watch(topics source.Topics) source.Watcher {
	s.reads++
	if s.err != nil {
		return s
	}
	return s.Source.Watch(topics)
}

func (s *countingSource) Logs(context.Context) ([]source.State, error) { return nil, s.err }

// fill creates the topic t, and gives each partition records whose keys have a prefix and their offset.
func (s *countingSource) fill(t *testing.T, partitions, records int, prefix string) {
	t.Helper()
	if err := s.CreateTopic(t.Context(), "t", int32(partitions), nil); err != nil {
		t.Fatal(err)
	}
	for i := range partitions {
		p := teststore.Partition(t, s.store, fmt.Sprint("t-", i))
		for n := range records {
			teststore.Put(t, p, fmt.Sprint(prefix, n), "v")
		}
	}
}

// Only the ends of some partitions are read, among them the last partition.
func TestFewRecords(t *testing.T) {
	s := newSource(t)
	s.fill(t, 20, 40, "")
	records, err := NewReader(s).Newest(t.Context(), "t", Query{NeedsKeys: true})
	if err != nil || len(records) != mostPartitions*firstOffsets {
		t.Fatalf("got %d records, %v", len(records), err)
	}
	first, last := records[0], records[len(records)-1]
	if got := fmt.Sprintf("%d %s, %d %s", first.Partition, first.Key, last.Partition, last.Key); got != "0 8, 19 39" {
		t.Errorf("the first and the last record are %s", got)
	}
}

// Keys are found behind tombstones, up to a limit, even if the last records were read before.
func TestGoesBackForKeys(t *testing.T) {
	for tombstones, want := range map[int]int{mostOffsets - 3: 3, mostOffsets: 0} {
		s := newSource(t)
		s.fill(t, 1, 3, "")
		_, err := teststore.Partition(t, s.store, "t-0").Append(slices.Repeat([]format.ProducerRecord{{Timestamp: -1, Key: []byte("k")}}, tombstones)...)
		if err != nil {
			t.Fatal(err)
		}
		r := NewReader(s)
		if _, err := r.Newest(t.Context(), "t", Query{}); err != nil {
			t.Fatal(err)
		}
		records, err := r.Newest(t.Context(), "t", Query{NeedsKeys: true})
		if err != nil || len(records) != firstOffsets+want {
			t.Errorf("behind %d tombstones: got %d records, %v", tombstones, len(records), err)
		}
	}
}

func TestLongKeys(t *testing.T) {
	s := newSource(t)
	s.fill(t, 1, 3, strings.Repeat("k", 2*mostKeyBytes))
	records, err := NewReader(s).Newest(t.Context(), "t", Query{NeedsKeys: true})
	if err != nil || len(records) != 1 {
		t.Errorf("got %d records, %v", len(records), err)
	}
}

// A topic is read again only if it is a new one, or the caller depends on a new answer. A denial is no error.
func TestReadsOnce(t *testing.T) {
	s := newSource(t)
	s.fill(t, 1, 1, "old")
	r := NewReader(s)
	check := func(step string, since time.Time, reads int, want string) {
		t.Helper()
		records, err := r.Newest(t.Context(), "t", Query{NeedsKeys: true, Since: since})
		got := fmt.Sprint(err)
		for _, record := range records {
			got += " " + string(record.Key)
		}
		if got != want || s.reads != reads {
			t.Errorf("%s: got %q after %d reads, want %q after %d", step, got, s.reads, want, reads)
		}
		r.topic(topicEnd{name: "t"}).expiry = time.Now().Add(time.Hour) // however slow the test is
	}
	begun := time.Now()
	check("first", time.Time{}, 1, "<nil> old0")
	check("again", begun, 1, "<nil> old0")
	if err := s.DeleteTopic(t.Context(), "t"); err != nil {
		t.Fatal(err)
	}
	s.fill(t, 1, 1, "new")
	check("created again", time.Time{}, 2, "<nil> new0")

	s.err = errors.New("outage")
	check("outage", time.Now(), 3, "outage")
	check("value after the outage", time.Time{}, 3, "outage")
	s.err = partition.ErrOffline
	check("damage", time.Now(), 4, "<nil>")
	s.err = source.ErrDenied
	check("tombstone after the outage", begun, 5, "<nil>")
	check("denied", time.Now(), 5, "<nil>")
}

// After Prepare, the records are those from before the writer's own, and the source is asked only once.
func TestPrepare(t *testing.T) {
	s := newSource(t)
	s.fill(t, 1, 1, "theirs")
	r := NewReader(s)
	r.Prepare(t.Context(), "t")
	early := r.early.Load()
	<-early.done
	early.answered = time.Now().Add(time.Hour) // however slow the test is
	teststore.Put(t, teststore.Partition(t, s.store, "t-0"), "own", "v")
	records, err := r.Newest(t.Context(), "t", Query{NeedsKeys: true})
	if err != nil || len(records) != 1 || s.reads != 1 {
		t.Errorf("got %+v after %d reads, %v", records, s.reads, err)
	}
}

// electing is a source whose first reads find no leader.
type electing struct{ *countingSource }

func (s electing) Watch(topics source.Topics) source.Watcher {
	s.err = nil
	if s.reads < 2 {
		s.err = layout.ErrUnavailable
	}
	return s.countingSource.Watch(topics)
}

// A writer that needs the newest records waits for the leaders of a new topic.
func TestWaitsForLeaders(t *testing.T) {
	s := newSource(t)
	s.fill(t, 1, 3, "k")
	found, err := NewReader(electing{s}).readWithin(t.Context(), true, "t", search{})
	if err != nil || len(found.records) != 3 {
		t.Errorf("got %d records, %v", len(found.records), err)
	}
}
