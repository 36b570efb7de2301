package clean

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testlog"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// testStore has logs in one log directory, and a cleaner for them.
type testStore struct {
	now     int64
	dir     *logdir.Dir
	env     *partition.Env
	logs    []*Compactor
	cleaner *Cleaner
	output  fixture.Buffer // of the logger
}

func newStore(t testing.TB, d disk.FS, dir string) *testStore {
	t.Helper()
	s := &testStore{now: 1_800_000_000_000}
	log := slog.New(slog.NewTextHandler(&s.output, nil))
	s.dir = logdir.New(d, log, dir)
	s.dir.Own = true
	s.env = testlog.NewEnv(d, log, func() time.Time { return time.UnixMilli(s.now) })
	s.env.Topic = func(string) (layout.Topic, bool) { return layout.Topic{AllCleaned: true}, true }
	s.env.WriteCheckpoints = func(d *logdir.Dir) error {
		return d.WriteCheckpoints(func(c *logdir.Checkpoints) {
			for _, l := range s.logs {
				c.RecoveryPoints[l.TopicPartition()], c.LogStarts[l.TopicPartition()] = l.CheckpointOffsets()
			}
		})
	}
	s.env.AllowGaps = func(from map[*partition.Log]int64) error {
		for l, offset := range from {
			l.RecordCleaned(offset)
		}
		return nil
	}
	s.cleaner = New(s.env, nil)
	return s
}

// memStore returns a testStore in memory.
func memStore(t testing.TB) *testStore {
	t.Helper()
	d := memdisk.New()
	if err := d.Mkdir("/log"); err != nil {
		t.Fatal(err)
	}
	return newStore(t, d, "/log")
}

// testLog is a log with records.
type testLog struct {
	*Compactor
	t testing.TB
}

// newLog creates a log of a compacted topic, which has a few records in each segment. The
// configuration consists of keys and values.
func (s *testStore) newLog(t testing.TB, topic string, configuration ...string) testLog {
	t.Helper()
	own := map[string]string{"cleanup.policy": "compact", "segment.bytes": "1000", "file.delete.delay.ms": "0"}
	for i := 0; i < len(configuration); i += 2 {
		own[configuration[i]] = configuration[i+1]
	}
	log := partition.New(s.env, naming.TopicPartition{Topic: topic}, s.dir, testlog.Observer{})
	c := config.NewTopic(nil, own, batch.CodecNone)
	log.Env.Config.Store(&c)
	if err := log.CreateNew(layout.NewUUID()); err != nil {
		t.Fatal(err)
	}
	l := testLog{s.cleaner.Compactor(log), t}
	s.logs = append(s.logs, l.Compactor)
	t.Cleanup(func() {
		if err := log.Close(); err != nil {
			t.Errorf("close %s: %v", log.Name(), err)
		}
	})
	return l
}

func (l testLog) append(records ...format.ProducerRecord) {
	l.t.Helper()
	if _, err := produce.New(l.Log).Append(records...); err != nil {
		l.t.Fatal(err)
	}
}

// put appends a record. The value "-" stands for a tombstone.
func (l testLog) put(key, value string) {
	l.t.Helper()
	l.putAt(-1, key, value)
}

func (l testLog) putAt(timestamp int64, key, value string) {
	l.t.Helper()
	r := format.ProducerRecord{Timestamp: timestamp, Key: []byte(key), Value: []byte(value)}
	if value == "-" {
		r.Value = nil
	}
	l.append(r)
}

// roll begins a new segment, unless the active one is empty.
func (l testLog) roll() {
	l.t.Helper()
	if err := l.Roll(); err != nil {
		l.t.Fatal(err)
	}
}

// compact cleans all records.
func (l testLog) compact() Result {
	l.t.Helper()
	l.roll()
	r, err := l.Compact(l.t.Context())
	if err != nil {
		l.t.Fatal(err)
	}
	return r
}

// records returns the undamaged records, such as "3:key=value 4:key=-".
func (l testLog) records() string {
	l.t.Helper()
	var all []string
	for r, err := range l.Records(l.LogStartOffset()) {
		if batch.IsCorruption(err) {
			continue
		}
		if err != nil {
			l.t.Fatal(err)
		}
		value := string(r.Value)
		if r.Value == nil {
			value = "-"
		}
		all = append(all, fmt.Sprintf("%d:%s=%s", r.Offset, r.Key, value))
	}
	return strings.Join(all, " ")
}
