package promises

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// writeMirrors lets a program mirror a real broker for each ending, and packs the mirror with what the program
// shows of it.
func writeMirrors(t *testing.T, old program) {
	t.Helper()
	c := startFilledCluster(t)
	for ending, signal := range endings {
		dir := t.TempDir()
		mirror := old.start(t, dir, "klogfs mirror kafka://"+c.Addr()+" mirror")
		mirror.until(func() error {
			var status struct{ CaughtUp bool }
			if err := readJSON(filepath.Join(dir, "mirror", "status.json"), &status); err != nil {
				return err
			}
			// The mirror copies whole batches, and hides their deleted records a moment later.
			if !status.CaughtUp || strings.Contains(old.run(t, dir, "klogfs cat --format tsv mirror plain"), "deleted") {
				return errors.New("the mirror hasn't caught up")
			}
			return nil
		})
		mirror.end(signal)
		for _, isolation := range []string{uncommitted, committed} {
			m := old.mount(t, fixture.Copy(t, dir), "--isolation "+isolation+" mirror")
			shown := m.contents()
			m.stop()
			c.contents(isolation).compare(t, "the broker's clients, "+isolation, shown)
			shown.save(t, filepath.Join(dir, "want", isolation))
		}
		mirrorFormat.pack(t, ending, dir, "mirror", "want")
	}
}

// cluster is a broker that is filled for a mirror.
type cluster struct {
	t *testing.T
	*kafkatest.Broker
	// topics has the topics of users. Their records are in partition 0.
	topics []string
	// sent is the number of records that were produced.
	sent int
}

func startFilledCluster(t *testing.T) *cluster {
	t.Helper()
	broker := kafkatest.Require(t).NewBroker(t, t.TempDir(), map[string]string{"log.cleaner.backoff.ms": "100"})
	broker.Start()
	c := &cluster{t: t, Broker: broker}
	c.fillRecords()
	c.fillCompacted()
	c.fillTransactions()
	c.fillGroups()
	return c
}

func (c *cluster) client(opts ...kgo.Opt) *kgo.Client {
	c.t.Helper()
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(c.Addr()), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	check(c.t, err)
	c.t.Cleanup(client.Close)
	return client
}

func (c *cluster) create(topic string, partitions int, config map[string]string) {
	config["retention.ms"] = "-1"
	c.CreateTopic(topic, partitions, config)
	c.topics = append(c.topics, topic)
}

// produce sends a batch with a record for each key. Some values are null, empty or binary.
func (c *cluster) produce(client *kgo.Client, topic string, keys ...string) {
	c.t.Helper()
	var records []*kgo.Record
	for _, key := range keys {
		i := c.sent
		c.sent++
		records = append(records, &kgo.Record{
			Topic: topic, Key: []byte(key), Timestamp: longAgo.Add(time.Duration(i) * time.Second),
			Value:   [][]byte{fmt.Appendf(nil, `{"id":%d}`, i), nil, {}, []byte("\xff\x00\n"), []byte(strings.Repeat("long ", 80))}[i%5],
			Headers: []kgo.RecordHeader{{Key: "h", Value: fmt.Append(nil, i)}, {Key: "null"}}[:i%3],
		})
	}
	check(c.t, client.ProduceSync(c.t.Context(), records...).FirstErr())
}

func (c *cluster) fillRecords() {
	for name, codec := range map[string]kgo.CompressionCodec{
		"uncompressed": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	} {
		c.create(name, 1, map[string]string{"max.message.bytes": "30000"})
		client := c.client(kgo.ProducerBatchCompression(codec))
		for range 6 {
			c.produce(client, name, "a", "b", "é", "\xff", "")
		}
	}
	c.create("plain", 2, map[string]string{"message.timestamp.type": "LogAppendTime"})
	client := c.client()
	c.produce(client, "plain", "deleted", "deleted", "kept", "kept")
	var before kadm.Offsets
	before.AddOffset("plain", 0, 2, -1)
	deleted, err := kadm.NewClient(client).DeleteRecords(c.t.Context(), before)
	check(c.t, errors.Join(err, deleted.Error()))
}

func (c *cluster) fillCompacted() {
	c.create("state", 1, map[string]string{"cleanup.policy": "compact", "segment.ms": "1", "min.cleanable.dirty.ratio": "0"})
	client := c.client()
	c.produce(client, "state", "a", "b", "c", "d", "e", "a", "c", "e", "a", "f")
	c.produce(client, "state", "late") // starts a segment, so that the broker compacts the first
	fixture.Until(c.t, func() error {
		if n := len(c.consume("state", uncommitted)); n != 7 {
			return fmt.Errorf("the topic state has %d records for 7 keys", n)
		}
		return nil
	})
}

func (c *cluster) fillTransactions() {
	c.create("txn", 1, map[string]string{})
	client := c.client(kgo.TransactionalID("payments"), kgo.TransactionTimeout(10*time.Minute))
	for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit, kgo.TryAbort} {
		check(c.t, client.BeginTransaction())
		c.produce(client, "txn", fmt.Sprint("committed: ", end), "second")
		check(c.t, client.EndTransaction(c.t.Context(), end))
	}
	check(c.t, client.BeginTransaction())
	c.produce(client, "txn", "open")
}

// mirroredOffsets has the committed offsets in the cluster, by group and topic.
var mirroredOffsets = map[string]map[string]int64{"billing": {"gzip": 10, "zstd": 5}, "audit": {"txn": 3}}

func (c *cluster) fillGroups() {
	admin := kadm.NewClient(c.client())
	for group, topics := range mirroredOffsets {
		var offsets kadm.Offsets
		for topic, offset := range topics {
			offsets.AddOffset(topic, 0, offset, -1)
		}
		fixture.Until(c.t, func() error { return admin.CommitAllOffsets(c.t.Context(), group, offsets) })
	}
}
