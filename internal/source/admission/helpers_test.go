package admission

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/source/recent"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/partitioner"
)

func named(t *testing.T, name string) partitioner.Partitioner {
	t.Helper()
	p, err := partitioner.Parse(name)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// written returns records that a partitioner has put into some partitions.
func written(t *testing.T, name string, keys, among int) (records []recent.Record) {
	t.Helper()
	p := named(t, name)
	for n := range keys {
		key := fmt.Appendf(nil, "%s-%d", name, n)
		records = append(records, recent.Record{Key: key, Partition: p.Partition(key, among, n*n/7%among)})
	}
	return records
}

func erased(records []recent.Record) []recent.Record {
	records = slices.Clone(records)
	for i := range records {
		records[i].IsTombstone = true
	}
	return records
}

// fakeTopic counts how often routers read it, and keeps what they say.
type fakeTopic struct {
	Topics
	records, oldest []recent.Record
	oldestErr       error
	// retained has the partitions with a record within the retention.
	retained []int
	err      error
	reads    int
	// deletes is set if the topic isn't compacted.
	deletes         bool
	awaitsRetention bool
	subjects        []string
	subjectErr      error
	said            []string
}

func (f *fakeTopic) Newest(context.Context, string, recent.Query) ([]recent.Record, error) {
	f.reads++
	return f.records, f.err
}

func (f *fakeTopic) Oldest(context.Context, string) ([]recent.Record, error) {
	return f.oldest, f.oldestErr
}

func (f *fakeTopic) HaveRecordsSince(_ context.Context, _ string, partitions []int, _ int64) (have []bool, _ error) {
	for _, n := range partitions {
		have = append(have, slices.Contains(f.retained, n))
	}
	return have, f.err
}

func (f *fakeTopic) router() *Router {
	f.Records = f
	f.Advice = Advice{Partitioner: "use", Partition: "choose one", Keep: "keep", Force: "force"}
	return f.NewRouter(Writer{
		Topic:      "t",
		Config:     func() config.Topic { return config.Topic{Compact: !f.deletes, AwaitsRetention: f.awaitsRetention} },
		HasSubject: func(subject string) (bool, error) { return slices.Contains(f.subjects, subject), f.subjectErr },
		Await:      func(read func(context.Context) error) error { return read(context.Background()) },
		Note:       func(message, _ string) { f.said = append(f.said, "note: "+message) },
		Warn:       func(message, detail string) { f.said = append(f.said, message+": "+detail) },
	})
}

// checkSaid checks that an error and the messages contain a text, or that there are none.
func (f *fakeTopic) checkSaid(t *testing.T, name string, err error, want string) {
	t.Helper()
	said := strings.Join(f.said, "\n")
	if err != nil {
		said += "error: " + err.Error()
	}
	if !strings.Contains(said, want) || want == "" && said != "" {
		t.Errorf("%s: got %q, want %q", name, said, want)
	}
}

// route routes a record in a topic with some partitions. The value "" makes it a tombstone.
func route(r format.Router, key, value string, partitions int) (int, error) {
	record := format.ProducerRecord{Key: []byte(key)}
	if value != "" {
		record.Value = []byte(value)
	}
	return r.Route(&record, format.Origin{}, partitions, 0)
}

// checkPlaces checks that a router puts keys where a partitioner does.
func checkPlaces(t *testing.T, name string, r format.Router, want string, partitions int) {
	t.Helper()
	for _, record := range written(t, want, 40, partitions) {
		if got, err := route(r, string(record.Key), "v", partitions); got != record.Partition || err != nil {
			t.Errorf("%s: %s goes to partition %d, not as with %s: %v", name, record.Key, got, want, err)
			return
		}
	}
}
