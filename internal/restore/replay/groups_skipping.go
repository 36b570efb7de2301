package replay

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"klogfs/internal/base/usertext"
	"klogfs/internal/restore/checklist"
)

// checkUnread returns errUnread if a group is in the midst of the records that a topic had before. It notes where the group has no
// offset for such records.
func (r *replay) checkUnread(ctx context.Context, group string, commits []*translation) error {
	commits = slices.DeleteFunc(slices.Clone(commits), func(t *translation) bool { return !t.p.topic.Append || t.p.Origin == 0 })
	if len(commits) == 0 {
		return nil
	}
	current, err := r.Cluster.Commits(ctx, group)
	if err != nil {
		return err
	}
	var skipping []*translation
	for _, t := range commits {
		c, ok := current[group][t.TopicPartition]
		if ok && c.Offset < t.p.Origin {
			return errUnread
		}
		if !ok {
			skipping = append(skipping, t)
		}
	}
	for _, t := range skipping {
		t.skips = true
	}
	if r.DryRun || len(skipping) == 0 {
		return nil
	}
	return r.journal.update(func() { // after the commit, no run could tell
		for _, t := range skipping {
			t.p.Groups[group].Skips = true
		}
	})
}

// listPassedOver adds the groups to the checklist that --append moves past the records that the topics had before.
func (r *replay) listPassedOver(groups map[string][]*translation) {
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		var skipped checklist.Tally
		command := fmt.Sprintf("klogfs groups %s %s", r.Arguments, usertext.ShellWord("--group="+group))
		for _, t := range groups[group] {
			if n := t.p.Origin - t.p.FirstLogStart; t.skips && n > 0 {
				skipped.Add(t.p.String(), n)
				command += fmt.Sprintf(" --topic=%s:%d", t.Topic, t.Partition)
			}
		}
		if skipped.Records == 0 || errors.Is(r.report.Left[group], errOwn) {
			continue
		}
		item := skipped.Item(checklist.GroupSkips, group, "group %s skips %s, which the target had before --append: "+
			"a reset makes it read those, and then all the restored ones")
		item.Command = command + " --reset-offsets --to-earliest --execute"
		r.report.Checklist.Add(item)
	}
}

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
