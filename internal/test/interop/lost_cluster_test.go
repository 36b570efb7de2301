package interop

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// TestLostClusterPage kills a broker during a transaction, and follows the steps in docs/restore.md. It also reads
// the broker's disk and its backups, which have an acknowledged record behind that transaction.
func TestLostClusterPage(t *testing.T) {
	t.Parallel()
	fixture.Require(t, "/dev/fuse", "bash", "jq")
	b := kafkatest.Require(t).NewBroker(t, filepath.Join(t.TempDir(), "logs"), nil)
	b.Start()
	c := newKafkaClient(t, b.Addr())
	c.createOrders()
	const pageTime = "2026-12-25T07:14:58.3Z"
	dir := t.TempDir()
	backup := filepath.Join(dir, "backup", "kafka")
	shell := c.newPageShell(dir, "localhost:19092", kafkatest.ReserveAddr(t), "localhost:19093", kafkatest.ReserveAddr(t))
	run := func(command string) { shell.MustRun(t, console.Example{Command: command}) }
	run(`await() { for _ in $(seq 1800); do eval "$1" && return; sleep 0.1; done; return 1; }
		mkdir /mnt/disk1
		klogfs mirror kafka://broker:9092 /backup/kafka 2> mirror.log & mirror=$!`)

	producer, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.TransactionalID("open"), kgo.TransactionTimeout(15*time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	if err := producer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("never committed")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	c.produce([]*kgo.Record{{Topic: "orders", Value: []byte(strings.TrimSpace(behindOpen))}})
	checkWaitsAtOpen(t, nil, b.LogDir())
	checkWaitsAtOpen(t, nil, backup)
	checkBucketWithOpen(t, c)

	// The time for --until is shortly before the backup's end, and must be after all this.
	run(`now=$(date +%s); await '[ "$(date -d "$(jq -r .upToDate /backup/kafka/status.json)" +%s)" -gt $((now + 3)) ]' 2> /dev/null`)
	b.Kill()
	checkPassesOpen(t, nil, b.LogDir())
	run(`await 'grep -q unreachable /backup/kafka/status.json'
		until=$(klogfs restore --dry-run /backup/kafka /mnt/disk1/data 2>&1 | sed -n 's/.* --until //p')`)

	for _, step := range console.Vary(console.Load(t, "docs/restore.md", "My cluster is gone")) {
		if strings.Contains(step.Command, pageTime) { // the page shows a terminal, which gets no script
			step.Command = strings.ReplaceAll(step.Command, pageTime, `"$until"`) + " > /dev/null"
		}
		shell.MustRun(t, step)
	}
	shell.MustRun(t, console.Example{
		Command: "klogfs cat /backup/kafka-2 orders",
		Want:    beforeOpen + behindOpen,
	})
	run("kill $mirror $! && wait $mirror $!")
	checkPassesOpen(t, nil, backup)
}
