package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/layout"
)

// The reasons why a group is left alone.
var (
	errMembers = errors.New("it has members")
	errUnread  = errors.New("it would skip records that the topic had before")
)

// restoreGroups writes the table of offsets, and commits the new offsets of the groups.
func (r *replay) restoreGroups(ctx context.Context) error {
	groups, err := r.translate()
	if err != nil {
		return err
	}
	var skipping sync.Map
	err = r.eachGroup(ctx, func(ctx context.Context, group string) error {
		r.journal.mu.Lock()
		done := r.journal.Committed[group]
		r.journal.mu.Unlock()
		if done { // it may have read on since
			return nil
		}
		skips, err := r.commit(ctx, group, groups[group])
		if err != nil {
			return err
		}
		if skips {
			skipping.Store(group, true)
		}
		r.journal.mu.Lock()
		defer r.journal.mu.Unlock()
		r.journal.Committed[group] = true
		return nil
	})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	r.warnOf(slices.DeleteFunc(slices.Clone(r.report.Groups), func(group string) bool { _, ok := skipping.Load(group); return !ok }),
		"these groups go on in the restored records, after the records that the topics had before: %s")
	var writing error
	r.report.OffsetsFile = filepath.Join(r.journal.Dir, offsetsFile)
	r.report.GroupsFile, writing = r.writeScript("commit-offsets.sh",
		"Moves the groups that the restore has left alone to where they were in the backup. Stop their consumers first.", r.groupsScript(groups))
	return cmp.Or(err, writing)
}

// commit commits the offsets of a group. It reports whether the group has had none in a topic that had records.
func (r *replay) commit(ctx context.Context, group string, commits []*translation) (skips bool, err error) {
	slices.SortFunc(commits, func(a, b *translation) int { return cmp.Compare(a.p.index, b.p.index) })
	var current map[string]map[layout.TopicPartition]cluster.Commit
	if slices.ContainsFunc(commits, func(t *translation) bool { return t.p.topic.Append }) {
		if current, err = r.Cluster.Commits(ctx, group); err != nil {
			return false, err
		}
	}
	offsets := make([]cluster.GroupOffset, len(commits))
	for i, t := range commits {
		if c, ok := current[group][t.TopicPartition]; ok && t.p.topic.Append && c.Offset < t.p.Start {
			return false, errUnread
		} else if !ok && t.p.topic.Append && t.p.Start > 0 {
			skips = true
		}
		offsets[i] = cluster.GroupOffset{
			Partition: cluster.Partition{TopicID: layout.ParseUUID(t.p.topic.ID), Number: t.Partition}, Topic: t.Topic, Offset: t.new, Metadata: t.Metadata,
		}
	}
	if err = r.Cluster.CommitOffsets(ctx, group, offsets); errors.Is(err, cluster.ErrActiveGroup) {
		return false, errMembers
	}
	return skips, err
}

// planGroups finds the groups that have members now.
func (r *replay) planGroups(ctx context.Context) error {
	return r.eachGroup(ctx, func(ctx context.Context, group string) error {
		members, err := r.Cluster.Members(ctx, group)
		if len(members) > 0 {
			return errMembers
		}
		return err
	})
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
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(16)
	for i, group := range groups {
		g.Go(func() error {
			if results[i] = r.retry(ctx, func() error { return f(ctx, group) }); isTemporary(results[i]) {
				return fmt.Errorf("group %s: %w", usertext.ShellWord(group), results[i]) // the others would wait as long
			}
			return nil
		})
	}
	first = g.Wait()
	for i, group := range groups {
		if err := results[i]; err == nil {
			r.report.Groups = append(r.report.Groups, group)
		} else if r.report.Left[group] = err; first == nil && !errors.Is(err, errMembers) && !errors.Is(err, errUnread) {
			first = fmt.Errorf("group %s: %w", usertext.ShellWord(group), err)
		}
	}
	return first
}
