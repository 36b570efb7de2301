package interop

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/kafkatest"
)

// testMirrorLag limits the rate of a mirror so that it stays behind. Its status and metrics, and
// those of a mount, must show the lag. Without the limit, the lag must become zero.
func testMirrorLag(t *testing.T, c *testCluster) {
	const topic, partition, count = "lagging", "lagging-0", 2000
	c.createTopic(topic, 1, 3, nil)
	records := randomRecords(topic, 1, count, 10_000)
	for i, r := range records {
		r.Timestamp = time.Now().Add(time.Duration(i-count) * time.Second)
	}
	c.produce(records, kgo.ProducerBatchMaxBytes(100_000))
	addr := kafkatest.ReserveAddr(t)
	m := c.newMirror("--topic", topic, "--metrics-listen", addr)

	m.start("--rate", "20000")
	m.waitForStatus(func(s mirrorState) bool {
		p := s.Partitions[partition]
		return s.Running && s.shows(true) && p.shows(true) && p.HighWatermark == count && p.LagRecords == count-p.LogEndOffset
	})
	mounted := newMount(t, m.dir)
	waitForLag(mounted, addr, topic, true)
	if err := os.Mkdir(mounted.path("topics", "new"), 0o755); !errors.Is(err, syscall.EROFS) {
		t.Errorf("create a topic in the mount of a mirror: got %v, want EROFS", err)
	}
	m.stop()
	runProgram(t, 4, m.binary, "check", m.dir)
	m.stderr.CheckCounts(t, map[string]int{"caught up": 0})
	m.waitForStatus(func(s mirrorState) bool { return !s.Running })

	m.follow()
	m.waitForStatus(func(s mirrorState) bool {
		return s.Running && s.shows(false) && s.Partitions[partition].LogEndOffset == count
	})
	waitForLag(mounted, addr, topic, false)
	m.stop()
	c.waitForCopy(m, topic)
}

// shows reports whether the lag is positive in all units if behind is true, or else zero.
func (l mirrorLag) shows(behind bool) bool {
	if behind {
		return l.LagRecords > 0 && l.LagBytes > 0 && l.LagSeconds > 0
	}
	return l == mirrorLag{}
}

// waitForLag waits until a mount and the metrics at addr show whether partition 0 is behind.
func waitForLag(m *mount, addr, topic string, behind bool) {
	m.t.Helper()
	for _, name := range []string{m.path("status.json"), m.path(topic+"-0", "status.json")} {
		waitForJSON(m.t, name, func(s struct{ Mirror *mirrorLag }) bool { return s.Mirror != nil && s.Mirror.shows(behind) })
	}
	retry(m.t, func(context.Context) error { return checkLagMetrics(m.read("metrics"), topic, behind) })
	retry(m.t, func(context.Context) error {
		response, err := (&http.Client{Timeout: attemptTimeout}).Get("http://" + addr + "/metrics")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		metrics, err := io.ReadAll(response.Body)
		return errors.Join(err, checkLagMetrics(metrics, topic, behind))
	})
}

func checkLagMetrics(metrics []byte, topic string, behind bool) error {
	for _, unit := range []string{"records", "bytes", "seconds"} {
		name := fmt.Sprintf(`klogfs_mirror_lag_%s{partition="0",topic=%q}`, unit, topic)
		match := regexp.MustCompile(regexp.QuoteMeta(name) + ` (\d\S*)`).FindSubmatch(metrics)
		if match == nil {
			return fmt.Errorf("metric %s is missing", name)
		}
		if (string(match[1]) != "0") != behind {
			return fmt.Errorf("the metric is still %s", match[0])
		}
	}
	return nil
}
