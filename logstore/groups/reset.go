package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/partition"
)

// A log may have lost records that a group had read, in a crash or because somebody restored an older copy. The group's
// offset is then past the end, and the group would skip the next records. Once the log has grown, no start can see that
// any more. So the reset must be durable before the first append.

// BeforeAppend must succeed before a log takes its first write. It durably resets the offsets that are past the end of
// that log, also those in open transactions. It waits until __consumer_offsets is open, but for no other log.
func (g *Groups) BeforeAppend(p *partition.Log) error {
	own := p.TopicPartition()
	if g.allReset.Load() || !g.env.Writable() || own.Topic == naming.GroupsTopic {
		return nil
	}
	for _, log := range g.env.Partitions(naming.GroupsTopic) {
		if err := log.AwaitReady(context.Background()); err != nil {
			return err
		}
	}
	g.committing.Lock()
	defer g.committing.Unlock()
	// A reset is an append to __consumer_offsets, which groups can read, too.
	unread, err := g.reset(func(tp naming.TopicPartition) bool { return tp == own || tp.Topic == naming.GroupsTopic })
	mayHaveLost := !p.Dir.Clean.Load() || p.Lost() != nil
	if mayHaveLost && unread != nil {
		const wayOut = "remove the cause and start again, or give up the offsets in that partition: stop klogfs, and move the partition's directory out of the store"
		err = errors.Join(err, fmt.Errorf("%w: %s", unread, wayOut))
	}
	if err != nil {
		return fmt.Errorf("%s takes no writes until the offsets committed for it are checked, which needs %s: %w", own, naming.GroupsTopic, err)
	}
	return nil
}

// resetAll resets the offsets for all logs, which must be open. The caller must hold committing.
func (g *Groups) resetAll() {
	if !g.env.Writable() {
		return
	}
	err := errors.Join(g.reset(func(naming.TopicPartition) bool { return true }))
	if err == nil {
		g.allReset.Store(true)
	} else if !g.env.Logs.Closed.Load() {
		g.env.Logs.Log.Error("can't compare all committed offsets with the ends of the logs, the first write to each log tries again", slog.Any("cause", err))
	}
}

// reset durably resets the offsets past the ends of the selected logs. unread is the error if some commits can't be read,
// and err that of writing the others. The caller must hold committing.
func (g *Groups) reset(selected func(naming.TopicPartition) bool) (unread, err error) {
	var resets []reset
	var readable []*partition.Log
	g.mu.Lock()
	for _, log := range g.env.Partitions(naming.GroupsTopic) {
		if failed := g.refresh([]*partition.Log{log}); failed != nil {
			unread = cmp.Or(unread, failed)
			continue
		}
		readable = append(readable, log)
		resets = append(resets, g.resetsIn(log, selected)...)
	}
	g.mu.Unlock()
	for _, r := range resets {
		if err := g.write(r); err != nil {
			return unread, err
		}
	}
	// Also without a reset: the last process may have written one, and was killed before it synced.
	for _, log := range readable {
		if err := log.Sync(); err != nil && !log.Deleted() {
			return unread, err
		}
	}
	return unread, nil
}

// A reset has new commits of a group.
type reset struct {
	log     *partition.Log // the partition of __consumer_offsets with the old ones
	group   string
	commits map[naming.TopicPartition]Committed
	// producer has the open transaction that they belong to. It is noProducer if they count at once.
	producer int64
}

const noProducer = -1

// resetsIn returns the resets that a partition of __consumer_offsets needs. Each is right without the others, because a
// crash or a marker may come between them. The caller must hold mu.
func (g *Groups) resetsIn(log *partition.Log, selected func(naming.TopicPartition) bool) []reset {
	var resets []reset
	add := func(producer int64, group *groupCommits, commits commitMap) {
		lowered := map[naming.TopicPartition]Committed{}
		for tp, c := range commits {
			if !selected(tp) || c.isVoid() {
				continue
			}
			if to, past := g.limit(group, tp, c.Committed); past {
				lowered[tp] = to
			}
		}
		if len(lowered) > 0 {
			resets = append(resets, reset{log, group.name, lowered, producer})
		}
	}
	for _, group := range g.logs[log].groups {
		add(noProducer, group, group.commits)
		// The reset of a pending commit joins its transaction, so that it counts only if that is committed.
		for producer, commits := range group.pending {
			add(producer, group, commits)
		}
	}
	return resets
}

// limit returns the commit that replaces c, and true, if c is past the end of its log. The newest record wins, also over
// an open transaction that rewinds the group. So the new offset is never above the one in that transaction.
func (g *Groups) limit(group *groupCommits, tp naming.TopicPartition, c Committed) (_ Committed, past bool) {
	p, err := g.env.Partition(tp)
	if err != nil || p.CheckOpen() != nil || c.Offset <= p.EndOffset() || !g.applies(tp, c) {
		return c, false
	}
	end := p.EndOffset()
	offset := end
	for _, commits := range group.pending {
		pending, ok := commits[tp]
		if ok && !pending.isVoid() && pending.Offset >= 0 && g.applies(tp, pending.Committed) {
			offset = min(offset, pending.Offset)
		}
	}
	g.env.Logs.Log.Warn("committed offset is past the end of the log, resetting it to the end", slog.String("group", group.name),
		slog.String("partition", tp.String()), slog.Int64("committed", c.Offset), slog.Int64("end", end), slog.Int64("new", offset))
	return Committed{Offset: offset, LeaderEpoch: -1}, true
}

// write appends the commits of a reset.
func (g *Groups) write(r reset) error {
	commits := g.toRecords(r.group, r.commits)
	if r.producer == noProducer {
		return appendCommits(r.log, commits)
	}
	epoch := r.log.LastRecords()[r.producer].Epoch
	at, err := appendInTransaction(r.log, r.producer, epoch, commits)
	if err != nil || r.log.Txns.Open()[r.producer] != at {
		return err
	}
	// A marker has ended the transaction since it was read, so the commits have begun one that nobody would end.
	ended := fmt.Errorf("a transaction of group %q has just ended: %w", r.group, partition.ErrRecovering)
	return errors.Join(ended, r.log.EndTransaction(r.producer, epoch, batch.ControlAbort))
}
