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
	groups    map[string]*groupCommits
	// byTopic has the groups with commits for each topic, and the number of these commits.
	byTopic map[string]map[*groupCommits]int
	// open has the open transactions with commits, by producer.
	open map[int64]*openTransaction
	// shareGroups has the keys of the records that describe each share group.
	shareGroups map[string]map[string]bool
	// isDamaged is set if a batch couldn't be read.
	isDamaged bool
	// used is this log's part of the room.
	used usage
	room *room
}

// find returns a group, or nil. The log may be nil.
func (l *commitLog) find(group string) *groupCommits {
	if l == nil {
		return nil
	}
	return l.groups[group]
}

// read reads the new records of a partition of __consumer_offsets. Commits of transactions are
// valid once the transaction is committed. An open one hides no other commits. The caller must hold mu.
func (g *Groups) read(p *partition.Log) error {
	shortened := p.TimesShortened() // first, because a broker may truncate its log meanwhile
	end := p.EndOffset()
	if _, err := p.LastStableOffset(); err != nil {
		return err
	}
	l := g.logs[p]
	if l == nil || end < l.next || shortened != l.shortened {
		g.forget(p)
		l = &commitLog{
			next: p.LogStartOffset(), shortened: shortened, room: &g.room,
			groups: map[string]*groupCommits{}, open: map[int64]*openTransaction{}, shareGroups: map[string]map[string]bool{},
			byTopic: map[string]map[*groupCommits]int{},
		}
		g.logs[p] = l
	}
	if l.next == end && p.Writable() { // no marker has come either
		return nil
	}
	open := p.Txns.Open()
	if err := l.endTransactions(p, open); err != nil {
		return err
	}
	c := partition.Cursor{Log: p, Offset: l.next, End: end, Committed: true, Open: open}
	c.Pending = func(producer int64, r *batch.Record) { l.addPending(producer, open[producer], r) }
	c.Damaged = func(error) { l.isDamaged = true }
	defer c.Close()
	for c.Next(l.apply) {
	}
	if c.Err == nil {
		l.next = max(l.next, end)
	}
	return c.Err
}

// forget drops what was read from a partition of __consumer_offsets. The caller must hold mu.
func (g *Groups) forget(p *partition.Log) {
	if l := g.logs[p]; l != nil {
		g.room.used.add(l.used, -1)
		delete(g.logs, p)
	}
}

// apply updates the commits with a record.
func (l *commitLog) apply(r *batch.Record) {
	c, ok := coordinator.ParseOffsetCommit(r.Key, r.Value)
	if ok {
		l.set(&c, r.Offset)
	} else {
		l.applyShareGroup(r)
	}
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
