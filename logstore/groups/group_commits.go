package groups

import (
	"maps"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
)

// A storedCommit is a commit in memory. It may lack its metadata, which is then read from the log.
type storedCommit struct {
	Committed
	// at is the offset of its record in __consumer_offsets.
	at int64
	// metadata is the length of the metadata.
	metadata int32
	// These are for a commit of an open transaction. replaced is set if a later commit counts already.
	tombstone, replaced bool
}

func (c *storedCommit) lacksMetadata() bool { return len(c.Metadata) < int(c.metadata) }

// isVoid reports whether a pending commit won't be the group's offset, even if its transaction is committed.
func (c *storedCommit) isVoid() bool { return c.tombstone || c.replaced }

type commitMap = map[naming.TopicPartition]*storedCommit

// groupCommits has the commits of a group in one partition of __consumer_offsets.
type groupCommits struct {
	name    string
	commits commitMap
	// pending has the commits of open transactions, by producer.
	pending map[int64]commitMap
	// text is the sum of coordinator.CommitText for both.
	text int
	// removed counts the commits that were removed since the map was made.
	removed int
}

// usage is about how much memory commits take, in bytes.
type usage struct {
	// all includes the metadata that is only in the log. So a store takes as many commits as a read-only source.
	all int
	// pending is the part for open transactions.
	pending int
	// metadata is the length of the long metadata in memory.
	metadata int
}

func (u *usage) add(other usage, sign int) {
	u.all += sign * other.all
	u.pending += sign * other.pending
	u.metadata += sign * other.metadata
}

// count adds to the usage of the log and of all logs, or subtracts with −1.
func (l *commitLog) count(u usage, sign int) {
	l.used.add(u, sign)
	l.room.used.add(u, sign)
}

// countCommit is like count, for a commit of a group, which may be nil.
func (l *commitLog) countCommit(g *groupCommits, tp naming.TopicPartition, c *storedCommit, pending bool, sign int) {
	if c == nil {
		return
	}
	text := coordinator.CommitText(g.name, tp.Topic, int(c.metadata))
	u := usage{all: coordinator.CommitBytes(text)}
	if pending {
		u.pending = u.all
	}
	if len(c.Metadata) > coordinator.ShortMetadata {
		u.metadata = len(c.Metadata)
	}
	g.text += sign * text
	l.count(u, sign)
}

// group returns a group, which it adds if necessary.
func (l *commitLog) group(name string) *groupCommits {
	g := l.groups[name]
	if g == nil {
		g = &groupCommits{name: name, commits: commitMap{}}
		l.groups[name] = g
		l.count(usage{all: coordinator.GroupBytes}, 1)
	}
	return g
}

// tidy frees the memory that a group doesn't need after commits were removed.
func (l *commitLog) tidy(g *groupCommits) {
	if len(g.pending) == 0 {
		g.pending = nil
	}
	if len(g.commits) == 0 && g.pending == nil {
		delete(l.groups, g.name)
		l.count(usage{all: coordinator.GroupBytes}, -1)
	} else if g.removed > len(g.commits)/4 { // a map never shrinks
		g.commits = maps.Collect(maps.All(g.commits))
		g.removed = 0
	}
}

// set makes the commit in the record at an offset count.
func (l *commitLog) set(c *coordinator.OffsetCommit, at int64) {
	g := l.group(c.Group)
	tp := naming.TopicPartition{Topic: c.Topic, Partition: c.Partition}
	for _, commits := range g.pending {
		if pending := commits[tp]; pending != nil && pending.at < at {
			pending.replaced = true
		}
	}
	old := g.commits[tp]
	l.countCommit(g, tp, old, false, -1)
	if old == nil && !c.Tombstone {
		l.addToTopic(g, tp.Topic)
	} else if old != nil && c.Tombstone {
		l.removeFromTopic(g, tp.Topic)
	}
	if c.Tombstone {
		delete(g.commits, tp)
		g.removed++
		l.tidy(g)
		return
	}
	stored := newStored(c, at)
	if len(c.Metadata) > coordinator.ShortMetadata && l.room.used.metadata >= l.room.mostMetadata() {
		stored.Metadata = ""
	}
	g.commits[tp] = stored
	l.countCommit(g, tp, stored, false, 1)
}

func newStored(c *coordinator.OffsetCommit, at int64) *storedCommit {
	return &storedCommit{
		Committed: Committed{c.Offset, c.LeaderEpoch, c.Metadata, c.CommitTimestamp, c.TopicID},
		at:        at, metadata: int32(len(c.Metadata)), tombstone: c.Tombstone,
	}
}
