package interop

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/test/fixture"
)

// restores mirrors a topic, and restores it into the same server under another name.
func (s *olderServer) restores(t *testing.T) {
	c, stateDir := newKafkaClient(t, s.seeds...), t.TempDir()
	topic := "orders-" + strings.ToLower(fixture.RandomText()[:8])
	c.fillOrders(topic, time.Now().Add(-time.Hour), map[string]string{"min.compaction.lag.ms": "1234"})
	c.commitAt(topic, topic, 123, 0, 300, 7, 8)
	orders, m := c.readOriginal(topic, topic), c.newMirror("--topic", topic, "--topic", offsetsTopic)
	m.once()
	args := append([]string{"restore", "--state-dir", stateDir, "--rename", topic + "=new-" + topic, m.dir}, s.args...)
	if !s.has(kmsg.InitProducerID) {
		_, messages := runProgram(t, 1, klogfsBinary(t), args...)
		checkContains(t, "the messages", messages, "lacks the request")
		return
	}
	_, messages := runProgram(t, 0, klogfsBinary(t), args...)
	c.checkRestored(orders, "new-"+topic, stateDir)
	if !s.has(kmsg.AlterConfigs) {
		checkContains(t, "the messages", messages, "keeping the restore's")
		return
	}
	const oldDefault = "message.timestamp.after.max.ms" // a backup keeps that of Kafka 3, because Kafka 4 has another
	c.awaitConfig("new-"+topic, withoutRetention(orders.config), oldDefault)
	runPrinted(t, messages, "retention is off")
	c.awaitConfig("new-"+topic, orders.config, oldDefault)
}
