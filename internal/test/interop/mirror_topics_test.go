package interop

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"klogfs/internal/test/fixture"
)

// testMirrorAddedPartitions adds topics and partitions while one mirror runs and one is paused.
// They must copy those that --topic and --exclude select.
func testMirrorAddedPartitions(t *testing.T, c *testCluster) {
	c.createTopic("added.old", 1, 3, nil)
	c.produce(randomRecords("added.old", 1, 10, 30))
	flags := []string{"--topic", "added.*", "--exclude", "*.excluded"}
	running, paused := c.newMirror(flags...), c.newMirror(flags...)
	running.follow()
	paused.once()
	mounted := newMount(t, running.dir)

	for _, topic := range []string{"unselected", "added.excluded", "added.new"} {
		c.createTopic(topic, 1, 3, nil)
		c.produce(randomRecords(topic, 1, 10, 30))
	}
	c.topics().GrowTopic("added.old", 3)
	c.produce(randomRecords("added.old", 3, 10, 30))

	mounted.waitForValues("added.old-2", c.kcat("added.old", 2))
	paused.once()
	for _, m := range []*mirrorDir{running, paused} {
		c.waitForCopy(m, "added.old", "added.new")
		if found := segmentFiles(t, m.dir, "unselected-0", "added.excluded-0"); found != nil {
			t.Errorf("the mirror has copied %q", found)
		}
	}
	running.stop()
}

// testMirrorChangedConfig turns compaction on for a topic while one mirror runs and one is paused.
// They must record the new configuration and apply it, because they were told not to wait.
func testMirrorChangedConfig(t *testing.T, c *testCluster) {
	const topic = "reconfigured"
	c.createTopic(topic, 1, 3, nil)
	c.produce(randomRecords(topic, 1, 3000, 1000))
	running := c.newMirror("--topic", topic, "--compact-now", topic)
	paused := c.newMirror("--topic", topic, "--set-aside", "0")
	running.follow()
	paused.once()
	c.waitForCopy(running, topic)
	c.waitForCopy(paused, topic)

	c.compact(topic)
	paused.once()
	for _, m := range []*mirrorDir{paused, running} {
		waitForReplica(t, m.dir, topic+"-0", "a compacted log", (*replica).compacted)
		mounted := newMount(t, m.dir)
		c.checkNewestRecords(mounted, topic)
		if config := mounted.read("topics", topic, "config"); !bytes.Contains(config, []byte("cleanup.policy=compact\n")) {
			t.Errorf("the mount shows the old configuration:\n%s", config)
		}
		fixture.Eventually(t, func() bool {
			return bytes.Contains(readFile(t, filepath.Join(m.dir, "cluster.json")), []byte(`"compact"`))
		})
	}
	running.stop()
}

// compact turns compaction on for a topic, and waits until all nodes have compacted partition 0.
func (c *testCluster) compact(topic string) {
	c.t.Helper()
	c.topics().SetConfig(topic, map[string]string{"cleanup.policy": "compact"})
	for _, id := range c.describe(topic).Partitions[0].Replicas {
		waitForReplica(c.t, c.Node(id).LogDir(), topic+"-0", "a compacted log", (*replica).compacted)
	}
}

// testMirrorDeletedTopics deletes two topics and creates one of them again, while one mirror runs
// and one is paused. The new log is longer than the old one and has the same leader epoch, so only
// the topic ID shows the difference.
func testMirrorDeletedTopics(t *testing.T, c *testCluster) {
	const deleted, recreated = "gone.deleted", "gone.recreated"
	old := map[string][]byte{}
	for _, topic := range []string{deleted, recreated} {
		c.createTopic(topic, 2, 3, nil)
		old[topic] = c.produce(randomRecords(topic, 1, 10, 30))
	}
	running, paused := c.newMirror("--topic", "gone.*"), c.newMirror("--topic", "gone.*")
	running.follow()
	paused.once()
	mounted := newMount(t, running.dir)
	for topic, values := range old {
		mounted.waitForValues(topic+"-0", values)
		c.deleteTopic(topic)
	}
	c.createTopic(recreated, 1, 3, nil)
	values := append(c.produce(randomRecords(recreated, 1, 10, 30)), c.produce(randomRecords(recreated, 1, 10, 30))...)

	mounted.waitForValues(recreated+"-0", values)
	paused.once()
	for _, dir := range []string{mounted.point, running.dir, paused.dir} {
		for _, partition := range []string{deleted + "-0", deleted + "-1", recreated + "-1"} {
			fixture.Until(t, func() error {
				if _, err := os.Stat(filepath.Join(dir, partition)); !isGone(err) {
					return fmt.Errorf("%s is still in %s", partition, dir)
				}
				return nil
			})
		}
	}
	running.stop()
	for _, m := range []*mirrorDir{running, paused} {
		c.waitForCopy(m, recreated)
		for topic, values := range old {
			m.checkSetAside(topic+"-0", values)
		}
	}
}

// testMirrorManyPartitions copies 300 partitions, and in make soak 5,000. Then it starts the mirror again, which must
// notice new records in a few of them.
func testMirrorManyPartitions(t *testing.T, c *testCluster) {
	const topics = 10
	partitions := fixture.SoakSize(30, 500)
	var names []string
	for i := range topics {
		names = append(names, fmt.Sprintf("many.%d", i))
		c.createTopic(names[i], partitions, 1, nil)
		c.produce(randomRecords(names[i], partitions, 1, 30))
	}
	m := c.newMirror("--topic", "many.*")
	m.once()
	m.follow()
	for _, topic := range names {
		c.produce(randomRecords(topic, 3, 1, 30))
	}
	m.waitForStatus(func(s mirrorState) bool {
		var records int64
		for _, p := range s.Partitions {
			records += p.LogEndOffset
		}
		return records == int64(topics*(partitions+3))
	})
	m.stop()
	for _, topic := range names {
		for n, p := range c.describe(topic).Partitions {
			name := fmt.Sprintf("%s-%d/%020d.log", topic, n, 0)
			checkEqual(t, name, readFile(t, filepath.Join(m.dir, name)), readFile(t, filepath.Join(c.Node(p.Leader).LogDir(), name)))
		}
	}
}
