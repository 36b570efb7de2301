package groups

import (
	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// Committed is the offset that a consumer group has committed for a partition.
type Committed struct {
	// Offset is the next offset that the group will read.
	Offset int64
	// LeaderEpoch is the leader epoch of the last record read, or −1 if it is unknown.
	LeaderEpoch int32
	Metadata    string
	// Timestamp is the time of the commit in milliseconds since 1970.
	Timestamp int64

	topicID [16]byte // zero if it is unknown
}

// mayBeFor reports whether the commit may be for the topic with an ID.
func (c *Committed) mayBeFor(topicID string) bool {
	return c.topicID == [16]byte{} || c.topicID == layout.ParseUUID(topicID)
}

// commitLog has the commits in one partition of __consumer_offsets.
type commitLog struct {
	next      int64 // the offset of the next record to read
	shortened int64 // TimesShortened of the partition when it was read
	// open has the first offsets of the transactions that were open, by producer. Their commits were left out.
	open map[int64]int64
	// pending has these commits, by producer and group.
	pending map[int64]map[string]map[layout.TopicPartition]pendingCommit
	commits map[string]map[layout.TopicPartition]Committed
	// shareGroups has the keys of the records that describe each share group.
	shareGroups map[string]map[string]bool
}

// A pendingCommit is a commit of an open transaction.
type pendingCommit struct {
	Committed
	// void is set if it won't be the group's offset, even if the transaction is committed: it is a tombstone, or
	// a later commit counts already.
	void bool
}

// read reads the new records of a partition of __consumer_offsets. Commits of transactions are
// valid once the transaction is committed. An open one hides no other commits. The caller must hold mu.
func (g *Groups) read(p *partition.Log) error {
	shortened := p.TimesShortened() // first, because a broker may truncate its log meanwhile
	end := p.EndOffset()
	if _, err := p.LastStableOffset(); err != nil {
		return err
	}
	l, open := g.logs[p], p.Txns.Open()
	if l == nil || end < l.next || shortened != l.shortened {
		l = &commitLog{next: p.LogStartOffset(), shortened: shortened, commits: map[string]map[layout.TopicPartition]Committed{}}
		l.shareGroups, l.pending = map[string]map[string]bool{}, map[int64]map[string]map[layout.TopicPartition]pendingCommit{}
		g.logs[p] = l
	}
	for producer, first := range l.open {
		if now, ok := open[producer]; !ok || now != first { // the later commits follow again, so that the newest one wins
			l.next = min(l.next, first)
			delete(l.pending, producer)
		}
	}
	l.open = open
	c := partition.Cursor{Log: p, Offset: l.next, End: end, Committed: true, Open: open, Pending: l.addPending}
	defer c.Close()
	for c.Next(l.apply) {
	}
	if c.Err == nil {
		l.next = max(l.next, end)
	}
	return c.Err
}

// addPending notes a commit of an open transaction.
func (l *commitLog) addPending(producer int64, r *batch.Record) {
	c, ok := coordinator.ParseOffsetCommit(r.Key, r.Value)
	if !ok {
		return
	}
	if l.pending[producer] == nil {
		l.pending[producer] = map[string]map[layout.TopicPartition]pendingCommit{}
	}
	if l.pending[producer][c.Group] == nil {
		l.pending[producer][c.Group] = map[layout.TopicPartition]pendingCommit{}
	}
	tp := layout.TopicPartition{Topic: c.Topic, Partition: c.Partition}
	l.pending[producer][c.Group][tp] = pendingCommit{committedOf(&c), c.Tombstone}
}

// voidPending notes that a later commit has replaced those of the open transactions.
func (l *commitLog) voidPending(group string, tp layout.TopicPartition) {
	for _, byGroup := range l.pending {
		if c, ok := byGroup[group][tp]; ok {
			c.void = true
			byGroup[group][tp] = c
		}
	}
}

func committedOf(c *coordinator.OffsetCommit) Committed {
	return Committed{c.Offset, c.LeaderEpoch, c.Metadata, c.CommitTimestamp, c.TopicID}
}

// apply updates the commits with a record.
func (l *commitLog) apply(r *batch.Record) {
	c, ok := coordinator.ParseOffsetCommit(r.Key, r.Value)
	if !ok {
		l.applyShareGroup(r)
		return
	}
	tp := layout.TopicPartition{Topic: c.Topic, Partition: c.Partition}
	l.voidPending(c.Group, tp)
	if c.Tombstone {
		delete(l.commits[c.Group], tp)
		if len(l.commits[c.Group]) == 0 {
			delete(l.commits, c.Group)
		}
		return
	}
	if l.commits[c.Group] == nil {
		l.commits[c.Group] = map[layout.TopicPartition]Committed{}
	}
	l.commits[c.Group][tp] = committedOf(&c)
}

// applyShareGroup updates the share groups with a record that isn't a commit.
func (l *commitLog) applyShareGroup(r *batch.Record) {
	switch group, ok := coordinator.ShareGroupOf(r.Key); {
	case !ok:
	case r.Value == nil:
		if delete(l.shareGroups[group], string(r.Key)); len(l.shareGroups[group]) == 0 {
			delete(l.shareGroups, group)
		}
	case l.shareGroups[group] == nil:
		l.shareGroups[group] = map[string]bool{string(r.Key): true}
	default:
		l.shareGroups[group][string(r.Key)] = true
	}
}
