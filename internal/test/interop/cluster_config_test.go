package interop

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// TestRemovedKeysInCluster: without --allow-delete, the removal of a key is checked against the broker's defaults.
// The description of a topic lacks the default retention if that is set in hours.
func TestRemovedKeysInCluster(t *testing.T) {
	fixture.Require(t, "/dev/fuse")
	b := kafkatest.Require(t).NewBroker(t, filepath.Join(t.TempDir(), "logs"), map[string]string{"log.retention.hours": "1", "log.retention.bytes": "1000"})
	b.Start()
	c := newKafkaClient(t, b.Addr())
	m := c.mountWithTimeout(endlessTimeout)
	for _, tt := range []struct {
		topic, key, value string
		age               time.Duration
		size              int
		refused           bool
		message           string
	}{
		{"old", "retention.ms", "-1", 2 * time.Hour, 1, true, "retention.ms=3600000 would delete records"},
		{"state", "cleanup.policy", "compact", 2 * time.Hour, 1, true, "cleanup.policy=delete with retention.ms=3600000 would"},
		{"large", "retention.bytes", "-1", 0, 2000, true, "retention.bytes=1000 would delete records"},
		{"young", "retention.ms", "-1", 0, 1, false, ""},
	} {
		b.CreateTopic(tt.topic, 1, map[string]string{tt.key: tt.value, "compression.type": "uncompressed"})
		c.produce([]*kgo.Record{{Topic: tt.topic, Key: []byte("k"), Value: make([]byte, tt.size), Timestamp: time.Now().Add(-tt.age)}})
		m.waitForTopic(tt.topic)
		err := os.WriteFile(m.path("topics", tt.topic, "config"), []byte("compression.type=uncompressed\n"+tt.key+"=\n"), 0o644)
		if tt.refused {
			m.checkRefused(err, syscall.EPERM, tt.message)
		} else if err != nil {
			t.Error(err)
		}
		if _, kept := c.config(tt.topic)[tt.key]; kept != tt.refused {
			t.Errorf("%s has %v", tt.topic, c.config(tt.topic))
		}
	}
}
