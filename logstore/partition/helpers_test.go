package partition

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// testNow is the time in all tests, in milliseconds since 1970.
const testNow = 1_800_000_000_000

// testStore has the logs of a log directory, and does for them what a store does.
type testStore struct {
	env    *Env
	dir    *logdir.Dir
	topic  config.Topic
	logs   map[naming.TopicPartition]*Log
	output *fixture.Buffer // of the logger
}

// options are those of a testStore. Their zero values are good for most tests.
type options struct {
	disk      disk.FS
	isolation txn.Isolation
	topic     map[string]string // the configuration of all topics
	readOnly  bool
	adopted   bool // whether a broker created the topics
}

// openStore opens a log directory. It belongs to a broker if it has a file meta.properties. A test
// that doesn't close the store simulates a crash.
func openStore(t testing.TB, dir string, opts options) *testStore {
	t.Helper()
	if opts.disk == nil {
		opts.disk = disk.OS{}
	}
	s := &testStore{topic: config.NewTopic(nil, opts.topic, batch.CodecNone), logs: map[naming.TopicPartition]*Log{}, output: new(fixture.Buffer)}
	log := slog.New(slog.NewTextHandler(s.output, &slog.HandlerOptions{Level: slog.LevelDebug}))
	if _, err := opts.disk.Stat(dir); err != nil {
		if err := opts.disk.Mkdir(dir); err != nil {
			t.Fatal(err)
		}
	}
	s.dir = logdir.New(opts.disk, log, dir)
	s.dir.ReadCheckpoints(func(path string, err error) {
		if err != nil {
			t.Errorf("%s: %v", path, err)
		}
	})
	_, foreign := opts.disk.Stat(filepath.Join(dir, layout.MetaPropertiesFile))
	s.dir.Own = foreign != nil && !opts.readOnly
	clean := filepath.Join(dir, layout.CleanShutdownFile)
	if _, err := opts.disk.Stat(clean); err == nil && s.dir.Own {
		s.dir.Clean.Store(true)
		if err := opts.disk.Remove(clean); err != nil {
			t.Fatal(err)
		}
	}
	s.env = &Env{
		Segments: segment.NewShared(opts.disk, func() time.Time { return time.UnixMilli(testNow) }, segment.Limits{
			Files: 100, Indexes: 1 << 20, Decoded: 1 << 20, Budget: 64 << 20,
		}),
		Log: log, Isolation: opts.isolation, Removed: new(RemovalCounters), Done: make(chan struct{}),
		Topic:            func(string) (layout.Topic, bool) { return layout.Topic{Adopted: opts.adopted}, true },
		HasWriter:        func(*logdir.Dir) bool { return true },
		FlushLater:       func(*Log) {},
		WriteCheckpoints: s.writeCheckpoints,
	}
	return s
}

func (s *testStore) writeCheckpoints(d *logdir.Dir) error {
	return d.WriteCheckpoints(func(c *logdir.Checkpoints) {
		for tp, p := range s.logs {
			var start int64
			if c.RecoveryPoints[tp], start = p.CheckpointOffsets(); start > 0 {
				c.LogStarts[tp] = start
			}
		}
	})
}

func closeStore(t testing.TB, s *testStore) {
	t.Helper()
	s.env.Closed.Store(true)
	close(s.env.Done)
	for _, p := range s.logs {
		if err := p.Close(); err != nil {
			t.Fatalf("close %s: %v", p.Name(), err)
		}
	}
	if !s.dir.Own {
		return
	}
	clean := filepath.Join(s.dir.Path, layout.CleanShutdownFile)
	if err := errors.Join(s.writeCheckpoints(s.dir), layout.ReplaceFile(s.env.Segments.Disk, clean, []byte("{}"))); err != nil {
		t.Fatal(err)
	}
}

// ignoreChanges is an Observer.
type ignoreChanges struct{}

func (ignoreChanges) Appended(*segment.Segment, int64, []segment.Batch) {}
func (ignoreChanges) Sealed(*segment.Segment)                           {}
func (ignoreChanges) Retired(*segment.Segment)                          {}

// log returns the log of a partition such as t-0, with all changes of a broker. If there is none, it
// creates one.
func (s *testStore) log(t testing.TB, name string) *Log {
	t.Helper()
	tp, err := layout.ParseTopicPartition(name)
	if err != nil {
		t.Fatal(err)
	}
	p := s.logs[tp]
	if p == nil || p.Deleted() {
		p = New(s.env, tp, s.dir, ignoreChanges{})
		p.Env.Config.Store(&s.topic)
		s.logs[tp] = p
		if _, err := p.Env.Disk.Stat(p.Env.Dir); err != nil {
			if err := p.CreateNew(layout.NewUUID()); err != nil {
				t.Fatal(err)
			}
		} else {
			p.RestoreOffsets()
			p.Open()
		}
	}
	if err := errors.Join(p.Offline(), p.Refresh()); err != nil {
		t.Fatal(err)
	}
	return p
}

// newBatch returns a batch without offsets.
func newBatch(t testing.TB, opts batch.BuilderOptions, timestamp int64, values ...string) []byte {
	t.Helper()
	return testbatch.New(t, opts, func(b *batch.Builder) {
		for _, v := range values {
			b.AppendValue(timestamp, []byte(v))
		}
	})
}

// put appends a batch of records with these values.
func put(t testing.TB, p *Log, values ...string) {
	t.Helper()
	putAt(t, p, testNow, values...)
}

func putAt(t testing.TB, p *Log, timestamp int64, values ...string) {
	t.Helper()
	if err := tryPut(t, p, timestamp, values...); err != nil {
		t.Fatal(err)
	}
}

func tryPut(t testing.TB, p *Log, timestamp int64, values ...string) error {
	t.Helper()
	raw := newBatch(t, batch.BuilderOptions{}, timestamp, values...)
	_, err := p.AppendBatches(raw, []segment.Batch{{Size: len(raw), Records: int64(len(values)), MaxTimestamp: timestamp}}, testNow)
	return err
}

// text returns the values of all records, a line each.
func text(t testing.TB, p *Log) string {
	t.Helper()
	var all strings.Builder
	for r, err := range p.Records(0) {
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&all, "%s\n", r.Value)
	}
	return all.String()
}

func value(t testing.TB, p *Log, offset int64) string {
	t.Helper()
	l, err := p.Locate(offset)
	if err != nil {
		t.Fatalf("locate %d: %v", offset, err)
	}
	b, err := l.ReadValue(nil)
	if err != nil {
		t.Fatalf("read %d: %v", offset, err)
	}
	return string(b)
}

// takeOver makes the log directory of a broker our own.
func takeOver(t testing.TB, dir string) {
	t.Helper()
	if err := os.Remove(filepath.Join(dir, layout.MetaPropertiesFile)); err != nil {
		t.Fatal(err)
	}
}
