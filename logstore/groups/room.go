package groups

import (
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/partition"
)

// room limits the memory that Record and RecordInTransaction can fill. Nothing else is refused, and a log is always read whole.
type room struct {
	limit int
	used  usage
}

// mostMetadata is how much long metadata stays in memory.
func (r *room) mostMetadata() int { return r.limit / 4 }

// mostPending is how much open transactions may take for existing offsets if the room is full.
func (r *room) mostPending() int { return r.limit / 4 }

// checkRoom returns coordinator.ErrNoRoom if a group can't add commits to its partition of __consumer_offsets. The caller must
// hold committing.
func (g *Groups) checkRoom(p *partition.Log, group string, commits map[naming.TopicPartition]Committed, pending bool) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	var has groupCommits
	if found := g.logs[p].find(group); found != nil {
		has = *found
	}
	var growth coordinator.Growth
	for tp, c := range commits {
		before := -1
		if old := has.commits[tp]; old != nil {
			before = int(old.metadata)
		}
		growth.Add(group, tp.Topic, len(c.Metadata), before)
	}
	if err := growth.Check(has.text); err != nil {
		return err
	}
	// Longer metadata needs no room, because it can stay in the log.
	isFull := func() bool {
		return g.room.used.all >= g.room.limit && (growth.New || pending && g.room.used.pending >= g.room.mostPending())
	}
	if isFull() {
		_ = g.refresh(g.env.Partitions(naming.GroupsTopic)) // for deletions and markers; readers get the error
	}
	if isFull() {
		return coordinator.CommitsFull("delete unused groups with klogfs groups --delete, or end open transactions")
	}
	return nil
}

// countAppended reads what was appended to a partition of __consumer_offsets, so that it counts against the limit.
func (g *Groups) countAppended(p *partition.Log) {
	g.mu.Lock()
	defer g.mu.Unlock()
	_ = g.refresh([]*partition.Log{p}) // the commits are stored, and readers get the error
}
