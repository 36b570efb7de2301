package interop

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/test/kafkatest"
)

// testClusterLong checks that --long downloads about one batch of each partition, and asks for many of them at a time.
func testClusterLong(t *testing.T, c *testCluster) {
	const topic, partitions, batches, batchBytes = "long", 128, 8, 16 << 10
	c.createTopic(topic, partitions, 1, map[string]string{"retention.ms": "-1"})
	var records []*kgo.Record
	value := bytes.Repeat([]byte("x"), batchBytes*9/10)
	for i := range int32(partitions * batches) {
		records = append(records, &kgo.Record{Topic: topic, Partition: i % partitions, Value: value, Timestamp: time.Unix(1+int64(i/partitions), 0)})
	}
	c.produce(records, slices.Concat(smallBatches, []kgo.Opt{kgo.ProducerBatchCompression(kgo.NoCompression())})...)
	runKlogfs(t, "groups", c.sourceURL(), "--reset-offsets", "--group", topic, "--topic", topic, "--to-offset", "2", "--execute")
	for _, command := range []struct {
		words, want string
		lines       int
	}{
		{"topic list", `"newestTimestamp":8000`, 1},
		{"groups describe", `"oldestUnreadTimestamp":3000`, partitions},
	} {
		proxy := kafkatest.Proxy{Meter: &kafkatest.Meter{}}
		args := append(strings.Fields(command.words), c.sourceURL(), topic, "--long", "--json")
		for _, addr := range c.seeds {
			args = append(args, "--connect-to", addr+"="+proxy.Start(t, addr))
		}
		out, _ := runProgram(t, 0, klogfsBinary(t), args...)
		if strings.Count(out, command.want) != command.lines {
			t.Errorf("%s prints %s, want %d times %s", command.words, out, command.lines, command.want)
		}
		traffic := proxy.Meter.Traffic()
		t.Logf("%s: %d bytes, requests %v", command.words, traffic.AnswerBytes, traffic.Requests)
		// How many fetches share a request depends on the scheduler. Without sharing, each partition would have its own.
		if traffic.AnswerBytes > 2*partitions*batchBytes || traffic.Requests[kmsg.Fetch] >= partitions || traffic.Requests[kmsg.ListOffsets] > partitions/4 {
			t.Errorf("%s: too much traffic for %d partitions", command.words, partitions)
		}
	}
}
