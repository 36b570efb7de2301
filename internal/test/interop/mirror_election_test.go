package interop

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"klogfs/internal/test/kafkatest"
)

// testMirrorUncleanElection makes the cluster lose records that two mirrors have copied. One
// mirror keeps running, and sees a log that is shorter than its own. The other is paused until
// the new log is longer, so only the leader epochs show that the logs differ.
func testMirrorUncleanElection(t *testing.T, c *testCluster) {
	const topic, partition = "unclean", "unclean-0"
	c.createTopic(topic, 1, 2, nil)
	replicas := c.describe(topic).Partitions[0].Replicas
	oldLeader, newLeader := replicas[0], replicas[1]
	running, paused := c.newMirror("--topic", topic), c.newMirror("--topic", topic)
	running.follow()
	mounted := newMount(t, running.dir)
	kept := c.produce(randomRecords(topic, 1, 1200, 1000))
	c.Start() // waits until both replicas are in sync

	c.Node(newLeader).Stop()
	// The lost records begin within a segment, and fill further ones.
	lost := slices.Concat(c.produce(randomRecords(topic, 1, 100, 1000)), c.produce(randomRecords(topic, 1, 2400, 1000)))
	mounted.waitForValues(partition, slices.Concat(kept, lost))
	paused.once()
	c.waitForCopy(paused, topic)

	c.Node(oldLeader).Kill()
	c.StartNode(newLeader)
	c.elect(kadm.ElectLiveReplica, topic, newLeader)
	if end := c.endOffset(topic); end != 1200 {
		t.Fatalf("the new leader's log ends at offset %d, want 1200", end)
	}
	mounted.waitForValues(partition, kept)

	added := c.produce(randomRecords(topic, 1, 3000, 1000))
	mounted.waitForValues(partition, slices.Concat(kept, added))
	running.stop()
	paused.once()
	for _, m := range []*mirrorDir{running, paused} {
		c.waitForCopy(m, topic)
		m.checkSetAside(partition, lost)
	}
}

// elect asks for elections until a node leads the only partition of a topic. Unclean ones fail until the
// controller has noticed that the old leader is dead.
func (c *testCluster) elect(how kadm.ElectLeadersHow, topic string, leader int32) {
	c.t.Helper()
	retry(c.t, func(ctx context.Context) error {
		results, err := c.admin.ElectLeaders(ctx, how, kadm.TopicsSet{topic: {0: {}}})
		if err != nil {
			return err
		}
		topics, err := c.admin.ListTopics(ctx, topic)
		if got := topics[topic].Partitions[0].Leader; err == nil && got != leader {
			return fmt.Errorf("the leader is %d, want %d; the election returned %v", got, leader, results)
		}
		return err
	})
	c.Admin().WaitForPartitions(topic, fmt.Sprint("the leader ", leader), func(all []kafkatest.Partition) bool {
		return len(all) == 1 && all[0].Leader == leader
	})
}
