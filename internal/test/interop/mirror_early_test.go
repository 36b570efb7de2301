package interop

import (
	"context"
	"fmt"
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/fixture"
)

// printedRestore matches the command in a mirror's message about records that it has set aside.
var printedRestore = regexp.MustCompile(`restore="(klogfs restore [^"]*)"`)

// testMirrorEarlyDeletions deletes records within open transactions, and then all others by a shorter retention. The command
// that the mirror prints must bring back the committed ones, each once.
func testMirrorEarlyDeletions(t *testing.T, c *testCluster) {
	const topic = "mistake"
	c.createTopic(topic, 2, 3, nil)
	m := c.newMirror("--topic", topic)
	m.follow()
	clients := map[kgo.TransactionEndTry]*kgo.Client{}
	want := make([]string, 2)
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		records := randomRecords(topic, 2, 40, 30)
		for _, r := range records {
			if end == kgo.TryCommit {
				want[r.Partition] += string(r.Value) + "\n"
			}
		}
		clients[end] = c.connect(kgo.TransactionalID(fmt.Sprint(topic, end)))
		if err := clients[end].BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := clients[end].ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	c.waitForCopy(m, topic)
	cut := c.endOffset(topic) - 5
	retry(t, func(ctx context.Context) error { return c.deleteRecords(ctx, topic, cut) })
	fixture.Eventually(t, func() bool { return printedRestore.MatchString(m.stderr.String()) })
	for end, client := range clients {
		if err := client.EndTransaction(t.Context(), end); err != nil {
			t.Fatal(err)
		}
	}
	c.waitForMarkers(topic)
	c.waitForCopy(m, topic)
	m.stop()

	c.topics().SetConfig(topic, map[string]string{"retention.ms": "1"})
	retry(t, func(context.Context) error {
		ends := c.offsets(c.admin.ListEndOffsets, topic)
		for n, start := range c.offsets(c.admin.ListStartOffsets, topic) {
			if start.Offset < ends[n].Offset {
				return fmt.Errorf("partition %d still has records", n)
			}
		}
		return nil
	})
	m.once()
	checkEqual(t, "values in the mirror", newMount(t, m.dir).read(topic+"-0", "values"), nil)

	commands := printedRestore.FindAllStringSubmatch(m.stderr.String(), -1)
	if len(commands) < 2 {
		t.Fatalf("the mirror has printed %q, want a command for each deletion", commands)
	}
	runPrinted(t, "run: "+commands[0][1], "", "XDG_STATE_HOME="+t.TempDir())
	for n, values := range want {
		checkEqual(t, fmt.Sprint("restored values of partition ", n), c.kcat(topic, int32(n)), []byte(values))
	}
}
