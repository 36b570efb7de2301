package interop

import (
	"context"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/kafkatest"
)

// The starts of the names of topics for which CleanupPolicies.java has the rules of MSK Serverless, and of Confluent Cloud.
const (
	serverlessTopic = "fixed-policy-few-keys."
	stepwiseTopic   = "no-step-to-both."
)

// policyRestore restores compacted topics into the broker that they came from, under other names.
type policyRestore struct {
	*kafkaClient
	table            *original
	backup, stateDir string
}

const tableKeys, tableRecords = 20, 400

// TestRestoreUnderPolicies has a broker with the rules of hosted services. A restore ends with the backup's cleanup.policy and
// a script for retention that works, or exits with 1.
func TestRestoreUnderPolicies(t *testing.T) {
	t.Parallel()
	broker := kafkatest.Require(t).WithPlugin(t, "testdata/hosted/CleanupPolicies.java").NewBroker(t, t.TempDir(), map[string]string{
		"alter.config.policy.class.name": "CleanupPolicies", "log.cleaner.backoff.ms": "100",
	})
	broker.Start()
	c := newKafkaClient(t, broker.Addr())
	c.fillTable()
	table := c.readOriginal("table", "reader")
	m := c.newMirror()
	m.once()
	for name, run := range map[string]func(*policyRestore){
		"NewTopic":       (*policyRestore).createsTopics,
		"PreparedTopic":  (*policyRestore).fillsPreparedTopics,
		"EmptyTopic":     (*policyRestore).changesPolicyOrFails,
		"RunningCleaner": (*policyRestore).resumesAfterCleaner,
	} {
		t.Run(name, func(t *testing.T) { run(&policyRestore{newKafkaClient(t, broker.Addr()), table, m.dir, t.TempDir()}) })
	}
}

// fillTable creates a compacted topic with many values for each key. Its cleaner leaves them, but that of MSK Serverless
// doesn't: a day is between two records, so a topic with Kafka's segment.ms rolls often.
func (c *kafkaClient) fillTable() {
	const century = "3153600000000"
	config := map[string]string{"cleanup.policy": "compact,delete", "retention.ms": century, "min.compaction.lag.ms": century}
	c.createTopic("table", 1, 1, config)
	var records []*kgo.Record
	for i := range tableRecords {
		records = append(records, &kgo.Record{
			Topic: "table", Key: fmt.Append(nil, i%tableKeys), Value: fmt.Appendf(nil, "%1000d", i), Timestamp: longAgo.AddDate(0, 0, i),
		})
	}
	c.produce(records, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(10_000))
	c.commitAt("reader", "table", tableRecords-3)
}

func (r *policyRestore) args(topic string, flags ...string) []string {
	args := []string{"restore", "--state-dir", r.stateDir, "--topic", "table", "--rename", "table=" + topic, r.backup, r.sourceURL()}
	return append(args, flags...)
}

// restores restores the table as a topic, runs the script for retention, and checks the result.
func (r *policyRestore) restores(topic string, flags ...string) {
	r.t.Helper()
	_, messages := runProgram(r.t, 0, klogfsBinary(r.t), r.args(topic, flags...)...)
	runPrinted(r.t, messages, "retention is off")
	want := map[string]string{"cleanup.policy": "compact,delete", "retention.ms": r.table.config["retention.ms"]}
	if strings.HasPrefix(topic, stepwiseTopic) {
		want = r.table.config
		r.checkRestored(r.table, topic, r.stateDir)
	}
	r.awaitConfig(topic, want)
	log := r.readLogs(topic)[0]
	if err := compareButOffsets(log[len(log)-tableKeys:], r.table.logs[0][tableRecords-tableKeys:]); err != nil {
		r.t.Errorf("the last values of %s: %v", topic, err)
	}
	if got := r.commitsIn("reader", topic)[0].At; got != tableRecords-3 { // --append leaves it there
		r.t.Errorf("the group is at %d in %s, want %d", got, topic, tableRecords-3)
	}
	r.stateDir = r.t.TempDir()
}

func (r *policyRestore) createsTopics() {
	r.restores(serverlessTopic + "new")
	r.restores(stepwiseTopic + "new")
}

func (r *policyRestore) fillsPreparedTopics() {
	for _, topic := range []string{serverlessTopic + "prepared", stepwiseTopic + "prepared"} {
		r.createTopic(topic, 1, 1, map[string]string{"cleanup.policy": "compact,delete"})
		r.restores(topic)
	}
	r.restores(serverlessTopic+"prepared", "--append")
}

func (r *policyRestore) changesPolicyOrFails() {
	r.createTopic(stepwiseTopic+"empty", 1, 1, nil)
	r.restores(stepwiseTopic + "empty")

	topic := serverlessTopic + "empty"
	r.createTopic(topic, 1, 1, nil)
	for _, flags := range [][]string{{"--dry-run"}, nil} {
		_, messages := runProgram(r.t, 1, klogfsBinary(r.t), r.args(topic, flags...)...)
		checkContains(r.t, "the messages", messages, "can't get cleanup.policy=compact,delete")
	}
	if end, config := r.endOffset(topic), r.config(topic); end > 0 || len(config) > 0 {
		r.t.Errorf("the topic has %d records, and %v", end, config)
	}
}

// resumesAfterCleaner kills a restore, and goes on when the cleaner has removed some of its records.
func (r *policyRestore) resumesAfterCleaner() {
	topic := serverlessTopic + "cleaned"
	p := startProcess(r.t, klogfsBinary(r.t), r.args(topic, "--rate", "20kB")...)
	p.await(r.t, func() bool {
		time.Sleep(attemptInterval)
		sent, err := r.sumOfEnds(topic)
		return err == nil && sent > 3*tableKeys
	})
	p.end(syscall.SIGKILL)
	retry(r.t, func(context.Context) error {
		if first := r.readLogs(topic)[0][0].Offset; first == 0 {
			return fmt.Errorf("the cleaner hasn't removed the first record of %s", topic)
		}
		return nil
	})
	r.restores(topic)
	if end := r.endOffset(topic); end != tableRecords {
		r.t.Errorf("%d records were stored, want %d", end, tableRecords)
	}
}
