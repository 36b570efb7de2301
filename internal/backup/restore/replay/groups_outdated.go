package replay

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"klogfs/internal/base/usertext"
)

// findOutdated sets Report.Outdated. It deletes no offsets, because a backup may also have lost them.
func (r *replay) findOutdated(ctx context.Context, groups map[string][]*translation) error {
	vanished := r.findVanished(groups)
	for _, group := range slices.Sorted(maps.Keys(vanished)) {
		var keeps bool
		err := r.retry(ctx, func() error {
			current, err := r.Cluster.Commits(ctx, group)
			keeps = slices.ContainsFunc(vanished[group], func(p *partition) bool {
				c, ok := current[group][p.TopicPartition]
				return ok && slices.Contains(p.Groups[group].Ours, c.Offset)
			})
			return err
		})
		if err != nil {
			return fmt.Errorf("group %s: %w", usertext.ShellWord(group), err)
		}
		if keeps {
			r.report.Outdated = append(r.report.Outdated, group)
		}
	}
	return nil
}

// findVanished returns for each group the partitions in which an earlier run has found an offset, and this one hasn't.
func (r *replay) findVanished(groups map[string][]*translation) map[string][]*partition {
	current := map[*groupState]bool{}
	for group, commits := range groups {
		for _, t := range commits {
			current[t.p.Groups[group]] = true
		}
	}
	vanished := map[string][]*partition{}
	for _, p := range r.parts {
		for group, s := range p.Groups {
			if !current[s] {
				vanished[group] = append(vanished[group], p)
			}
		}
	}
	return vanished
}
