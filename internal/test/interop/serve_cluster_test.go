package interop

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/serve"
	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// TestServePage runs docs/serve.md on the disk of a broker that was killed.
func TestServePage(t *testing.T) {
	t.Parallel()
	fixture.Require(t, "bash", "openssl")
	kafka, mirrorMaker := kafkatest.Require(t), kafkatest.MirrorMaker(t)
	dead, target := kafka.NewBroker(t, filepath.Join(t.TempDir(), "logs"), nil), kafka.NewBroker(t, filepath.Join(t.TempDir(), "logs"), nil)
	target.Launch()
	dead.Start()
	newKafkaClient(t, dead.Addr()).createOrders()
	dead.Kill()
	before := fixture.States(t, dead.LogDir())

	addr, secure, c := kafkatest.ReserveAddr(t), kafkatest.ReserveAddr(t), newKafkaClient(t, target.Addr())
	shell := c.newPageShell(t.TempDir(), "127.0.0.1:9092", addr, "backup.example:9093", secure,
		"DNS:backup.example", "IP:127.0.0.1", "connect-mirror-maker.sh", mirrorMaker,
		// The target has one broker.
		"clusters =", "checkpoints.topic.replication.factor=1\nheartbeats.topic.replication.factor=1\noffset-syncs.topic.replication.factor=1\n"+
			"offset.storage.replication.factor=1\nstatus.storage.replication.factor=1\nconfig.storage.replication.factor=1\nreplication.factor=1\nclusters =")
	for _, e := range console.Load(t, "docs/serve.md", "Serve Kafka's clients", "Logins and other machines", "Copy a disk into a cluster") {
		e.Command = strings.Replace(e.Command, "serve /var", "serve --listen "+addr+" /var", 1)
		e.Command = strings.Replace(e.Command, "/var/lib/kafka/data", dead.LogDir(), 1)
		shell.MustRun(t, e)
	}
	c.awaitValues("orders", 0, []byte(`{"id":1,"item":"tea"}`+"\n"+`{"id":2,"item":"milk"}`+"\n"))
	if !maps.Equal(before, fixture.States(t, dead.LogDir())) {
		t.Error("the broker's directory has changed")
	}
}

// awaitValues waits until a partition has these values, one per line.
func (c *kafkaClient) awaitValues(topic string, partition int32, want []byte) {
	c.t.Helper()
	retry(c.t, func(context.Context) error {
		if got := c.kcat(topic, partition); string(got) != string(want) {
			return fmt.Errorf("%s-%d has %d bytes %.30q, want %d", topic, partition, len(got), got, len(want))
		}
		return nil
	})
}

// TestServedCluster serves the disks of three brokers: while they run, after one was killed, and when all are dead.
func TestServedCluster(t *testing.T) {
	nodes := kafkatest.Require(t).NewCluster(t, map[string]string{"offsets.topic.num.partitions": "3", "log.segment.bytes": "1048576"})
	nodes.Start()
	c := newKafkaClient(t, nodes.Addrs()...)
	disks := []string{nodes.Node(1).LogDir(), nodes.Node(2).LogDir(), nodes.Node(3).LogDir()}
	running := newEndpoint(t, disks...)

	c.createTopic("spread", 3, 2, nil) // no disk has all partitions
	running.awaitStatus(func(st serve.Status) bool { return st.Partitions >= 3 && len(st.Leaderless) == 0 })
	running.describe("spread")
	follower := startProcess(t, "kcat", "-b", running.addr, "-C", "-u", "-t", "spread", "-p", "0", "-o", "beginning")
	want := make([][]byte, 3)
	produce := func() {
		for p := range want {
			records := randomRecords("spread", 1, 700, 1000)
			for _, r := range records {
				r.Partition = int32(p)
			}
			want[p] = append(want[p], c.produce(records, kgo.ProducerBatchMaxBytes(100_000))...)
		}
		follower.await(t, func() bool { return follower.stdout.String() == string(want[0]) })
	}
	produce()
	leader := c.describe("spread").Partitions[0].Leader
	nodes.Node(leader).Kill()
	produce() // its disk stays behind
	nodes.Each(func(b *kafkatest.Broker) {
		if b.LogDir() != disks[leader-1] {
			b.Kill()
		}
	})

	dead := newEndpoint(t, disks...)
	for p := range want {
		checkEqual(t, fmt.Sprint("partition ", p), dead.kcat("spread", int32(p)), want[p])
	}
	newEndpoint(t, disks[0]).awaitStatus(func(st serve.Status) bool { return strings.Count(strings.Join(st.Leaderless, " "), "spread-") == 1 })
}
