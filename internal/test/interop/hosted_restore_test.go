package interop

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// hostedPolicies has the cleanup.policy of a backup's small topics, by the ends of their names.
var hostedPolicies = map[string]string{".compacted": "compact", ".both": "compact,delete"}

// restoreBackup restores the cell's records with a group, and a small topic for each cleanup.policy.
func (c *hostedCell) restoreBackup() {
	lost := "lost." + c.name
	args := []string{"--state-dir", c.t.TempDir(), "--rename", lost + "=" + c.name}
	for suffix := range hostedPolicies {
		args = append(args, "--rename", lost+suffix+"="+c.name+suffix)
	}
	backup := c.makeBackup(lost)
	c.finish(c.start("restore", append(args, backup, c.url())...))

	c.checkPartitions(c.name)
	commits := c.commitsIn(c.name, c.name)
	for n := range c.sizes {
		got, want := commits[int32(n)], c.commit(c.name, n)
		if got.At != want.At || got.Metadata != want.Metadata {
			c.t.Errorf("the group is at %d in partition %d with %.20q, want %d with %.20q", got.At, n, got.Metadata, want.At, want.Metadata)
		}
	}
	for suffix, policy := range hostedPolicies {
		topic := c.name + suffix
		checkEqual(c.t, topic, c.kcat(topic, 0), []byte("kept\n"))
		retry(c.t, func(context.Context) error {
			if got := c.config(topic)["cleanup.policy"]; got != policy {
				return fmt.Errorf("%s has cleanup.policy=%s, want %s", topic, got, policy)
			}
			return nil
		})
	}
}

// commit returns the offset of the cell's group in a partition.
func (c *hostedCell) commit(topic string, partition int) kadm.Offset {
	at := int64(c.sizes[partition] / 2)
	return kadm.Offset{Topic: topic, Partition: int32(partition), At: at, LeaderEpoch: -1, Metadata: strings.Repeat("m", c.commitBytes)}
}

// makeBackup creates topics and the group on the usual broker, and returns their mirror. No condition applies to that.
func (c *hostedCell) makeBackup(topic string) string {
	origin := newKafkaClient(c.t, c.brokers.usual.Addr())
	origin.createTopic(topic, len(c.sizes), 1, nil)
	c.fill(origin, topic)
	for suffix, policy := range hostedPolicies {
		origin.createTopic(topic+suffix, 1, 1, map[string]string{"cleanup.policy": policy})
		origin.produce([]*kgo.Record{{Topic: topic + suffix, Key: []byte("key"), Value: []byte("kept")}})
	}
	for n := range c.sizes { // a broker may not take them all at once
		var offsets kadm.Offsets
		offsets.Add(c.commit(topic, n))
		retry(c.t, func(ctx context.Context) error { return origin.admin.CommitAllOffsets(ctx, c.name, offsets) })
	}
	dir := c.t.TempDir()
	runKlogfs(c.t, "mirror", "--once", "--topic", topic, "--topic", topic+".*", origin.sourceURL(), dir)
	c.backedUp = len(c.firstSegment(dir, topic+"-0"))
	return dir
}
