package groups

import (
	"errors"
	"fmt"
	"log/slog"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/partition"
)

// A selection is some of the commits for a topic.
type selection struct {
	topic string
	has   func(number int32, c Committed) bool
}

// addToTopic notes that a group has another commit for a topic.
func (l *commitLog) addToTopic(g *groupCommits, topic string) {
	if l.byTopic[topic] == nil {
		l.byTopic[topic] = map[*groupCommits]int{}
	}
	l.byTopic[topic][g]++
}

func (l *commitLog) removeFromTopic(g *groupCommits, topic string) {
	groups := l.byTopic[topic]
	groups[g]--
	if groups[g] == 0 {
		delete(groups, g)
	}
	if len(groups) == 0 {
		delete(l.byTopic, topic)
	}
}

// tombstones returns those for the selected commits. It looks only at the groups that have commits for their topic.
func (l *commitLog) tombstones(selected selection) (found []coordinator.OffsetCommit) {
	for group := range l.byTopic[selected.topic] {
		for tp, c := range group.commits {
			if tp.Topic == selected.topic && selected.has(tp.Partition, c.Committed) {
				found = append(found, tombstone(group.name, tp))
			}
		}
	}
	return found
}

// TopicDeleted deletes the commits for a deleted topic.
func (g *Groups) TopicDeleted(name, topicID string) {
	g.deleteOutdated(selection{name, func(_ int32, c Committed) bool { return c.mayBeFor(topicID) }})
}

// PartitionDeleted deletes the commits for a deleted partition.
func (g *Groups) PartitionDeleted(deleted naming.TopicPartition, topicID string) {
	g.deleteOutdated(selection{deleted.Topic, func(number int32, c Committed) bool {
		return number == deleted.Partition && c.mayBeFor(topicID)
	}})
}

// deleteOutdated deletes some commits, or lets Settle delete them if
// __consumer_offsets isn't open yet. Errors are only logged, because
// the commits do no harm: a new topic has another ID, and DeleteFormerFrom is called before a partition
// is created.
func (g *Groups) deleteOutdated(selected selection) {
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

// DeleteFormerFrom durably deletes the commits for a former partition and all later ones of its topic. It must be called
// before a new partition of the same name is created. It returns ErrRecovering if __consumer_offsets isn't open yet.
func (g *Groups) DeleteFormerFrom(first naming.TopicPartition) error {
	g.committing.Lock()
	defer g.committing.Unlock()
	return g.deleteCommits(selection{first.Topic, func(number int32, _ Committed) bool { return number >= first.Partition }})
}

// deleteCommits durably deletes some commits. It returns ErrRecovering if
// __consumer_offsets isn't open yet. The caller must hold committing.
func (g *Groups) deleteCommits(selected selection) error {
	logs := g.env.Partitions(naming.GroupsTopic)
	for _, p := range logs {
		if !p.IsReady() {
			return fmt.Errorf("%s: %w", p.Name(), partition.ErrRecovering)
		}
	}
	g.mu.Lock()
	err := g.refresh(logs)
	found := map[*partition.Log][]coordinator.OffsetCommit{}
	for p, l := range g.logs {
		if commits := l.tombstones(selected); len(commits) > 0 {
			found[p] = commits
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
