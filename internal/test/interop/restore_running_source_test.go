package interop

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/batch"
	"klogfs/internal/test/kafkatest"
)

// plainLoginProperties returns those of a broker with an authorizer, and with the users of securePlain.
func plainLoginProperties() map[string]string {
	return map[string]string{
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS;User:scrammer",

		"listener.security.protocol.map":                       "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,SASL_PLAINTEXT:SASL_PLAINTEXT",
		"listener.name.sasl_plaintext.sasl.enabled.mechanisms": "PLAIN",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config":  securePlainModule(),
	}
}

// mirroredCluster is the mirror of a cluster that is gone, and what that cluster has said.
type mirroredCluster struct {
	dir       string
	originals map[string]*original
	groups    []string
}

// awkwardTopics have fewer than awkwardOffsets offsets in each partition, and a group at each of them.
var awkwardTopics = []string{"txn", "table", "trimmed"}

const awkwardOffsets = 32

// mirrorAndKillCluster fills a cluster, and mirrors it as a user who may not read __consumer_offsets.
func mirrorAndKillCluster(t *testing.T) *mirroredCluster {
	const user = "only-reads"
	props := plainLoginProperties()
	props["offsets.topic.num.partitions"], props["log.cleaner.backoff.ms"] = "3", "200"
	props["log.initial.task.delay.ms"] = "86400000" // so retention never deletes the old records
	nodes, login := kafkatest.Require(t).NewCluster(t, props), ""
	nodes.Each(func(b *kafkatest.Broker) { login = b.AddListeners("SASL_PLAINTEXT")["SASL_PLAINTEXT"] })
	nodes.Start()
	c := &testCluster{nodes, newKafkaClient(t, nodes.Addrs()...)}
	plain := append(slices.Sorted(maps.Keys(codecTopics)), "tiny", "stamped", "empty")
	topics := slices.Concat(plain, awkwardTopics)
	// The brokers apply changes in order, so they all have the ACLs once they have the topics.
	secure := &secureBroker{admin: c.admin}
	secure.grant(t, secureACL(user, kadm.OpDescribe, ""), secureACL(user, kadm.OpDescribeConfigs, "*"), groupACL(user, "*"))
	for _, topic := range topics {
		secure.grant(t, secureACL(user, kadm.OpRead, topic))
	}
	c.fillPlainTopics()
	c.fillCompactedTopic()
	c.createTopic("trimmed", 1, 3, nil)
	c.produce(variedRecords("trimmed", 0, 20, 30, longAgo), kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	retry(t, func(ctx context.Context) error { return c.deleteRecords(ctx, "trimmed", 7) })
	waitForBatch(t, c.Node(c.leaderOf("trimmed")).LogDir(), "trimmed-0", "a batch around the log start offset", func(h batch.Header) bool { return h.Count == 20 })
	abort := c.fillTransactions()

	m := &mirroredCluster{filepath.Join(t.TempDir(), "mirror"), map[string]*original{}, c.commitEverywhere(plain)}
	runKlogfs(t, "mirror", "--once", "--command-config", privateFile(t, securePlain(user)), "kafka://"+login, m.dir)
	abort() // only now does a consumer get the records after the open transaction
	c.waitForMarkers("txn")
	for _, topic := range topics {
		m.originals[topic] = c.readOriginal(topic, m.groups...)
	}
	nodes.Each((*kafkatest.Broker).Kill)
	return m
}

func (c *testCluster) fillPlainTopics() {
	for topic, codec := range codecTopics {
		c.createTopic(topic, 3, 3, map[string]string{"retention.ms": "987654321000", "min.insync.replicas": "2"})
		var records []*kgo.Record
		for n := range int32(3) {
			records = append(records, variedRecords(topic, n, 2000, 1000, longAgo)...)
		}
		c.produce(records, kgo.ProducerBatchCompression(codec), kgo.ProducerBatchMaxBytes(20_000))
	}
	c.createTopic("empty", 2, 2, nil)
	c.createTopic("stamped", 1, 3, map[string]string{"message.timestamp.type": "LogAppendTime"})
	for _, codec := range codecTopics {
		c.produce(variedRecords("stamped", 0, 20, 30, longAgo), kgo.ProducerBatchCompression(codec))
	}
	c.createTopic("tiny", 1, 3, nil)
	// No two of these records fit in a batch.
	records := slices.DeleteFunc(variedRecords("tiny", 0, 2500, 260, longAgo), func(r *kgo.Record) bool { return len(r.Value) == 0 })
	c.produce(records, kgo.ProducerBatchMaxBytes(512))
	for id := range int32(kafkatest.ClusterSize) {
		waitForReplica(c.t, c.Node(id+1).LogDir(), "tiny-0", "a batch for each record", func(r *replica) bool { return len(r.batches) >= len(records) })
	}
}

// fillCompactedTopic waits until each key of table has one record. So the target's cleaner finds nothing to remove.
func (c *testCluster) fillCompactedTopic() {
	c.createTopic("table", 1, 3, map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01", "delete.retention.ms": "987654321000"})
	// A capital letter is a tombstone. The batches are a year apart, so each begins a segment.
	for year, keys := range []string{"abcdefghij", "kl", "cDgjKLmn", "mNopq", "z"} {
		var records []*kgo.Record
		for i, key := range []byte(keys) {
			r := &kgo.Record{Topic: "table", Key: []byte{key | ' '}, Timestamp: longAgo.AddDate(year, 0, i)}
			if key >= 'a' {
				r.Value = fmt.Appendf(nil, "%0100d", year)
			}
			records = append(records, r)
		}
		c.produce(records, kgo.ProducerBatchCompression(kgo.Lz4Compression()))
	}
	for id := range int32(kafkatest.ClusterSize) {
		waitForReplica(c.t, c.Node(id+1).LogDir(), "table-0", "one record for each key", func(r *replica) bool {
			var records int32
			for _, h := range r.batches {
				records += h.Count
			}
			return records == int32(len("abcdefghijklmnopqz")) && r.batches[len(r.batches)-1].BaseOffset == 25
		})
	}
}

// fillTransactions interleaves transactions in both partitions of txn. It leaves one open, and returns a function that aborts it.
func (c *testCluster) fillTransactions() (abort func()) {
	c.createTopic("txn", 2, 3, nil)
	must := func(err error) {
		c.t.Helper()
		if err != nil {
			c.t.Fatal(err)
		}
	}
	connect := func(id string) *kgo.Client {
		return c.connect(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute), kgo.ProducerBatchCompression(kgo.SnappyCompression()))
	}
	a, b, plain := connect("a"), connect("b"), c.connect()
	send := func(clients ...*kgo.Client) {
		for _, client := range clients {
			must(client.ProduceSync(c.t.Context(), append(variedRecords("txn", 0, 2, 50, longAgo), variedRecords("txn", 1, 1, 50, longAgo)...)...).FirstErr())
		}
	}
	for _, first := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		must(a.BeginTransaction())
		must(b.BeginTransaction())
		send(a, b, plain, a)
		must(a.EndTransaction(c.t.Context(), first))
		send(b)
		must(b.EndTransaction(c.t.Context(), !first))
	}
	c.waitForMarkers("txn")
	must(a.BeginTransaction())
	send(a, plain, a)
	return func() { must(a.EndTransaction(c.t.Context(), kgo.TryAbort)) }
}

// commitEverywhere returns the groups that it creates. There is one for each offset of awkwardTopics: so also in gaps, on
// markers, in aborted and open transactions, below the log start offset, and at the end. Another one is in the middle of some topics.
func (c *testCluster) commitEverywhere(halfRead []string) []string {
	groups := []string{"night shift"}
	for _, topic := range slices.Concat(halfRead, awkwardTopics) {
		ends := c.offsets(c.admin.ListEndOffsets, topic)
		if slices.Contains(awkwardTopics, topic) && ends[0].Offset >= awkwardOffsets {
			c.t.Fatalf("no group would be at the end of %s, %d", topic, ends[0].Offset)
		}
		commit := func(group string, offset func(end int64) int64) {
			at := make([]int64, len(ends))
			for n, end := range ends {
				at[n] = offset(end.Offset)
			}
			c.commitAt(group, topic, at...)
		}
		commit(groups[0], func(end int64) int64 { return end/2 + end%7 })
		for i := int64(0); i < awkwardOffsets && slices.Contains(awkwardTopics, topic); i++ {
			commit(fmt.Sprint("at-", i), func(end int64) int64 { return min(i, end) })
		}
	}
	for i := range awkwardOffsets {
		groups = append(groups, fmt.Sprint("at-", i))
	}
	return groups
}
