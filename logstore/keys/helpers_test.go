package keys

import (
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testlog"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/produce"
	"klogfs/logstore/segment"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// testTopic is a topic with one partition. Decoded batches may occupy 8 MiB.
type testTopic struct {
	Stored
	*produce.Producer
	budget *batch.Budget
	t      *testing.T
}

func newTopic(t *testing.T, config map[string]string) testTopic {
	t.Helper()
	d := testlog.NewDir(t.TempDir(), true)
	d.Topics["t"] = layout.Topic{Config: config}
	d.Env.Segments = segment.NewShared(disk.OS{}, time.Now, segment.Limits{Files: 10, Indexes: 1 << 20, Decoded: 1 << 20, Budget: 8 << 20})
	p := produce.New(d.Open(t, naming.TopicPartition{Topic: "t"}))
	return testTopic{Stored{NewFollower(p.Log, NewBudget(1<<20, disk.OS{}, ""), false)}, p, d.Env.Segments.Budget, t}
}

// put appends a record. A value of nil is a tombstone.
func (p testTopic) put(key string, value []byte) {
	p.t.Helper()
	if _, err := p.Append(format.ProducerRecord{Timestamp: -1, Key: []byte(key), Value: value}); err != nil {
		p.t.Fatal(err)
	}
}

// list returns the listed keys and their values.
func (p testTopic) list() map[string]string {
	p.t.Helper()
	listed := map[string]string{}
	names, err := listAll(p.t, p.Stored)
	if err != nil {
		p.t.Fatal(err)
	}
	for _, key := range names {
		if _, twice := listed[key]; twice {
			p.t.Errorf("%q is listed twice", key)
		}
		_, loc, err := p.Find([]byte(key))
		if err != nil {
			p.t.Fatal(err)
		}
		value, err := loc.ReadValue(nil)
		if err != nil {
			p.t.Fatal(err)
		}
		listed[key] = string(value)
	}
	return listed
}

// listAll returns the keys that are listed before the end or an error.
func listAll(t *testing.T, topic Stored) (names []string, _ error) {
	l, err := topic.List()
	if err != nil {
		return nil, err
	}
	defer l.Close()
	for {
		if more, err := l.Next(t.Context()); !more {
			return names, err
		}
		names = append(names, string(l.Key()))
	}
}

func (p testTopic) startList() *List {
	p.t.Helper()
	l, err := p.List()
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(l.Close)
	return l
}

// next is like List.Next, but reports an error.
func next(t *testing.T, l *List) bool {
	more, err := l.Next(t.Context())
	if err != nil {
		t.Error(err)
	}
	return more
}
