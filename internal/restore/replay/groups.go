package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/layout"
)

// The reasons why a group is left alone.
var (
	errMembers = errors.New("it has members")
	errUnread  = errors.New("it would skip records that the topic had before")
)

const skipWarning = "these groups have no offsets for the records that the topics had before, and skip them: %s"

// restoreGroups writes the table of offsets, and commits the new offsets of the groups.
func (r *replay) restoreGroups(ctx context.Context) error {
	groups, err := r.translate()
	if err != nil {
		return err
	}
	var skipping []string
	err = r.eachGroup(ctx, func(ctx context.Context, group string) error {
		r.journal.mu.Lock()
		commits := slices.DeleteFunc(slices.Clone(groups[group]), func(t *translation) bool { return t.p.topic.Committed[group] }) // it may have read on since
		r.journal.mu.Unlock()
		if len(commits) == 0 {
			return nil
		}
		skips, err := r.checkUnread(ctx, group, commits)
		if err == nil {
			err = r.commit(ctx, group, commits)
		}
		if err != nil {
			return err
		}
		r.journal.mu.Lock()
		defer r.journal.mu.Unlock()
		for _, t := range commits {
			t.p.topic.Committed[group] = true
		}
		if skips {
			skipping = append(skipping, usertext.ShellWord(group))
		}
		return nil
	})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	r.warnOf(skipping, skipWarning)
	var writing error
	r.report.OffsetsFile = filepath.Join(r.journal.Dir, offsetsFile)
	r.report.GroupsFile, writing = r.writeScript("commit-offsets.sh",
		"Moves the groups that the restore has left alone to where they were in the backup. Stop their consumers first.", r.groupsScript(groups))
	return cmp.Or(err, writing)
}

// checkUnread returns errUnread if a group is in the midst of the records that a topic had before. It reports whether the group
// has no offset for such records.
func (r *replay) checkUnread(ctx context.Context, group string, commits []*translation) (skips bool, _ error) {
	commits = slices.DeleteFunc(slices.Clone(commits), func(t *translation) bool { return !t.p.topic.Append || t.p.Start == 0 })
	if len(commits) == 0 {
		return false, nil
	}
	current, err := r.Cluster.Commits(ctx, group)
	for _, t := range commits {
		c, ok := current[group][t.TopicPartition]
		if skips = skips || !ok; ok && c.Offset < t.p.Start {
			return false, errUnread
		}
	}
	return skips, err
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
	var mu sync.Mutex
	var skipping []string
	err := r.eachGroup(ctx, func(ctx context.Context, group string) error {
		skips, err := r.checkUnread(ctx, group, groups[group])
		if err != nil {
			return err
		}
		active, err := r.Cluster.HasMembers(ctx, group)
		if active {
			return errMembers
		}
		mu.Lock()
		defer mu.Unlock()
		if skips {
			skipping = append(skipping, usertext.ShellWord(group))
		}
		return err
	})
	r.warnOf(skipping, skipWarning)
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
		} else if r.report.Left[group] = err; first == nil && !errors.Is(err, errMembers) && !errors.Is(err, errUnread) {
			first = fmt.Errorf("group %s: %w", usertext.ShellWord(group), err)
		}
	}
	return first
}
