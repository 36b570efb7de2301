package groups

import (
	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/partition"
)

// An openTransaction has pending commits.
type openTransaction struct {
	// first is the offset at which it began.
	first  int64
	groups []*groupCommits
}

// pendingGroup is the usage of a group in a transaction, beside its commits.
var pendingGroup = usage{all: 2 * coordinator.GroupBytes, pending: 2 * coordinator.GroupBytes}

// addPending notes a commit of a producer's open transaction, which began at an offset.
func (l *commitLog) addPending(producer, first int64, r *batch.Record) {
	c, ok := coordinator.ParseOffsetCommit(r.Key, r.Value)
	if !ok {
		return
	}
	if l.open[producer] == nil {
		l.open[producer] = &openTransaction{first: first}
	}
	g := l.group(c.Group)
	if g.pending == nil {
		g.pending = map[int64]commitMap{}
	}
	if g.pending[producer] == nil {
		g.pending[producer] = commitMap{}
		l.open[producer].groups = append(l.open[producer].groups, g)
		l.count(pendingGroup, 1)
	}
	tp := naming.TopicPartition{Topic: c.Topic, Partition: c.Partition}
	stored := newStored(&c, r.Offset)
	stored.Metadata = "" // the record is read again when the transaction has ended
	l.countCommit(g, tp, g.pending[producer][tp], true, -1)
	g.pending[producer][tp] = stored
	l.countCommit(g, tp, stored, true, 1)
}

// endTransactions applies or drops the commits of the transactions that are no longer open. It reads their records again,
// because the cleaner may have removed an aborted transaction together with the knowledge that it was aborted.
func (l *commitLog) endTransactions(p *partition.Log, open map[int64]int64) error {
	var ended, offsets []int64
	for producer, t := range l.open {
		if first, ok := open[producer]; ok && first == t.first {
			continue
		}
		ended = append(ended, producer)
		for _, g := range t.groups {
			for _, c := range g.pending[producer] {
				if !c.replaced {
					offsets = append(offsets, c.at)
				}
			}
		}
	}
	if err := readRecords(p, offsets, l.apply); err != nil {
		return err
	}
	for _, producer := range ended {
		l.dropPending(producer)
	}
	return nil
}

func (l *commitLog) dropPending(producer int64) {
	for _, g := range l.open[producer].groups {
		for tp, c := range g.pending[producer] {
			l.countCommit(g, tp, c, true, -1)
		}
		delete(g.pending, producer)
		l.count(pendingGroup, -1)
		l.tidy(g)
	}
	delete(l.open, producer)
}
