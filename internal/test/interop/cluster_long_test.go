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
		for _, isMounted := range []bool{false, true} {
			out, traffic := c.runMetered(isMounted, append(strings.Fields(command.words), "--long", "--json"), topic)
			if strings.Count(out, command.want) != command.lines {
				t.Errorf("%s prints %s, want %d times %s", command.words, out, command.lines, command.want)
			}
			t.Logf("%s, mounted %t: %d bytes, requests %v", command.words, isMounted, traffic.AnswerBytes, traffic.Requests)
			// Without sharing, each partition would need a fetch. On a slow machine, those of a mount may come one by one.
			areShared := isMounted || traffic.Requests[kmsg.Fetch] < partitions
			if traffic.AnswerBytes > 2*partitions*batchBytes || !areShared || traffic.Requests[kmsg.ListOffsets] > partitions/2 {
				t.Errorf("%s: too much traffic for %d partitions", command.words, partitions)
			}
		}
	}
}

// runMetered runs a command of klogfs on the cluster, or on a new mount of it.
func (c *testCluster) runMetered(isMounted bool, command []string, argument string) (string, kafkatest.Traffic) {
	proxy := kafkatest.Proxy{Meter: &kafkatest.Meter{}}
	var flags []string
	for _, addr := range c.seeds {
		flags = append(flags, "--connect-to", addr+"="+proxy.Start(c.t, addr))
	}
	from := append(flags, c.sourceURL())
	if isMounted {
		m := c.mountWithTimeout(endlessTimeout, flags...)
		defer m.umount()
		from = []string{m.path()}
	}
	out, _ := runProgram(c.t, 0, klogfsBinary(c.t), slices.Concat(command, from, []string{argument})...)
	return out, proxy.Meter.Traffic()
}
