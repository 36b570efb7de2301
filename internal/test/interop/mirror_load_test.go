package interop

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// stepInterval limits how much data a workload writes on a fast machine.
	stepInterval = 200 * time.Millisecond
	// stepsPerAdvance limits it on a slow machine, where a broker takes long to start.
	stepsPerAdvance = 30
)

// workload repeats steps in the background. A step may fail, because brokers are killed.
type workload struct {
	t        *testing.T
	workers  map[string]*worker
	running  sync.WaitGroup
	stopping atomic.Bool
}

type worker struct {
	// steps counts the steps that have succeeded. The worker pauses when they reach limit.
	steps, limit atomic.Int64
	lastErr      atomic.Value // a string
	stopped      atomic.Bool
}

// repeat calls step until the workload is stopped, with the number of its successes.
func (l *workload) repeat(name string, step func(ctx context.Context, n int64) error) {
	w := &worker{}
	l.workers[name] = w
	l.running.Go(func() {
		defer w.stopped.Store(true)
		for tick := time.Tick(stepInterval); l.t.Context().Err() == nil; <-tick {
			if w.steps.Load() >= w.limit.Load() && !l.stopping.Load() {
				continue
			}
			ctx, cancel := context.WithTimeout(l.t.Context(), attemptTimeout)
			err := step(ctx, w.steps.Load())
			cancel()
			if err != nil {
				w.lastErr.Store(err.Error())
				continue
			}
			w.steps.Add(1)
			if l.stopping.Load() {
				return
			}
		}
	})
}

// waitFor waits until all workers meet a condition.
func (l *workload) waitFor(ok func(*worker) bool) {
	l.t.Helper()
	for name, w := range l.workers {
		retry(l.t, func(context.Context) error {
			if !ok(w) {
				return fmt.Errorf("%s is stuck after %d steps, its last error is: %v", name, w.steps.Load(), w.lastErr.Load())
			}
			return nil
		})
	}
}

// resume lets each worker do stepsPerAdvance more steps.
func (l *workload) resume() {
	for _, w := range l.workers {
		w.limit.Store(w.steps.Load() + stepsPerAdvance)
	}
}

// advance is like resume, but waits for the first three steps.
func (l *workload) advance() {
	l.t.Helper()
	goals := map[*worker]int64{}
	for _, w := range l.workers {
		goals[w] = w.steps.Load() + 3
	}
	l.resume()
	l.waitFor(func(w *worker) bool { return w.steps.Load() >= goals[w] })
}

// stop stops each worker after its next success, so that no transaction stays open.
func (l *workload) stop() {
	l.t.Helper()
	l.stopping.Store(true)
	l.waitFor(func(w *worker) bool { return w.stopped.Load() })
}

// codecTopics are topics that are named after the codec of their batches.
var codecTopics = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

// workloadGroups commit offsets for partition txn-0.
var workloadGroups = []string{"audit", "billing"}

// compactEagerly is the configuration of a topic that is compacted whenever a segment is full.
var compactEagerly = map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01"}

// newWorkload creates topics and returns a workload that writes to them.
func (c *testCluster) newWorkload() *workload {
	l := &workload{t: c.t, workers: map[string]*worker{}}
	c.t.Cleanup(l.running.Wait) // after the clients are closed, which ends their requests
	write := func(topic string, n, size int, config map[string]string, options ...kgo.Opt) {
		c.createTopic(topic, 1, 3, config)
		client := c.connect(options...)
		l.repeat(topic, func(ctx context.Context, _ int64) error {
			return client.ProduceSync(ctx, randomRecords(topic, 1, n, size)...).FirstErr()
		})
	}
	for topic, codec := range codecTopics {
		write(topic, 20, 1000, nil, kgo.ProducerBatchCompression(codec))
	}
	write("table", 10, 10_000, compactEagerly)
	write("short", 10, 20_000, map[string]string{"retention.bytes": "1048576"})
	write("trimmed", 20, 2000, nil)
	l.repeat("delete records", func(ctx context.Context, n int64) error { return c.deleteRecords(ctx, "trimmed", n) })
	c.createTopic("txn", 3, 3, nil)
	l.repeat("short transactions", c.transactionStep("short", 1))
	l.repeat("long transactions", c.transactionStep("long", 3))
	for i, group := range workloadGroups {
		l.repeat(group, func(ctx context.Context, n int64) error {
			var offsets kadm.Offsets
			offsets.AddOffset("txn", 0, n/int64(i+1), -1)
			return c.admin.CommitAllOffsets(ctx, group, offsets)
		})
	}
	return l
}

// transactionStep returns a step that writes batches to each partition of topic txn in a
// transaction. It aborts every third transaction.
func (c *testCluster) transactionStep(id string, batches int) func(context.Context, int64) error {
	var client *kgo.Client
	return func(ctx context.Context, n int64) (err error) {
		if client == nil {
			if client, err = kgo.NewClient(c.options(kgo.TransactionalID(id))...); err != nil {
				return err
			}
			context.AfterFunc(c.t.Context(), client.Close)
		}
		err = client.BeginTransaction()
		for i := 0; i < batches && err == nil; i++ {
			err = client.ProduceSync(ctx, randomRecords("txn", 3, 5, 2000)...).FirstErr()
		}
		if err == nil {
			err = client.EndTransaction(ctx, n%3 != 1)
		}
		if err != nil {
			client = nil // the next client aborts the transaction
		}
		return err
	}
}

// waitForMarkers waits until no transaction is open in a topic. The coordinator writes the
// markers after it has answered the producer.
func (c *kafkaClient) waitForMarkers(topic string) {
	c.t.Helper()
	retry(c.t, func(context.Context) error {
		stable := c.offsets(c.admin.ListCommittedOffsets, topic)
		for n, end := range c.offsets(c.admin.ListEndOffsets, topic) {
			if stable[n].Offset != end.Offset {
				return fmt.Errorf("%s-%d has an open transaction at offset %d", topic, n, stable[n].Offset)
			}
		}
		return nil
	})
}

// committedOffset returns the offset that one of the workloadGroups has committed.
func (c *kafkaClient) committedOffset(group string) (offset int64) {
	c.t.Helper()
	retry(c.t, func(ctx context.Context) error {
		offsets, err := c.admin.FetchOffsets(ctx, group)
		if err != nil {
			return err
		}
		committed, ok := offsets.Lookup("txn", 0)
		if !ok {
			return fmt.Errorf("group %s has no offset", group)
		}
		offset = committed.At
		return committed.Err
	})
	return offset
}
