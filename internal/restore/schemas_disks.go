package restore

import (
	"context"
	"fmt"
	"sync"

	"klogfs/internal/logstore/schemaids"
	"klogfs/internal/restore/logcopy"
	"klogfs/internal/restore/schemas"
)

const adviceWithoutSchemas = "use the registry that has them, or import them with their IDs, before a new registry gives these to other schemas"

// warnOfMissingSchemas says so if log directories get records with schema IDs, but not their schemas. No registry can be asked
// for such a target.
func (r *restore) warnOfMissingSchemas(ctx context.Context) error {
	if r.unselected[r.schemasTopic] {
		advice := "the new cluster lacks their schemas: restore " + r.schemasTopic + ", too"
		if r.Existing {
			advice = "the cluster's registry must have the backup's schemas for them: a restore into the running cluster with --dry-run compares them"
		}
		return r.warnOfUnknownIDs(ctx, schemas.NewTopic(), advice)
	}
	if r.byOldName[apicurioJournal] != nil {
		return nil
	}
	saved, err := schemaids.Read(r.Medium.Disk(), r.store.LogDirs()) // before the topic, which a running registry may extend
	if err != nil {
		r.Warn(fmt.Sprintf("can't tell whether the backup has lost schemas: %v", err))
	}
	backup := schemas.NewTopic()
	err = r.readSchemas(ctx, r.store, r.schemasTopic, backup)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		r.Warn(fmt.Sprintf("can't read all schemas of the backup: %v", err))
	}
	backup.Finish()
	if saved > backup.HighestID() {
		r.Warn(fmt.Sprintf("the backup has lost schemas with IDs up to %d, which records may have: %s", saved, adviceWithoutSchemas))
		return nil
	}
	return r.warnOfUnknownIDs(ctx, backup, "the backup lacks their schemas: "+adviceWithoutSchemas)
}

// warnOfUnknownIDs names the topics whose last records seem to have IDs that aren't known.
func (r *restore) warnOfUnknownIDs(ctx context.Context, known *schemas.Topic, advice string) error {
	var mu sync.Mutex
	var topics []string
	err := r.each(ctx, r.copied(), func(ctx context.Context, p *part) error {
		if r.lastUses(ctx, p, known).HasUnknownIDs() {
			mu.Lock()
			defer mu.Unlock()
			topics = append(topics, p.Topic)
		}
		return nil
	})
	warnOf(r.Warn, topics, "records of %s seem to have schema IDs, and "+advice)
	return err
}

// lastUses returns the IDs in the last records of a partition.
func (r *restore) lastUses(ctx context.Context, p *part, known *schemas.Topic) *schemas.Uses {
	const offsets = 10
	uses := schemas.NewUses(known, nil, p.topic.oldName, true)
	extent := logcopy.Extent{Start: max(p.log.Start, p.log.End-offsets), End: p.log.End}
	// The check of the backup reports errors.
	_, _ = p.log.Select(ctx, logcopy.Survey{Decided: r.decided, Earlier: &extent, Progress: func(int64) {}, Observer: uses})
	return uses
}
