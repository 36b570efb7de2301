package interop

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// TestMirrorOfRestoredBroker starts a broker twice from the same snapshot of its disk. Both times, it uses the same
// IDs and leader epochs, but for different records.
func TestMirrorOfRestoredBroker(t *testing.T) {
	t.Parallel()
	fixture.Require(t, "/dev/fuse")
	const topic = "restored"
	b := kafkatest.Require(t).NewBroker(t, filepath.Join(t.TempDir(), "logs"), nil)
	b.Start()
	c, snapshot := newKafkaClient(t, b.Addr()), filepath.Join(t.TempDir(), "snapshot")
	c.createTopic(topic, 1, 1, nil)
	b.Stop()
	if err := os.CopyFS(snapshot, os.DirFS(b.LogDir())); err != nil {
		t.Fatal(err)
	}

	b.Start()
	m := c.newMirror("--topic", topic)
	copied := c.produce(randomRecords(topic, 1, 1, 30))
	m.once()
	b.Kill()
	if err := errors.Join(os.RemoveAll(b.LogDir()), os.Rename(snapshot, b.LogDir())); err != nil {
		t.Fatal(err)
	}

	b.Start()
	for range 2 { // the second batch begins where the copy ends
		c.produce(randomRecords(topic, 1, 1, 30))
	}
	m.start("--once")
	m.wait(1)
	m.stderr.CheckCounts(t, map[string]int{"klogfs: restored-0: the leader's log doesn't continue the copy: it has another record batch at offset 0": 1})
	checkEqual(t, "values of the copy", newMount(t, m.dir).read(topic+"-0", "values"), copied)
}
