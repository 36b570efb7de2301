package interop

import (
	"bytes"
	"context"
	"slices"
	"testing"
)

// testMirrorMissedOffsets deletes records that two paused mirrors don't have yet. They must
// continue at the new log start offset, and remember which offsets they have missed. The one with
// --keep forever must keep the records before the gap.
func testMirrorMissedOffsets(t *testing.T, c *testCluster) {
	const topic, partition = "paused", "paused-0"
	c.createTopic(topic, 1, 3, nil)
	first := c.produce(randomRecords(topic, 1, 100, 30))
	plain, archive := c.newMirror("--topic", topic), c.newMirror("--topic", topic, "--keep", "forever")
	plain.once()
	archive.once()

	c.produce(randomRecords(topic, 1, 100, 30))
	start := c.trimWithinBatch(topic)
	for _, m := range []*mirrorDir{plain, archive, plain, archive} {
		m.once()
		c.waitForCopy(m, topic)
		m.waitForStatus(func(s mirrorState) bool {
			return slices.Equal(s.Partitions[partition].Missed, []missedOffsets{{100, start}})
		})
	}
	for _, m := range []*mirrorDir{plain, archive} {
		m.stderr.CheckCounts(t, map[string]int{missedRecords: 1})
	}
	last := c.kcat(topic, 0)
	checkEqual(t, "values in the mirror", newMount(t, plain.dir).read(partition, "values"), last)
	if got := newMount(t, archive.dir).read(partition, "values"); !bytes.HasPrefix(got, first) || !bytes.HasSuffix(got, last) {
		t.Errorf("the archive lacks values before or after the gap:\n%s", got)
	}
	checkEqual(t, "values that klogfs serve sends of the archive", newEndpoint(t, archive.dir).kcat(topic, 0), newMount(t, archive.dir).read(partition, "values"))
}

// testMirrorKeepForever checks that an archive keeps what the cluster deletes or compacts.
func testMirrorKeepForever(t *testing.T, c *testCluster) {
	values := map[string][]byte{}
	for _, topic := range []string{"kept.trimmed", "kept.table"} {
		c.createTopic(topic, 1, 3, nil)
		values[topic] = c.produce(randomRecords(topic, 1, 3000, 1000))
	}
	m := c.newMirror("--topic", "kept.*", "--keep", "forever")
	m.follow()
	retry(t, func(ctx context.Context) error { return c.deleteRecords(ctx, "kept.trimmed", 2900) })
	c.waitForRetention("kept.trimmed", 2899)
	c.compact("kept.table")
	for topic := range values {
		values[topic] = slices.Concat(values[topic], c.produce(randomRecords(topic, 1, 10, 30)))
	}
	c.waitForCopy(m, "kept.trimmed")
	m.stop()
	m.once() // without --keep, this run would compact the log
	mounted := newMount(t, m.dir)
	for topic, want := range values {
		checkEqual(t, "values of "+topic, mounted.read(topic+"-0", "values"), want)
	}
}
