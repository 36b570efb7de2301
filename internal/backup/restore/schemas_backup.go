package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"klogfs/batch"
	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/backup/restore/schemas"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema/registry"
	"klogfs/logstore"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
)

// findSchemasTopic turns the name that the user has given for the registry's topic into its name in the backup.
func (b *input) findSchemasTopic() {
	has := func(name string) bool { return b.byOldName[name] != nil || b.unselected[name] }
	if t := b.topics[b.schemasTopic]; t != nil {
		b.schemasTopic = t.oldName
	} else if !has(b.schemasTopic) && has(registry.DefaultTopic) {
		b.schemasTopic = registry.DefaultTopic
	}
}

// fitSchemasTopic makes the topic with the schemas one on which a registry starts. Confluent's demands one partition and
// exactly this policy.
func (b *input) fitSchemasTopic(logs map[naming.TopicPartition]*partition.Log) {
	t := b.byOldName[b.schemasTopic]
	if t == nil {
		return
	}
	if policy := t.config["cleanup.policy"]; policy != "compact" {
		config := map[string]string{}
		maps.Copy(config, t.config)
		config["cleanup.policy"] = "compact"
		t.config = config
		b.warn(fmt.Sprintf("setting cleanup.policy to compact in %s, because a schema registry needs that", t.name))
	}
	if t.partitions == 1 {
		return
	}
	if b.onlyTopics && usesOnlyFirst(t, logs) {
		t.partitions = 1
		b.warn(fmt.Sprintf("leaving out the empty partitions of %s, because a schema registry needs exactly one", t.name))
		return
	}
	b.warn(fmt.Sprintf("%s has %d partitions, but a schema registry needs exactly one: import the schemas with their IDs instead", t.name, t.partitions))
}

// usesOnlyFirst reports whether all other partitions of a topic are known to be empty.
func usesOnlyFirst(t *topic, logs map[naming.TopicPartition]*partition.Log) bool {
	for number := int32(1); number < t.partitions; number++ {
		log := logs[naming.TopicPartition{Topic: t.oldName, Partition: number}]
		if log == nil || log.Offline() != nil || !log.Empty() {
			return false
		}
	}
	return true
}

// readBackup reads all schemas of the backup, also if they aren't restored.
func (c *schemaCheck) readBackup(ctx context.Context) error {
	c.backup = schemas.NewTopic()
	defer c.backup.Finish()
	if c.source != nil {
		for _, p := range c.source.parts {
			if err := c.r.readSchemasLog(ctx, p.log, c.backup); err != nil && !batch.IsCorruption(err) { // the selection reports damage
				return fmt.Errorf("read %s: %w", p.origin(), err)
			}
		}
		return nil
	}
	err := c.readUnselected(ctx)
	if err != nil && ctx.Err() == nil {
		c.r.Warn(fmt.Sprintf("can't read all schemas of the backup: %v", err))
	}
	return ctx.Err()
}

func (r *restore) readSchemasLog(ctx context.Context, log *logcopy.Log, into *schemas.Topic) error {
	return log.Records(ctx, r.decided, func(record logcopy.Record) { into.Add(record.Key, record.Value) })
}

// readUnselected reads the schemas of the backup, or else of the mirror that has set the backup aside.
func (c *schemaCheck) readUnselected(ctx context.Context) error {
	root, isAside := logdir.OwningMirror(c.r.Medium.Disk(), c.r.store.LogDirs()[0])
	if !isAside || c.r.unselected[c.r.schemasTopic] {
		return c.r.readSchemas(ctx, c.r.store, c.r.schemasTopic, c.backup)
	}
	mirror, err := c.r.Medium.OpenStore([]string{root}, nil)
	if err != nil {
		return err
	}
	c.mirror = root
	name := c.r.schemasTopic
	if !slices.ContainsFunc(mirror.Partitions(), func(p *logstore.Partition) bool { return p.TopicPartition().Topic == name }) {
		name = registry.DefaultTopic
	}
	c.r.schemasTopic = name
	return errors.Join(c.r.readSchemas(ctx, mirror, name, c.backup), mirror.Close())
}

// readSchemas reads all of a registry's topic, if a store has it.
func (r *restore) readSchemas(ctx context.Context, store *logstore.Store, name string, into *schemas.Topic) error {
	for _, p := range store.Partitions() {
		if p.TopicPartition().Topic != name {
			continue
		}
		log, err := logcopy.Freeze(p.Log, true)
		if err != nil {
			return err
		}
		err = r.readSchemasLog(ctx, log, into)
		if batch.IsCorruption(err) {
			log.SkipDamage()
			err = errors.Join(err, r.readSchemasLog(ctx, log, into)) // a catalog ignores the records that it has
		}
		log.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

// eachSelected calls visit for the selected records of a partition, until visit returns false.
func eachSelected(ctx context.Context, s *logcopy.Selection, visit func(*batch.Record) bool) error {
	return s.Each(ctx, s.Start, func(b *logcopy.Batch) (more bool, _ error) {
		more = true
		err := b.Records(func(r *batch.Record) bool {
			more = visit(r)
			return more
		})
		return more, err
	})
}

// readRestored returns the records of the registry's topic that this restore sends, or nil.
func (c *schemaCheck) readRestored(ctx context.Context) (*schemas.Topic, error) {
	if c.source == nil || c.source.parts[0].selection == nil {
		return nil, nil
	}
	restored := schemas.NewTopic()
	defer restored.Finish()
	for _, p := range c.source.parts {
		if p.selection == nil {
			continue
		}
		err := eachSelected(ctx, p.selection, func(r *batch.Record) bool {
			restored.Add(r.Key, r.Value)
			return true
		})
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", p.origin(), err)
		}
	}
	return restored, c.warnOfSequences(ctx)
}
