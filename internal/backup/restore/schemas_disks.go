package restore

import (
	"context"
	"fmt"

	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/backup/restore/schemas"
	"klogfs/logstore/layout"
)

// checkDiskSchemas warns if the backup has lost schemas, and sets leftOutSchemas. No registry can be asked for log directories.
func (r *restore) checkDiskSchemas(ctx context.Context) error {
	saved, err := layout.ReadHighestSchemaID(r.Medium.Disk(), r.store.LogDirs()) // before the topic, which a running registry may extend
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
		r.Warn(fmt.Sprintf("the backup has lost schemas with IDs up to %d, which records may have: use the registry that has them, "+
			"or import them with their IDs, before a new registry gives these to other schemas", saved))
	}
	if r.unselected[r.schemasTopic] {
		r.leftOutSchemas = backup
	}
	return nil
}

// warnOfLeftOutSchemas names the topics whose samples need schemas that the target doesn't get.
func (r *restore) warnOfLeftOutSchemas() {
	var topics []string
	for _, p := range r.copied() {
		if p.needsLeftOutSchemas {
			topics = append(topics, p.Topic)
		}
	}
	advice := "the new cluster lacks their schemas: restore " + r.schemasTopic + ", too"
	if r.Existing {
		advice = "the cluster's registry must have the backup's schemas for them: a restore into the running cluster with --dry-run compares them"
	}
	warnOf(r.Warn, topics, "records of %s seem to have schema IDs, and "+advice)
}

// sampleIDs looks at the last records of a partition. Right after its copy, a bucket's cache still has them.
func (r *restore) sampleIDs(ctx context.Context, p *part) {
	if r.leftOutSchemas == nil {
		return
	}
	const offsets = 10
	uses := schemas.NewUses(r.leftOutSchemas, nil, p.topic.oldName, true)
	extent := logcopy.Extent{Start: max(p.log.Start, p.log.End-offsets), End: p.log.End}
	// The check of the backup reports errors.
	_, _ = p.log.Select(ctx, logcopy.Survey{Decided: r.decided, Earlier: &extent, Progress: func(int64) {}, Observer: uses})
	p.needsLeftOutSchemas = uses.HasIDs()
}
