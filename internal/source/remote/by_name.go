package remote

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/shifts"
)

// Without topic IDs and leader epochs, nothing announces that a topic was created again or has lost records. Then the
// log itself must tell: it has fewer partitions, it ends earlier, or it has another batch where the newest one was
// fetched. Each counts as the deletion of the topic, so that no reader gets records of both logs.

// is reports whether metadata describes this topic, which has some partitions.
func (t *Topic) is(found cluster.Topic, partitions int) bool {
	return found.ID == t.id && (t.id != "" || len(found.Leaders) >= partitions)
}

// checkNotShorter returns ErrDeleted if a leader's log ends before the end that was known when it was asked. After an
// election, the high watermark of an old broker may only lag, so a fetch has the last word.
func (p *Partition) checkNotShorter(ctx context.Context, r cluster.Replica, known, end int64) error {
	if r.LeaderEpoch >= 0 || end >= known {
		return nil
	}
	_, err := p.s.fetchFrom(ctx, r, known, 1, answerAtOnce)
	if errors.Is(err, cluster.ErrOutOfRange) {
		return p.replaced()
	}
	return err
}

// needsComparison reports whether it is time to look for the newest batch that was fetched.
func (l *logState) needsComparison() bool {
	return l.epoch < 0 && l.newest.EndOffset > l.start && time.Since(l.compared) >= endAge
}

// checkNewest returns ErrDeleted if the leader has another batch in place of the newest one that was fetched. It must be called
// before the cache is used, and after each fetch. If the batch was deleted or compacted, it can't tell.
func (p *Partition) checkNewest(ctx context.Context, r cluster.Replica) error {
	log, asked := p.state(), time.Now()
	if !log.needsComparison() {
		return nil
	}
	last := log.newest.EndOffset - 1
	f, err := p.s.fetchFrom(ctx, r, last, 1, answerAtOnce)
	if errors.Is(err, cluster.ErrOutOfRange) {
		start, _, err := p.s.client.ListOffset(ctx, r, cluster.Earliest)
		if err == nil && start <= last {
			return p.replaced()
		}
		return err
	}
	if err != nil {
		return err
	}
	c := p.topic.settings()
	if h, err := batch.ParseHeader(f.Batches); err == nil && h.BaseOffset <= last &&
		(h.LastOffset() != last || !shifts.MayBeSame(&log.newestHeader, &h, !c.known || c.Compact)) {
		return p.replaced()
	}
	p.update(r, func(l *logState) { l.compared = asked })
	return nil
}

func (p *Partition) replaced() error {
	if !p.Deleted() {
		p.s.opts.Log.Warn("the topic was created again, or has lost records", slog.String("partition", p.Name()))
		p.s.replaced.Store(p.tp.Topic, time.Now().UnixNano())
		p.s.forget(p.topic)
	}
	return p.checkExists()
}
