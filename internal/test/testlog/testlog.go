// Package testlog opens logs of partitions for tests that need no store.
package testlog

import (
	"log/slog"
	"os"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
)

// Dir is a log directory.
type Dir struct {
	Env *partition.Env
	// Topics has the metadata of the topics.
	Topics map[string]layout.Topic

	dir *logdir.Dir
}

// NewEnv returns what logs on a disk share. There are no topics, no checkpoints are written, and brokers are running.
func NewEnv(d disk.FS, log *slog.Logger, now func() time.Time) *partition.Env {
	limits := segment.Limits{Files: 100, Indexes: 1 << 20, Decoded: 1 << 20, Budget: 64 << 20}
	return &partition.Env{
		Segments: segment.NewShared(d, now, limits), Log: log, Removed: new(partition.RemovalCounters), Done: make(chan struct{}),
		Topic:            func(string) (layout.Topic, bool) { return layout.Topic{}, false },
		HasWriter:        func(*logdir.Dir) bool { return true },
		FlushLater:       func(*partition.Log) {},
		WriteCheckpoints: func(*logdir.Dir) error { return nil },
	}
}

// Observer ignores all changes of a log.
type Observer struct{}

// Appended does nothing.
func (Observer) Appended(*segment.Segment, int64, []segment.Batch) {}

// Sealed does nothing.
func (Observer) Sealed(*segment.Segment) {}

// Retired does nothing.
func (Observer) Retired(*segment.Segment) {}

// NewDir returns the log directory at a path. If own is true, its logs may be written.
func NewDir(path string, own bool) *Dir {
	log := slog.New(slog.DiscardHandler)
	d := &Dir{Env: NewEnv(disk.OS{}, log, time.Now), Topics: map[string]layout.Topic{}, dir: logdir.New(disk.OS{}, log, path)}
	d.dir.Own = own
	d.Env.Topic = func(name string) (layout.Topic, bool) {
		topic, ok := d.Topics[name]
		return topic, ok
	}
	return d
}

// Open opens the log of a partition, and creates it if it has no directory.
func (d *Dir) Open(t testing.TB, tp naming.TopicPartition) *partition.Log {
	t.Helper()
	log := d.Log(tp, Observer{})
	d.OpenLog(t, log)
	return log
}

// Log returns the log of a partition. OpenLog opens it.
func (d *Dir) Log(tp naming.TopicPartition, o partition.Observer) *partition.Log {
	return partition.New(d.Env, tp, d.dir, o)
}

// OpenLog is like Open for a log that Log has returned.
func (d *Dir) OpenLog(t testing.TB, log *partition.Log) {
	t.Helper()
	topic := d.Topics[log.TopicPartition().Topic]
	effective := config.NewTopic(nil, topic.Config, batch.CodecNone)
	log.Env.Config.Store(&effective)
	if _, err := os.Stat(log.Env.Dir); err == nil {
		log.Open()
	} else if err := log.CreateNew(topic.ID); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = log.Drop() }) // the directory is temporary
}
