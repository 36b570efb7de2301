package restore

import (
	"context"
	"fmt"

	"klogfs/batch"
	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/backup/restore/schemas"
	"klogfs/internal/base/usertext"
	"klogfs/internal/schema/registry"
)

// clusterTopic is a topic of the cluster that has schemas, or may get some.
type clusterTopic struct {
	name string
	replay.Peeked
	*schemas.Topic
	// usedEnd is the offset after the last record that means something.
	usedEnd int64
	// err says why its schemas are unknown.
	err error
}

func (t *clusterTopic) isMissing() bool { return t.err == nil && t.Partitions == 0 }

func (c *schemaCheck) readCluster(ctx context.Context, name string) *clusterTopic {
	t := &clusterTopic{name: name, Topic: schemas.NewTopic()}
	t.Peeked, t.err = replay.Peek(ctx, c.cluster, c.r.Warn, name, func(r *batch.Record) {
		t.Add(r.Key, r.Value)
		if !schemas.IsNoop(r.Key) {
			t.usedEnd = max(t.usedEnd, r.Offset+1)
		}
	})
	if t.err != nil {
		t.err = fmt.Errorf("read the cluster's %s: %w", name, t.err)
	}
	t.Finish()
	return t
}

// readDestination reads the topic that gets the backup's schemas.
func (c *schemaCheck) readDestination(ctx context.Context) error {
	if c.source == nil {
		return nil
	}
	c.destination = c.readCluster(ctx, c.source.name)
	d := c.destination
	if d.err != nil {
		return d.err
	}
	c.source.unused = d.Partitions > 0 && !d.IsUsed()
	c.journal.PassOver(d.name, d.usedEnd, d.End) // the cluster's registry may have started since the last round
	return nil
}

// readTarget sets target. If the cluster lacks the topic, a registry can only use the restored one.
func (c *schemaCheck) readTarget(ctx context.Context) {
	name := c.r.Schemas.topic()
	if c.source != nil && c.source.name == name {
		c.target = c.destination
		return
	}
	c.target = c.readCluster(ctx, name)
	if c.target.isMissing() && c.source == nil && name != registry.DefaultTopic {
		if usual := c.readCluster(ctx, registry.DefaultTopic); usual.HasSchemas() {
			c.target = usual // the name was meant for the backup
		}
	}
	switch {
	case !c.target.isMissing():
	case c.source != nil:
		c.target = c.destination
		c.r.Warn(fmt.Sprintf("the cluster has no topic %s, and the schemas go to %s: give its registry kafkastore.topic=%[2]s", name, c.source.name))
	default:
		c.target.err = fmt.Errorf("the cluster has no topic %s, or hides it from this user", name)
	}
}

// checkDestination refuses to restore schemas into a topic on which no registry starts, or whose own schemas they replace.
func (c *schemaCheck) checkDestination(restored *schemas.Topic) error {
	if restored == nil {
		return nil
	}
	d := c.destination
	replaced := d.RedefinedBy(restored)
	if !c.continues(c.source) {
		replaced = append(replaced, d.DisplacedBy(restored)...)
	}
	switch {
	case len(replaced) > 0:
		return c.refuse(fmt.Sprintf("the backup's %s would replace schemas that the cluster's own records may use: %s", c.source.oldName, usertext.Summary(replaced)),
			fmt.Sprintf("leave it out with --exclude %s, and import the schemas that the cluster lacks with their IDs", c.source.oldName))
	case c.continues(c.source):
	case d.Partitions > int(c.source.partitions):
		return c.refuse(fmt.Sprintf("the cluster's %s has %d partitions, but a schema registry needs exactly one", d.name, d.Partitions),
			"delete that topic if it has no schemas")
	case d.Policy != "compact" && (d.OwnsPolicy || d.Policy != "" && d.HasRecords):
		return c.refuse(fmt.Sprintf("the cluster's %s has cleanup.policy=%s, but a schema registry needs compact", d.name, d.Policy),
			fmt.Sprintf("first run: klogfs topic alter %s --topic %s --config cleanup.policy=compact", c.r.Schemas.Cluster, d.name))
	}
	return nil
}

// warnOfSequences warns if records get other offsets than Redpanda's registry has noted in their keys.
func (c *schemaCheck) warnOfSequences(ctx context.Context) error {
	selection := c.source.parts[0].selection
	// The record with the offset from gets the offset to.
	from := selection.Start
	to := c.destination.End
	if c.continues(c.source) {
		mark := c.journal.Topics[c.source.name].Partitions[0].Mark
		from = mark.Next
		to = mark.Offset
	}
	skipped := 0
	err := eachSelected(ctx, selection, func(r *batch.Record) bool {
		if r.Offset < from {
			return true
		}
		if schemas.IsSkippedAfterMove(r.Key, r.Value, r.Offset, to) {
			skipped++
		}
		to++
		return true
	})
	if skipped > 0 {
		c.r.Warn(fmt.Sprintf(`Redpanda's schema registry will skip %d of the records of %s, because their new offsets differ from their "seq": `+
			"for Redpanda, leave the topic out with --exclude, and import the schemas with their IDs", skipped, c.source.name))
	}
	return err
}
