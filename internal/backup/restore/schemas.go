package restore

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/backup/restore/schemas"
	"klogfs/internal/schema/registry"
)

// SchemaOptions say how the schemas of a backup are compared with those of a running cluster.
type SchemaOptions struct {
	// Topic is the name of the registry's topic, if that isn't _schemas.
	Topic string
	// Registry is nil, or asks the cluster's registry.
	Registry schemas.Registry
	// Ignore turns refusals into warnings.
	Ignore bool
	// Target has the arguments with which another command reaches the cluster and its registry, and Cluster those for only
	// the cluster.
	Target, Cluster string
}

func (o *SchemaOptions) topic() string { return cmp.Or(o.Topic, registry.DefaultTopic) }

// schemaCheck keeps the meaning of the records that go into a running cluster.
type schemaCheck struct {
	r       *restore
	cluster replay.Options
	journal *replay.Journal

	// backup has all schemas of the backup. mirror is set if they are from the mirror that has set it aside.
	backup *schemas.Topic
	mirror string
	// source is nil, or the backup's topic with the schemas if that is restored. destination is what the cluster has of it.
	source      *topic
	destination *clusterTopic
	// target is the topic of the cluster's registry.
	target *clusterTopic
	// whole is set for the topics that are restored from their start in spite of --since.
	whole map[*topic]bool
	// isSample is set if not all IDs are needed.
	isSample bool

	mu   sync.Mutex
	uses map[*topic][]*schemas.Uses
}

func (r *restore) newSchemaCheck(cluster replay.Options, journal *replay.Journal) *schemaCheck {
	return &schemaCheck{
		r: r, cluster: cluster, journal: journal, source: r.byOldName[r.schemasTopic],
		whole: map[*topic]bool{}, uses: map[*topic][]*schemas.Uses{},
	}
}

// prepare reads the schemas of both sides. It must run before the records are selected.
func (c *schemaCheck) prepare(ctx context.Context) error {
	for _, step := range []func(context.Context) error{c.readBackup, c.readDestination, c.chooseWhole} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	c.readTarget(ctx)
	c.isSample = !c.needsAllIDs()
	return ctx.Err()
}

// needsAllIDs reports whether the result can depend on which IDs the records use.
func (c *schemaCheck) needsAllIDs() bool {
	switch {
	case c.r.Schemas.Registry != nil, !c.backup.Knows(c.target.Topic):
		return true
	case !c.backup.HasSchemas():
		return false
	case !c.backup.AgreesWith(c.target.Topic):
		return true
	case len(c.r.Rename) > 0 && !c.backup.AgreesWith(c.backup):
		return true // the name of a topic chooses among the contexts
	}
	addsAll := c.fillsTarget() && c.journal.Until == nil && (c.journal.Since == nil || c.whole[c.source])
	return !addsAll && !c.target.HasAllOf(c.backup)
}

// fillsTarget reports whether the restore adds the backup's schemas to the topic of the cluster's registry.
func (c *schemaCheck) fillsTarget() bool { return c.source != nil && c.target == c.destination }

// bringsApicurio reports whether Apicurio will have the backup's schemas, and no others.
func (c *schemaCheck) bringsApicurio() bool {
	t := c.r.byOldName[apicurioJournal]
	return c.whole[t] && t.name == apicurioJournal && c.r.Schemas.Registry == nil
}

// continues reports whether an earlier run has sent records to a topic.
func (c *schemaCheck) continues(t *topic) bool {
	earlier := c.journal.Topics[t.name]
	if earlier == nil || !earlier.HasBegun() {
		return false
	}
	return t != c.source || c.destination.Partitions > 0 && c.destination.ID == earlier.ID // a deleted topic begins anew
}

// adapt adds to the survey of a partition what the check needs.
func (c *schemaCheck) adapt(p *part, s logcopy.Survey) logcopy.Survey {
	if c.whole[p.topic] {
		s.Since = nil
	}
	if p.topic == c.source || p.topic.oldName == apicurioJournal {
		return s
	}
	uses := schemas.NewUses(c.backup, c.target.Topic, p.topic.oldName, c.isSample)
	s.Observer = uses
	c.mu.Lock()
	defer c.mu.Unlock()
	c.uses[p.topic] = append(c.uses[p.topic], uses)
	return s
}

// finish must run when the records are selected, and before the cluster is changed.
func (c *schemaCheck) finish(ctx context.Context) error {
	restored, err := c.readRestored(ctx)
	if err != nil {
		return err
	}
	if err := c.checkDestination(restored); err != nil {
		return err
	}
	if err := c.compare(ctx, restored); err != nil {
		return err
	}
	return c.warnOfSince(ctx)
}

// compare looks up the IDs of the selected records on both sides.
func (c *schemaCheck) compare(ctx context.Context, restored *schemas.Topic) error {
	comparison := schemas.Comparison{Backup: c.backup, Registry: c.r.Schemas.Registry}
	for t, uses := range c.uses {
		comparison.Add(uses, t.name)
		if slices.ContainsFunc(uses, (*schemas.Uses).MayHaveUnknownIDs) && !c.bringsApicurio() {
			c.journal.Remember(replay.UnknownSchemas, t.name) // so the move isn't called exact
		}
	}
	c.uses = nil
	comparison.Target = c.target.Topic
	comparison.TargetErr = c.target.err
	if c.fillsTarget() {
		comparison.TargetErr = nil
		comparison.Restored = restored
		comparison.IsNewTopic = c.target.Partitions == 0
	}
	findings, err := comparison.Run(ctx)
	if err != nil {
		return err
	}
	return c.report(findings)
}
