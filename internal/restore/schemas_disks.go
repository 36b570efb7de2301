package restore

import (
	"context"
	"sync"

	"klogfs/internal/restore/logcopy"
	"klogfs/internal/restore/schemas"
)

// warnOfMissingSchemas says so if log directories get records with schema IDs, but not the schemas that the backup has. No
// registry can be asked for such a target.
func (r *restore) warnOfMissingSchemas(ctx context.Context) error {
	if !r.unselected[r.schemasTopic] {
		return nil
	}
	var mu sync.Mutex
	var topics []string
	err := r.each(ctx, r.copied(), func(ctx context.Context, p *part) error {
		if r.endsWithIDs(ctx, p) {
			mu.Lock()
			defer mu.Unlock()
			topics = append(topics, p.Topic)
		}
		return nil
	})
	advice := "the new cluster lacks their schemas: restore " + r.schemasTopic + ", too"
	if r.Existing {
		advice = "the cluster's registry must have the backup's schemas for them: a restore into the running cluster with --dry-run compares them"
	}
	warnOf(r.Warn, topics, "records of %s seem to have schema IDs, and "+advice)
	return err
}

// endsWithIDs reports whether the last records of a partition seem to have schema IDs.
func (r *restore) endsWithIDs(ctx context.Context, p *part) bool {
	const offsets = 10
	uses := schemas.NewUses(schemas.NewTopic(), nil, p.topic.oldName, true)
	extent := logcopy.Extent{Start: max(p.log.Start, p.log.End-offsets), End: p.log.End}
	// The check of the backup reports errors.
	_, _ = p.log.Select(ctx, logcopy.Survey{Decided: r.decided, Earlier: &extent, Progress: func(int64) {}, Observer: uses})
	return !uses.IsEmpty()
}
