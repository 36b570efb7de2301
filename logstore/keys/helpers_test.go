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
	Topic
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
	return testTopic{Topic{New(p.Log, NewBudget(1<<20, disk.OS{}, ""))}, p, d.Env.Segments.Budget, t}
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
	l := p.List()
	defer l.Close()
	for l.Next() {
		if _, twice := listed[string(l.Key())]; twice {
			p.t.Errorf("%q is listed twice", l.Key())
		}
		_, loc, err := p.Find(l.Key())
		if err != nil {
			p.t.Fatal(err)
		}
		value, err := loc.ReadValue(nil)
		if err != nil {
			p.t.Fatal(err)
		}
		listed[string(l.Key())] = string(value)
	}
	if l.Err() != nil {
		p.t.Fatal(l.Err())
	}
	return listed
}
