package interop

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/kafkatest"
)

// testMirrorWithheldRecords lets a leader accept records while it has too few replicas to give them to consumers.
func testMirrorWithheldRecords(t *testing.T, c *testCluster) {
	const topic = "withheld"
	c.createTopic(topic, 1, 2, map[string]string{"min.insync.replicas": "2"})
	c.produce(randomRecords(topic, 1, 10, 10))
	c.Node(c.describe(topic).Partitions[0].Replicas[1]).Stop()
	c.Admin().WaitForPartitions(topic, "one replica in sync", func(all []kafkatest.Partition) bool { return len(all) == 1 && len(all[0].ISR) == 1 })
	m := c.newMirror("--topic", topic)
	m.once() // nothing is withheld yet

	c.produce(randomRecords(topic, 1, 5, 10), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	m.start("--once", "--timeout", "4s")
	m.wait(1)
	checkContains(t, "the messages", m.stderr.String(), "withheld-0 from offset 10: broker", "withholds the newest records", "min.insync.replicas")

	m.start("--once")
	c.Start()
	m.wait(0)
	m.waitForStatus(func(s mirrorState) bool { return s.Partitions[topic+"-0"].LogEndOffset == 15 })
}
