package mounted

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"sync"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
)

// statusAge is how long a destination uses a topic's configuration and partitions without reading them again.
const statusAge = 5 * time.Second

// destination is a topic whose partitions take records through their files.
type destination struct {
	m     *Mount
	topic string
	// isForced is set by Force.
	isForced bool

	mu      sync.Mutex
	read    time.Time // when the status was read
	config  *config.Topic
	logs    []produce.Log // each is a *partitionWriter
	offline []string
	keyless produce.Sticky
}

var (
	_ source.LineLog        = (*partitionWriter)(nil)
	_ source.PreparedTarget = (*destination)(nil)
)

// OpenDestination implements source.Source. It returns ErrReadOnly if the mount itself takes no records.
func (m *Mount) OpenDestination(_ context.Context, topic string) (source.Destination, error) {
	if !m.status.Writable {
		return nil, fmt.Errorf("%s: %w", m.name, partition.ErrReadOnly)
	}
	d := &destination{m: m, topic: topic}
	if err := d.readStatus(); err != nil {
		return nil, err
	}
	return d, d.logs[0].(*partitionWriter).check()
}

func (d *destination) readStatus() error {
	st, err := d.m.topicStatus(d.topic)
	if err == nil && len(st.Partitions) == 0 {
		err = fmt.Errorf("%s: %w", d.topic, logstore.ErrUnknownTopic)
	}
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.read, d.config, d.offline = time.Now(), d.m.configOf(&st), st.Offline
	for n := len(d.logs); n < len(st.Partitions); n++ {
		d.logs = append(d.logs, &partitionWriter{to: d, files: map[string]*os.File{}, tp: naming.TopicPartition{Topic: d.topic, Partition: int32(n)}})
	}
	d.logs = slices.Clip(d.logs[:len(st.Partitions)])
	return nil
}

// configOf returns the configuration of a topic. What a cluster hasn't told, it checks itself.
func (m *Mount) configOf(st *tree.TopicStatus) *config.Topic {
	values := map[string]string{}
	for key, v := range st.Effective {
		values[key] = v.Value
	}
	c := config.NewTopic(nil, config.FromCluster(values, nil), m.opts.Compression)
	c.Partitioner = m.opts.Partitioner
	if values["max.message.bytes"] == "" {
		c.MaxMessageBytes = 64 << 20 // the most that the mount sends
	}
	if values["message.timestamp.after.max.ms"] == "" {
		c.TimestampAfterMaxMs = math.MaxInt64
	}
	if values["retention.ms"] == "" {
		c.RetentionMs = -1
	}
	return &c
}

// Force makes the mount take the records that it would refuse for their age or their schema. Call it before the first write.
func (d *destination) Force() { d.isForced = true }

// Prepare implements source.PreparedTarget.
func (d *destination) Prepare(context.Context) {
	if time.Since(d.read) > statusAge { // only this goroutine sets it
		_ = d.readStatus() // if the topic or the mount is gone, the next write says so
	}
}

// Choose implements source.Destination.
func (d *destination) Choose(size int) ([]produce.Log, int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	online := func(i int) bool { return !slices.Contains(d.offline, d.logs[i].(*partitionWriter).tp.String()) }
	sticky := d.keyless.Choose(size, len(d.logs), online)
	return d.logs, d.config.Partitioner.Partition(nil, len(d.logs), sticky), nil
}

// Sync implements source.Destination. The mount syncs as it does for all of its writers.
func (*destination) Sync() error { return nil }

// closeWritten closes the files of all destinations. The caller must hold mu.
func (m *Mount) closeWritten() (err error) {
	for _, f := range m.written {
		// They have only whole batches, unless a write has failed. That error was returned.
		if cause := f.Close(); !tree.HasEnded(cause) && !errors.Is(cause, errIncomplete) {
			err = errors.Join(err, cause)
		}
	}
	m.written = nil
	return err
}
