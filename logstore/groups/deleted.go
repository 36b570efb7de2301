package groups

import (
	"errors"
	"fmt"
	"log/slog"

	"klogfs/internal/kafka/coordinator"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// TopicDeleted deletes the commits for a deleted topic.
func (g *Groups) TopicDeleted(name, topicID string) {
	g.deleteOutdated(func(tp layout.TopicPartition, c Committed) bool { return tp.Topic == name && c.mayBeFor(topicID) })
}

// PartitionDeleted deletes the commits for a deleted partition.
func (g *Groups) PartitionDeleted(deleted layout.TopicPartition, topicID string) {
	g.deleteOutdated(func(tp layout.TopicPartition, c Committed) bool { return tp == deleted && c.mayBeFor(topicID) })
}

// deleteOutdated deletes the commits that a function selects, or lets Settle delete them if
// __consumer_offsets isn't open yet. Errors are only logged, because
// the commits do no harm: a new topic has another ID, and DeleteFormerFrom is called before a partition
// is created.
func (g *Groups) deleteOutdated(selected func(layout.TopicPartition, Committed) bool) {
	g.committing.Lock()
	defer g.committing.Unlock()
	err := g.deleteCommits(selected)
	if errors.Is(err, partition.ErrRecovering) {
		g.deleted = append(g.deleted, selected)
	} else {
		g.warnNotDeleted(err)
	}
}

func (g *Groups) warnNotDeleted(cause error) {
	if cause != nil {
		g.env.Logs.Log.Warn("can't delete the offsets committed for a deleted topic", slog.Any("cause", cause))
	}
}

// DeleteFormer durably deletes the commits for a former partition. It must be called before a new
// partition of the same name is created. It returns ErrRecovering if __consumer_offsets isn't open
// yet.
//
// Deprecated: Use DeleteFormerFrom.
func (g *Groups) DeleteFormer(former layout.TopicPartition) error {
	g.committing.Lock()
	defer g.committing.Unlock()
	return g.deleteCommits(func(tp layout.TopicPartition, _ Committed) bool { return tp == former })
}

// DeleteFormerFrom is like DeleteFormer, for a partition and all later ones of its topic.
func (g *Groups) DeleteFormerFrom(first layout.TopicPartition) error {
	g.committing.Lock()
	defer g.committing.Unlock()
	return g.deleteCommits(func(tp layout.TopicPartition, _ Committed) bool {
		return tp.Topic == first.Topic && tp.Partition >= first.Partition
	})
}

// deleteCommits durably deletes the commits that a function selects. It returns ErrRecovering if
// __consumer_offsets isn't open yet. The caller must hold committing.
func (g *Groups) deleteCommits(selected func(layout.TopicPartition, Committed) bool) error {
	logs := g.env.Partitions(layout.GroupsTopic)
	for _, p := range logs {
		if !p.IsReady() {
			return fmt.Errorf("%s: %w", p.Name(), partition.ErrRecovering)
		}
	}
	g.mu.Lock()
	err := g.refresh(logs)
	found := map[*partition.Log][]coordinator.OffsetCommit{}
	for p, l := range g.logs {
		for name, group := range l.groups {
			for tp, c := range group.commits {
				if selected(tp, c.Committed) {
					found[p] = append(found[p], tombstone(name, tp))
				}
			}
		}
	}
	g.mu.Unlock()
	for p, commits := range found {
		err = errors.Join(err, appendCommits(p, commits), p.Sync())
	}
	return err
}

// Settle must be called when the logs of all partitions are open. It deletes the commits for
// partitions that were deleted while the store was being opened, and does for all logs what
// BeforeAppend does for one. If the store is closed meanwhile, the next start does the rest.
func (g *Groups) Settle() {
	defer close(g.settled)
	g.committing.Lock()
	defer g.committing.Unlock()
	for _, selected := range g.deleted {
		g.warnNotDeleted(g.deleteCommits(selected))
	}
	g.deleted = nil
	g.resetAll()
}
