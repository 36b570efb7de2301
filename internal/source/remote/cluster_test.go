package remote

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"klogfs/batch"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/layout"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// fakeCluster has the partition t-0 in memory. It makes faults happen at exact moments, which a real cluster can't. A
// call of any method that it doesn't have panics.
type fakeCluster struct {
	Client

	mu      sync.Mutex
	topicID string
	epoch   int32
	epochs  map[int32]int64 // where each epoch ends
	start   int64
	log     [][]byte
	aborted []cluster.Aborted
	config  map[string]string // nil if the user may not read it, or the size of the log
	// empty is how many fetches get no records, and lag how far their high watermark is behind.
	empty, lag int64
	// localStart is the first offset on the leader's disk. With tierDown, fetches of earlier ones get no records.
	localStart int64
	tierDown   bool
	// gap is how many offsets at the end have no batch. With copies, the log is so many copies of its one record.
	gap, copies int64
	// unstable is how many offsets are above the last stable offset, and endErr the error of a request for the ends.
	unstable int64
	endErr   error
	// down makes all requests fail. before and after may return an error for a produce request, before or after its
	// batch is stored.
	down          bool
	before, after func(b []byte) error
	// noProducer is the error of each request for a producer ID.
	noProducer error
	producers  map[int64][]batch.Header // the last batches of each
	// roundTrip and perSecond, in bytes, describe the network for reading. It is full while it carries a packet.
	roundTrip, perSecond time.Duration
	network              chan struct{}
	fakeProducing
}

func newFakeCluster() *fakeCluster {
	return &fakeCluster{network: make(chan struct{}, 1), topicID: layout.NewUUID(), epochs: map[int32]int64{}, config: map[string]string{}, producers: map[int64][]batch.Header{}}
}

// open returns the partition.
func (c *fakeCluster) open(t testing.TB, opts source.Options) *Partition {
	t.Helper()
	opts.Timeout, opts.CacheDir = cmp.Or(opts.Timeout, time.Minute), t.TempDir()
	s, err := Open(t.Context(), c, opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	p, err := s.partition(t.Context(), naming.TopicPartition{Topic: "t"})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// change calls f while no request is in progress.
func (c *fakeCluster) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func header(b []byte) *batch.Header {
	h, err := batch.ParseHeader(b)
	if err != nil {
		panic(err)
	}
	return &h
}

func (c *fakeCluster) end() int64 {
	if len(c.log) == 0 {
		return c.start + c.gap
	}
	return max(header(c.log[len(c.log)-1]).NextOffset(), c.copies) + c.gap
}

func (c *fakeCluster) store(b []byte) int64 {
	b, offset := bytes.Clone(b), c.end()
	batch.SetBaseOffset(b, offset)
	batch.SetPartitionLeaderEpoch(b, c.epoch)
	c.log = append(c.log, b)
	return offset
}

// add appends a batch, and returns its values as text.
func (c *fakeCluster) add(opts batch.BuilderOptions, timestamp int64, values ...string) (text string) {
	var builder batch.Builder
	builder.Begin(nil, opts)
	var lines bytes.Buffer
	for _, v := range values {
		builder.AppendValue(timestamp, []byte(v))
		lines.WriteString(v + "\n")
	}
	b, err := builder.Finish()
	if err != nil {
		panic(err)
	}
	c.change(func() { c.store(b) })
	return lines.String()
}

// fill appends batches of numbered lines of 100 bytes, whose timestamps are their offsets. It returns their text.
func (c *fakeCluster) fill(batches, lines int) string {
	var text bytes.Buffer
	for range batches {
		values, first := make([]string, lines), c.end()
		for i := range values {
			values[i] = fmt.Sprintf("%d/%097d", c.epoch, first+int64(i))
		}
		text.WriteString(c.add(batch.BuilderOptions{}, first, values...))
	}
	return text.String()
}

// elect begins a new leader epoch, whose leader has only so many batches.
func (c *fakeCluster) elect(batches int) {
	c.change(func() {
		c.log = c.log[:batches]
		c.epochs[c.epoch] = c.end()
		c.epoch++
	})
}

// values returns all values in the log.
func (c *fakeCluster) values() (values []string) {
	c.change(func() {
		for _, b := range c.log {
			var recs batch.Records
			if err := new(batch.Decoder).Decode(b, &recs); err != nil {
				panic(err)
			}
			for r := new(batch.Record); recs.Next(r); {
				values = append(values, string(r.Value))
			}
		}
	})
	return values
}

// lock locks mu, and returns the error of a request to a leader.
func (c *fakeCluster) lock(r cluster.Replica) error {
	c.mu.Lock()
	switch {
	case c.down:
		return kerr.NetworkException
	case r.LeaderEpoch != c.epoch:
		return kerr.FencedLeaderEpoch
	}
	return nil
}

func (c *fakeCluster) Close() {}

func (c *fakeCluster) ID() string { return "fake" }

func (c *fakeCluster) Seeds() []cluster.Broker { return []cluster.Broker{{ID: -1, Address: "fake:1"}} }

func (*fakeCluster) ServeState(context.Context, cluster.Broker) ([]byte, error) { return nil, nil }

func (c *fakeCluster) MetadataOf(context.Context, cluster.Broker, []string) (cluster.Metadata, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.down {
		return cluster.Metadata{}, kerr.NetworkException
	}
	return cluster.Metadata{
		Brokers: map[int32]cluster.Broker{1: {ID: 1, Address: "fake:1"}},
		Topics:  map[string]cluster.Topic{"t": {ID: c.topicID, Leaders: []cluster.Leader{{ID: 1, Epoch: c.epoch}}, Replicas: [][]int32{{1}}, InSync: [][]int32{{1}}}},
	}, nil
}

func (c *fakeCluster) TopicConfig(context.Context, cluster.Broker, string) (cluster.TopicConfig, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.config == nil {
		return cluster.TopicConfig{}, cluster.ErrDenied
	}
	return cluster.TopicConfig{Own: c.config}, nil
}

func (c *fakeCluster) Fetch(ctx context.Context, r cluster.Replica, offset int64, maxBytes int, wait time.Duration) (cluster.Fetched, error) {
	f, err := c.fetch(r, offset, maxBytes)
	f.Recycle = func() { clear(f.Batches) } // so that a later use shows
	c.travel(ctx, len(f.Batches))
	if c.perSecond > 0 && ctx.Err() != nil {
		return cluster.Fetched{}, ctx.Err()
	}
	if err != nil || len(f.Batches) > 0 || wait == 0 {
		return f, err
	}
	_ = timelimit.Sleep(ctx, wait)
	return c.fetch(r, offset, maxBytes)
}

func (c *fakeCluster) Poll(ctx context.Context, r cluster.Replica, offset int64, maxBytes int, wait time.Duration) (cluster.Fetched, error) {
	return c.Fetch(ctx, r, offset, maxBytes, wait)
}

// travel waits for a round trip, and until an answer has passed the network. Answers share it by the packet.
func (c *fakeCluster) travel(ctx context.Context, size int) {
	const packet = 16 << 10
	if c.roundTrip == 0 {
		return
	}
	for _ = timelimit.Sleep(ctx, c.roundTrip); c.perSecond > 0 && size > 0 && ctx.Err() == nil; size -= packet {
		c.network <- struct{}{}
		_ = timelimit.Sleep(ctx, packet*time.Second/c.perSecond)
		<-c.network
	}
}

func (c *fakeCluster) fetch(r cluster.Replica, offset int64, maxBytes int) (cluster.Fetched, error) {
	err := c.lock(r)
	defer c.mu.Unlock()
	switch {
	case err != nil:
		return cluster.Fetched{}, err
	case c.fetchErr != nil:
		return cluster.Fetched{}, c.fetchErr
	case r.TopicID != layout.ParseUUID(c.topicID):
		return cluster.Fetched{}, kerr.UnknownTopicID
	case offset < c.start || offset > c.end():
		return cluster.Fetched{}, cluster.ErrOutOfRange
	}
	f := cluster.Fetched{LogStart: c.start, End: c.end(), ByID: c.topicID != ""}
	if c.empty > 0 {
		c.empty--
		f.End -= c.lag
		return f, nil
	}
	if c.tierDown && offset < c.localStart {
		return f, nil
	}
	if offset < c.copies {
		f.Batches = bytes.Clone(c.log[0])
		batch.SetBaseOffset(f.Batches, offset)
		return f, nil
	}
	if r.Committed {
		f.Aborted = slices.Clone(c.aborted)
	}
	i, _ := slices.BinarySearchFunc(c.log, offset, func(b []byte, offset int64) int { return cmp.Compare(header(b).LastOffset(), offset) })
	for _, b := range c.log[i:] {
		if room := maxBytes - len(f.Batches); len(f.Batches) > 0 && len(b) > room {
			f.Batches = append(f.Batches, b[:max(room, 0)]...)
			break
		}
		f.Batches = append(f.Batches, b...)
	}
	return f, nil
}

func (c *fakeCluster) ListOffset(ctx context.Context, r cluster.Replica, at int64) (offset, timestamp int64, err error) {
	c.travel(ctx, 0)
	err = c.lock(r)
	defer c.mu.Unlock()
	switch at {
	case cluster.Earliest:
		return c.start, -1, err
	case cluster.Latest:
		return c.end(), -1, err
	case cluster.EarliestLocal:
		return max(c.start, c.localStart), -1, err
	case cluster.MaxTimestamp:
		for _, b := range c.log {
			at = max(at, header(b).MaxTimestamp)
		}
	}
	for _, b := range c.log {
		if h := header(b); h.MaxTimestamp >= at && h.LastOffset() >= c.start {
			return max(h.BaseOffset, c.start), h.MaxTimestamp, err
		}
	}
	return -1, -1, err
}

func (c *fakeCluster) EpochEnd(_ context.Context, r cluster.Replica, epoch int32) (cluster.EpochEnd, error) {
	err := c.lock(r)
	defer c.mu.Unlock()
	return cluster.EpochEnd{LeaderEpoch: epoch, EndOffset: c.epochs[epoch]}, err
}

func (c *fakeCluster) LogSize(ctx context.Context, r cluster.Replica) (size int64, err error) {
	c.travel(ctx, 0)
	err = c.lock(r)
	defer c.mu.Unlock()
	if c.config == nil {
		return 0, cluster.ErrDenied
	}
	for _, b := range c.log {
		if c.copies > 0 {
			size += (c.copies - c.localStart) * int64(len(b))
		} else if header(b).BaseOffset >= c.localStart {
			size += int64(len(b))
		}
	}
	return size, err
}

func (*fakeCluster) TakeListing() *cluster.Listing { return nil }
