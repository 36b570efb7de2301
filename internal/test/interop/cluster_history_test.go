package interop

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"slices"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

// mountAndCache returns a new mount that has a partition in its cache.
func (c *testCluster) mountAndCache(partition string, values []byte) *mount {
	c.t.Helper()
	m := c.mountWithTimeout(endlessTimeout)
	checkEqual(c.t, "values of "+partition, m.read(partition, "values"), values)
	if cached := m.counters().CacheBytes; cached < int64(len(values)) {
		c.t.Fatalf("the cache has %d bytes, want at least %d", cached, len(values))
	}
	return m
}

// waitForContent waits until a file has some content.
func (m *mount) waitForContent(name string, want []byte) {
	m.t.Helper()
	retry(m.t, func(context.Context) error {
		got, err := os.ReadFile(m.path(name))
		if err == nil && !bytes.Equal(got, want) {
			return fmt.Errorf("%s: got %.30q, want %.30q", name, got, want)
		}
		return err
	})
}

// testClusterDeletedRecords lets another client move the log start offset into a cached batch.
func testClusterDeletedRecords(t *testing.T, c *testCluster) {
	const topic, partition, start = "trimmed", "trimmed-0", 4003
	c.createTopic(topic, 1, 3, nil)
	records := randomRecords(topic, 1, 6000, 1000)
	values := c.produce(records, smallBatches...)
	byView, byOffset := c.mountAndCache(partition, values), c.mountAndCache(partition, values)
	retry(t, func(ctx context.Context) error { return c.deleteRecords(ctx, topic, start) })

	checkEqual(t, "values", byView.read(partition, "values"), lastLines(values, len(records)-start))
	byOffset.waitForENOENT(fmt.Sprint(partition, "/offset/", start-1))
	checkEqual(t, "the first record", byOffset.read(partition, "offset", fmt.Sprint(start)), records[start].Value)
}

// testClusterRecreatedTopic deletes a cached topic and creates it again. The new log has the same
// offsets, size and leader epoch, so only the topic ID shows the difference.
func testClusterRecreatedTopic(t *testing.T, c *testCluster) {
	const topic, partition = "recreated", "recreated-0"
	c.createTopic(topic, 1, 3, nil)
	old := c.produce(randomRecords(topic, 1, 2000, 1000), smallBatches...)
	byView, byOffset, writer := c.mountAndCache(partition, old), c.mountAndCache(partition, old), c.mountAndCache(partition, old)
	stale := writer.openFile(partition+"/write", os.O_WRONLY)
	c.deleteTopic(topic)
	c.createTopic(topic, 1, 3, nil)
	records := randomRecords(topic, 1, 2000, 1000)
	values := c.produce(records, smallBatches...)

	byView.waitForValues(partition, values)
	byOffset.waitForContent(partition+"/offset/1000", records[1000].Value)
	_, err := stale.WriteString("for the old topic\n")
	writer.checkRefused(err, syscall.ESTALE, topic)
	retry(t, func(context.Context) error { return writer.echo(partition+"/write", "for the new topic") })
	checkEqual(t, "values", c.kcat(topic, 0), append(values, "for the new topic\n"...))
}

// testClusterCompaction compacts a cached topic. No offset or epoch shows that.
func testClusterCompaction(t *testing.T, c *testCluster) {
	const topic, partition = "cleaned", "cleaned-0"
	c.createTopic(topic, 1, 3, map[string]string{"segment.bytes": "1048576"})
	m := c.mountAndCache(partition, c.produce(randomRecords(topic, 1, 3000, 1000), smallBatches...))
	c.compact(topic)
	retry(t, func(context.Context) error { return m.compareValues(partition, c.kcat(topic, 0)) })
	m.waitForENOENT(partition + "/offset/0")
}

// testClusterUncleanElection makes the cluster lose records that are in the caches of three mounts.
// One of them wrote these records, and sees the log get shorter. The others are idle until the new
// log is longer, so only the leader epochs show that the logs differ. The same holds for the
// processes of klogfs cat that run, and those that are paused.
func testClusterUncleanElection(t *testing.T, c *testCluster) {
	const topic, partition = "unclean", "unclean-0"
	c.createTopic(topic, 1, 2, nil)
	replicas := c.describe(topic).Partitions[0].Replicas
	oldLeader, newLeader := replicas[0], replicas[1]
	kept := c.produce(randomRecords(topic, 1, 1200, 1000), smallBatches...)
	writer := c.mountWithTimeout(endlessTimeout)
	writer.mustEcho(partition+"/write", "kept")
	kept = append(kept, "kept\n"...)
	c.Start() // waits until both replicas are in sync

	c.Node(newLeader).Stop()
	lost := bytes.Repeat([]byte("a record that the cluster will lose\n"), 2000)
	writer.cat(partition, lost)
	all := slices.Concat(kept, lost)
	checkEqual(t, "values before the election", writer.read(partition, "values"), all)
	byView, byOffset := c.mountAndCache(partition, all), c.mountAndCache(partition, all)
	running, paused := c.startCats(writer, topic), c.startCats(c.mountWithTimeout(endlessTimeout), topic)
	cats := slices.Concat(running, paused)
	cats.checkOutput(all)
	paused.signal(syscall.SIGSTOP)

	c.Node(oldLeader).Kill()
	c.StartNode(newLeader)
	c.elect(kadm.ElectLiveReplica, topic, newLeader)
	if end := c.endOffset(topic); end != 1201 {
		t.Fatalf("the new leader's log ends at offset %d, want 1201", end)
	}
	writer.waitForValues(partition, kept)
	// The new leader has not seen the producer's last sequence numbers.
	writer.mustEcho(partition+"/write", "added")

	records := randomRecords(topic, 1, 3000, 1000)
	all = slices.Concat(kept, []byte("added\n"), c.produce(records, smallBatches...))
	checkEqual(t, "values of the mount that wrote", writer.read(partition, "values"), all)
	checkEqual(t, "values of an idle mount", byView.read(partition, "values"), all)
	byOffset.waitForContent(fmt.Sprint(partition, "/offset/", records[500].Offset), records[500].Value)
	paused.signal(syscall.SIGCONT)
	cats.checkOutput(slices.Concat(kept, lost, all[len(kept):]))
	cats.waitForMessage("has lost offsets 1201 to 3200")
}
