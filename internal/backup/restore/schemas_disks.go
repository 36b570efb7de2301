package restore

import (
	"context"
	"fmt"

	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/backup/restore/schemas"
	"klogfs/logstore/layout"
)

const adviceWithoutSchemas = "use the registry that has them, or import them with their IDs, before a new registry gives these to other schemas"

// idSample finds records with schema IDs that log directories get without their schemas. No registry can be asked for such a target.
type idSample struct {
	// known has the schemas that the target gets. It is nil if no sample is needed.
	known  *schemas.Topic
	advice string
}

// planSample reads the schemas that log directories get, and warns if the backup has lost some.
func (r *restore) planSample(ctx context.Context) error {
	if r.unselected[r.schemasTopic] {
		advice := "the new cluster lacks their schemas: restore " + r.schemasTopic + ", too"
		if r.Existing {
			advice = "the cluster's registry must have the backup's schemas for them: a restore into the running cluster with --dry-run compares them"
		}
		r.sample = idSample{known: schemas.NewTopic(), advice: advice}
		return nil
	}
	if r.byOldName[apicurioJournal] != nil {
		return nil
	}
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
		r.Warn(fmt.Sprintf("the backup has lost schemas with IDs up to %d, which records may have: %s", saved, adviceWithoutSchemas))
		return nil
	}
	r.sample = idSample{known: backup, advice: "the backup lacks their schemas: " + adviceWithoutSchemas}
	return nil
}

// warnOfUnknownIDs names the topics whose samples have IDs that the target won't know.
func (r *restore) warnOfUnknownIDs() {
	var topics []string
	for _, p := range r.copied() {
		if p.hasUnknownIDs {
			topics = append(topics, p.Topic)
		}
	}
	warnOf(r.Warn, topics, "records of %s seem to have schema IDs, and "+r.sample.advice)
}

// sampleIDs looks at the last records of a partition. Right after its copy, a bucket's cache still has them.
func (r *restore) sampleIDs(ctx context.Context, p *part) {
	if r.sample.known == nil {
		return
	}
	const offsets = 10
	uses := schemas.NewUses(r.sample.known, nil, p.topic.oldName, true)
	extent := logcopy.Extent{Start: max(p.log.Start, p.log.End-offsets), End: p.log.End}
	// The check of the backup reports errors.
	_, _ = p.log.Select(ctx, logcopy.Survey{Decided: r.decided, Earlier: &extent, Progress: func(int64) {}, Observer: uses})
	p.hasUnknownIDs = uses.HasUnknownIDs()
}
