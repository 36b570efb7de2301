package interop

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
)

// uncompactedTopics are the topics of testMirrorKills whose bytes must be the leader's.
var uncompactedTopics = []string{"none", "gzip", "snappy", "lz4", "zstd", "txn", "short", "trimmed", "large"}

// largeBatchSize is the size of the largest batch in topic large.
const largeBatchSize = 20 << 20

// testMirrorKills kills and restarts leaders while clients write to the cluster. One mirror runs
// all the time and is mounted. Another one is killed again and again. Both must end up with the
// leaders' logs.
func testMirrorKills(t *testing.T, c *testCluster) {
	steady, killed := c.newMirror(), c.newMirror()
	steady.follow()
	killed.once()
	mounted := newMount(t, steady.dir)

	load := c.newWorkload()
	killEvery, kills := fixture.SoakSize[int64](3, 1), 0
	load.repeat("kill the mirror", func(_ context.Context, n int64) error {
		if !t.Failed() && n%killEvery == 0 {
			if err := killed.runAndKill(n / killEvery); err != nil {
				t.Errorf("run %d: %v", n/killEvery, err)
			}
			kills++
		}
		return nil
	})
	c.createTopic("large", 1, 3, map[string]string{"max.message.bytes": "33554432", "segment.bytes": "33554432"})
	for _, size := range []int{100, largeBatchSize, 100} {
		c.produce(randomRecords("large", 1, 1, size), kgo.ProducerBatchMaxBytes(2*largeBatchSize))
	}
	for _, topic := range fixture.SoakSize([]string{"txn"}, []string{"txn", "trimmed"}) {
		load.advance()
		c.Start() // waits until other replicas can take over
		load.resume()
		c.Node(c.leaderOf(topic)).Kill()
		load.advance()
		c.Start()
	}
	// A new leader may have a lower log start offset than the old one, until it deletes records.
	end := c.endOffset("short")
	load.advance()
	c.waitForRetention("short", end)
	waitForReplica(t, c.Node(c.leaderOf("table")).LogDir(), "table-0", "a compacted log", (*replica).compacted)
	load.stop()
	t.Logf("the mirror was killed %d times", kills)
	c.waitForMarkers("txn")
	c.trimWithinBatch("trimmed")

	c.checkWorkloadCopy(steady, mounted)
	killed.once() // by now, retention has followed the last writes
	c.checkWorkloadCopy(killed, newMount(t, killed.dir))
	steady.stop()
	c.checkBrokerAccepts(killed)
}

// runAndKill starts the command and kills it at a random moment. Depending on n, that is during
// the start, while the mirror catches up, or later. The directory must be valid all the time.
func (m *mirrorDir) runAndKill(n int64) error {
	size, caughtUp := m.logBytes(), m.stderr.Count("caught up")
	err := m.tryStart()
	if err != nil {
		return err
	}
	if n%3 > 0 {
		err = fixture.Wait(func() error {
			if m.logBytes() == size && m.stderr.Count("caught up") == caughtUp && m.t.Context().Err() == nil {
				return errors.New("the mirror copies nothing")
			}
			return nil
		})
	}
	limits := []time.Duration{100 * time.Millisecond, 10 * time.Millisecond, 1500 * time.Millisecond}
	select {
	case <-m.exited:
	case <-time.After(fixture.RandomDuration(limits[n%3])):
	}
	if n%3 == 2 {
		err = errors.Join(err, m.check("while the mirror runs"))
	}
	return errors.Join(err, m.kill(), m.check("after the mirror was killed"))
}

// logBytes returns the size of all segments.
func (m *mirrorDir) logBytes() (size int64) {
	names, _ := filepath.Glob(filepath.Join(m.dir, "*", "*.log")) // the pattern is valid
	for _, name := range names {
		if info, err := os.Stat(name); err == nil {
			size += info.Size()
		}
	}
	return size
}

// waitForRetention waits until the cluster has deleted an offset of partition 0.
func (c *testCluster) waitForRetention(topic string, offset int64) {
	c.t.Helper()
	retry(c.t, func(context.Context) error {
		if start := c.startOffset(topic); start <= offset {
			return fmt.Errorf("%s starts at offset %d, want more than %d", topic, start, offset)
		}
		return nil
	})
}

// trimWithinBatch appends a batch to partition 0, and deletes all records before its middle. It
// returns the new log start offset.
func (c *testCluster) trimWithinBatch(topic string) int64 {
	c.t.Helper()
	records := randomRecords(topic, 1, 100, 30)
	c.produce(records)
	start := records[50].Offset
	retry(c.t, func(ctx context.Context) error { return c.deleteRecords(ctx, topic, start) })
	waitForBatch(c.t, c.Node(c.leaderOf(topic)).LogDir(), topic+"-0", "a batch around the log start offset",
		func(h batch.Header) bool { return h.BaseOffset < start && start <= h.LastOffset() })
	return start
}

// waitForBatch waits until a partition has a batch that meets a condition.
func waitForBatch(t *testing.T, logDir, partition, want string, ok func(batch.Header) bool) {
	t.Helper()
	waitForReplica(t, logDir, partition, want, func(r *replica) bool { return slices.ContainsFunc(r.batches, ok) })
}

// checkWorkloadCopy compares a mirror and its mount with the cluster.
func (c *testCluster) checkWorkloadCopy(m *mirrorDir, mounted *mount) {
	t := c.t
	c.waitForCopy(m, uncompactedTopics...)
	c.waitForCopy(m, offsetsTopic) // too small to be compacted
	checkWorkloadEvents(t, m.dir)
	for _, topic := range uncompactedTopics {
		for n := range c.describe(topic).Partitions {
			retry(t, func(context.Context) error {
				return mounted.compareValues(fmt.Sprintf("%s-%d", topic, n), c.kcat(topic, n))
			})
		}
	}
	end := c.endOffset("table")
	waitForJSON(t, mounted.path("table-0", "status.json"), func(s struct{ LogEndOffset int64 }) bool { return s.LogEndOffset == end })
	c.checkNewestRecords(mounted, "table")
	rows := groupRows(string(klogfsOutput(t, "groups", "--log-dirs", m.dir, "--describe", "--all-groups")))
	for _, group := range workloadGroups {
		want := fmt.Sprintf("%s txn 0 %d %d ", group, c.committedOffset(group), c.endOffset("txn"))
		if !slices.ContainsFunc(rows, func(row string) bool { return strings.HasPrefix(row, want) }) {
			t.Errorf("klogfs groups prints %q, want a row %q", rows, want)
		}
	}
	purged := m.strays("trimmed-0")
	if strays := m.strays("*"); len(strays) > len(purged) {
		t.Errorf("the cluster has deleted only records of trimmed early, but the mirror has set aside %q", strays)
	}
}

// checkWorkloadEvents checks that a mirror's logs show each event that the test should cause.
func checkWorkloadEvents(t *testing.T, dir string) {
	for topic := range codecTopics {
		waitForBatch(t, dir, topic+"-0", "a batch with that codec", func(h batch.Header) bool { return h.Attributes.Codec().String() == topic })
	}
	waitForBatch(t, dir, "large-0", "a large batch", func(h batch.Header) bool { return h.Size() > largeBatchSize })
	waitForReplica(t, dir, "txn-0", "aborted transactions and several leader epochs", func(r *replica) bool {
		return len(r.aborted) > 0 && r.batches[0].PartitionLeaderEpoch < r.batches[len(r.batches)-1].PartitionLeaderEpoch
	})
	waitForReplica(t, dir, "short-0", "deleted segments", func(r *replica) bool { return len(r.batches) > 0 && r.batches[0].BaseOffset > 0 })
	waitForReplica(t, dir, "table-0", "a compacted log", (*replica).compacted)
}
