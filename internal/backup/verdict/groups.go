package verdict

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
)

// compareGroups compares the offsets that groups have committed for the common topics. It also asks for the backup's groups,
// because the cluster's list lacks those without an ACL.
func (c *comparison) compareGroups(ctx context.Context, f *findings) {
	const atOnce = 200
	var names []string
	err := c.retry(ctx, func(ctx context.Context) (err error) {
		names, err = c.VisibleGroups(ctx)
		return err
	})
	if err != nil {
		f.notCompared("groups", err)
		return
	}
	if len(names) == 0 && c.backup.pollsGroups() {
		f.note("the cluster has no groups, or hides them from this user")
	}
	names = slices.AppendSeq(names, maps.Keys(c.backup.groups))
	names = slices.DeleteFunc(names, func(name string) bool { return len(name) > coordinator.MaxGroupLength })
	slices.Sort(names)
	var unsaved []string
	for some := range slices.Chunk(slices.Compact(names), atOnce) {
		answers, err := c.readCommits(ctx, some)
		if err != nil {
			f.notCompared("groups", err)
			return
		}
		for _, name := range some {
			switch {
			case !isThrowAway(name):
				c.compareGroup(f, name, answers[name])
			case c.backup.groups[name] == nil && c.committedPartitions(answers[name]) != nil:
				unsaved = append(unsaved, name)
			}
		}
	}
	f.noteNames("the backup lacks these throw-away groups of Kafka's console tools: %s", unsaved)
}

// isThrowAway reports whether a group has the name that a console tool of Kafka makes up for one run.
func isThrowAway(group string) bool {
	tool := strings.TrimRight(group, "0123456789")
	return tool != group && (tool == "console-consumer-" || tool == "perf-consumer-")
}

// readCommits asks for the offsets of some groups, and waits for coordinators that are loading.
func (r *remote) readCommits(ctx context.Context, names []string) (answers map[string]cluster.GroupCommits, _ error) {
	err := r.retry(ctx, func(ctx context.Context) error {
		answers = r.CommitsOfEach(ctx, names)
		for _, a := range answers {
			if a.Err != nil && cluster.IsTemporary(a.Err) {
				return a.Err
			}
		}
		return nil
	})
	return answers, err
}

// compareGroup compares one group. Time explains higher offsets and more partitions, and also offsets that have expired.
// It doesn't explain lower ones: after a restore, the group would skip records.
func (c *comparison) compareGroup(f *findings, name string, theirs cluster.GroupCommits) {
	subject := "group " + name
	if theirs.Err != nil {
		f.notCompared(subject, theirs.Err)
		return
	}
	own := c.backup.groups[name]
	isBehind := false
	for _, tp := range c.committedPartitions(theirs) {
		offset, known := own[tp]
		committed := theirs.Commits[tp].Offset
		switch {
		case own == nil:
			f.differs(subject, "group", "the backup lacks it%s", c.adviseOfNew())
			return
		case !known || offset < committed:
			isBehind = true
		case offset > committed:
			f.differs(subject, fmt.Sprint(tp, offset), "it was moved back: its offset in %s is %d in the backup, but %d in the cluster", tp, offset, committed)
			return
		}
	}
	if isBehind {
		c.result.BehindGroups++
	}
}

// committedPartitions returns the partitions of the common topics for which a group has an offset, in order.
func (c *comparison) committedPartitions(group cluster.GroupCommits) (partitions []naming.TopicPartition) {
	for tp, commit := range group.Commits {
		if _, common := c.common[tp.Topic]; common && commit.Offset >= 0 && tp.Topic != naming.GroupsTopic {
			partitions = append(partitions, tp)
		}
	}
	slices.SortFunc(partitions, func(a, b naming.TopicPartition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return partitions
}
