package replay

import (
	"context"
	"maps"
	"slices"

	"klogfs/internal/backup/restore/checklist"
)

// listBeforeSince adds the groups to the checklist that have yet to read records which --since leaves out.
func (r *replay) listBeforeSince(ctx context.Context, groups map[string][]*translation) error {
	if r.journal.Since == nil {
		return nil
	}
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		var skipped checklist.Tally
		for _, t := range groups[group] {
			skips, err := t.p.source.HasRecordsIn(ctx, t.Offset, t.p.OldOrigin)
			if err != nil {
				return err
			}
			r.progress()
			if skips {
				skipped.Add(t.p.String(), t.p.OldOrigin-max(t.Offset, t.p.history().LogStart))
			}
		}
		if skipped.Records > 0 {
			r.report.Checklist.Add(skipped.Item(checklist.GroupSkips, group, "group %s skips %s, which --since leaves out: an earlier --since brings them"))
		}
	}
	return nil
}
