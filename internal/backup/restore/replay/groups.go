package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/layout"
)

// leftAlone is a reason why a group is left alone.
type leftAlone string

func (reason leftAlone) Error() string { return string(reason) }

const (
	errMembers   leftAlone = "it has members"
	errUnread    leftAlone = "it would skip records that the topic had before; as it is, it reads those and all the restored ones"
	errOwn       leftAlone = "it has committed other offsets in the target"
	errReordered leftAlone = "it is amid records that have another order in the target, and would read some twice"
	errRetained  leftAlone = "the target has already deleted records that it hasn't read"
)

// restoreGroups writes the table of offsets, and commits the new offsets of the groups.
func (r *replay) restoreGroups(ctx context.Context) error {
	if r.Interim {
		return nil
	}
	if err := r.extendTable(); err != nil {
		return err
	}
	groups, err := r.translate()
	if err != nil {
		return err
	}
	if err := r.stopAtForeign(ctx, groups); err != nil {
		return err
	}
	if err := r.journal.update(func() { r.noteTranslations(groups) }); err != nil {
		return err
	}
	if err := r.listBeforeSince(ctx, groups); err != nil {
		return err
	}
	if err := r.findOutdated(ctx, groups); err != nil {
		return err
	}
	err = r.eachGroup(ctx, func(ctx context.Context, group string) error { return r.moveGroup(ctx, group, groups[group]) })
	if ctx.Err() != nil {
		return ctx.Err()
	}
	r.listRepeats(groups)
	var writing error
	r.report.OffsetsFile = filepath.Join(r.journal.Dir, offsetsFile)
	r.report.GroupsFile, writing = r.writeScript("commit-offsets.sh",
		"Moves the groups that the restore has left alone to where they were in the backup. Stop their consumers first.", r.groupsScript(groups))
	return cmp.Or(err, writing)
}

// moveGroup commits those offsets of a group that no earlier run of this round has.
func (r *replay) moveGroup(ctx context.Context, group string, commits []*translation) error {
	r.journal.mu.Lock()
	commits = slices.DeleteFunc(slices.Clone(commits), func(t *translation) bool { return t.p.topic.Committed[group] }) // it may have read on since
	r.journal.mu.Unlock()
	if len(commits) == 0 {
		return nil
	}
	if err := r.checkGroup(ctx, group, commits); err != nil {
		return err
	}
	if slices.ContainsFunc(commits, (*translation).wouldMiss) {
		return errRetained
	}
	if err := r.commit(ctx, group, commits); err != nil {
		return err
	}
	r.journal.mu.Lock()
	defer r.journal.mu.Unlock()
	for _, t := range commits {
		t.p.topic.Committed[group] = true
		t.p.Groups[group].Ours = []int64{t.new}
	}
	return nil
}

// noteTranslations adds the new offsets to the state. That must be saved before they are committed, or the next round would take
// them for commits of the groups.
func (r *replay) noteTranslations(groups map[string][]*translation) {
	for group, commits := range groups {
		for _, t := range commits {
			if t.p.Groups == nil {
				t.p.Groups = map[string]*groupState{}
			}
			ours := []int64{t.p.Origin} // a group that is there has read nothing
			if last := t.p.Groups[group]; last != nil {
				ours = last.Ours
			}
			ours = slices.Compact(append(ours, t.new))
			t.p.Groups[group] = &groupState{Old: t.old, New: t.new + t.repeats, Ours: ours, ReadsEarlier: t.readsEarlier}
		}
	}
}

// AmidReordered returns the groups for which no offset in the cluster is exact, because the records have another order there.
func (r *Report) AmidReordered() (groups []string) {
	for _, group := range slices.Sorted(maps.Keys(r.Left)) {
		if errors.Is(r.Left[group], errReordered) {
			groups = append(groups, group)
		}
	}
	return groups
}

// checkGroup returns the reason if a group must be left alone.
func (r *replay) checkGroup(ctx context.Context, group string, commits []*translation) error {
	if slices.ContainsFunc(commits, (*translation).isAmidReordered) {
		return errReordered
	}
	if err := r.checkOwnCommits(ctx, group, commits); err != nil {
		return err
	}
	return r.checkUnread(ctx, group, commits)
}

// checkOwnCommits returns errOwn if a group has an offset in a topic of an earlier round that it hasn't got from the restore.
func (r *replay) checkOwnCommits(ctx context.Context, group string, commits []*translation) error {
	if !slices.ContainsFunc(commits, func(t *translation) bool { return t.p.topic.Again }) {
		return nil
	}
	current, err := r.Cluster.Commits(ctx, group)
	for _, t := range commits {
		c, ok := current[group][t.TopicPartition]
		last := t.p.Groups[group]
		isOurs := last != nil && slices.Contains(last.Ours, c.Offset)
		// The first case is that of a dry run. In the second, the user has moved the group past the topic's earlier records.
		hasReadNothing := (last == nil || last.ReadsEarlier) && c.Offset == t.p.Origin
		if ok && t.p.topic.Again && !isOurs && !hasReadNothing {
			return errOwn
		}
	}
	return err
}

func (r *replay) commit(ctx context.Context, group string, commits []*translation) error {
	offsets := make([]cluster.GroupOffset, len(commits))
	for i, t := range commits {
		offsets[i] = cluster.GroupOffset{
			Partition: cluster.Partition{TopicID: layout.ParseUUID(t.p.topic.ID), Number: t.Partition}, Topic: t.Topic, Offset: t.new, Metadata: t.Metadata,
		}
	}
	err := r.Cluster.CommitOffsets(ctx, group, offsets)
	if errors.Is(err, cluster.ErrActiveGroup) {
		return errMembers
	}
	return err
}

// planGroups finds the groups that would be left alone now.
func (r *replay) planGroups(ctx context.Context) error {
	groups := r.translations()
	if err := r.listBeforeSince(ctx, groups); err != nil {
		return err
	}
	if err := r.findOutdated(ctx, groups); err != nil {
		return err
	}
	err := r.eachGroup(ctx, func(ctx context.Context, group string) error {
		if err := r.checkGroup(ctx, group, groups[group]); err != nil {
			return err
		}
		active, err := r.Cluster.HasMembers(ctx, group)
		if active {
			return errMembers
		}
		return err
	})
	r.listRepeats(groups)
	return err
}

// eachGroup calls a function for each group, and adds the results to the report. It returns the first error that isn't a
// reason to leave a group alone.
func (r *replay) eachGroup(ctx context.Context, f func(context.Context, string) error) (first error) {
	var groups []string
	for _, c := range r.Commits {
		groups = append(groups, c.Group)
	}
	groups = slices.Compact(slices.Sorted(slices.Values(groups)))
	results := make([]error, len(groups))
	running := make(chan struct{}, 16)
	var wg sync.WaitGroup
	for i, group := range groups {
		running <- struct{}{}
		wg.Go(func() {
			results[i] = r.retry(ctx, func() error { return f(ctx, group) })
			<-running
		})
	}
	wg.Wait()
	for i, group := range groups {
		if err := results[i]; err == nil {
			r.report.Groups = append(r.report.Groups, group)
		} else if r.report.Left[group] = err; first == nil && !errors.As(err, new(leftAlone)) {
			first = fmt.Errorf("group %s: %w", usertext.ShellWord(group), err)
		}
	}
	return first
}
