package remote

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
)

// Without topic IDs and leader epochs, nothing announces that a topic was created again or has lost records. Then the
// log itself must tell: it has fewer partitions, it ends earlier, or it has another batch where the newest one was
// fetched. Each counts as the deletion of the topic, so that no reader gets records of both logs.

// is reports whether metadata describes this topic, which has some partitions.
func (t *Topic) is(found cluster.Topic, partitions int) bool {
	return found.ID == t.id && (t.id != "" || len(found.Leaders) >= partitions)
}

// checkNotShorter returns ErrDeleted if a leader's log ends before the end that was known when it was asked.
func (p *Partition) checkNotShorter(r cluster.Replica, known, end int64) error {
	if r.LeaderEpoch >= 0 || end >= known {
		return nil
	}
	return p.replaced()
}

// checkNewest returns ErrDeleted if the leader no longer has the newest batch that was fetched. It leaves out topics that
// may be compacted: their batches change, but aren't cached for long.
func (p *Partition) checkNewest(ctx context.Context) error {
	log := p.state()
	last := log.newest.EndOffset - 1
	if log.epoch >= 0 || last < log.start || time.Since(log.compared) < endAge {
		return nil
	}
	if c := p.topic.freshSettings(ctx); !c.known || c.Compact {
		return nil
	}
	return p.ask(ctx, func(ctx context.Context, r cluster.Replica) error {
		asked := time.Now()
		f, err := p.s.fetchFrom(ctx, r, last, 1, fetchWait)
		if errors.Is(err, cluster.ErrOutOfRange) { // retention has just deleted it
			return nil
		}
		if err != nil {
			return err
		}
		h, err := batch.ParseHeader(f.Batches)
		if err != nil {
			return errNoRecords(r)
		}
		if h.CRC != log.newestCRC || h.LastOffset() != last {
			return p.replaced()
		}
		p.update(r, func(l *logState) { l.compared = asked })
		return nil
	})
}

func (p *Partition) replaced() error {
	if !p.Deleted() {
		p.s.opts.Log.Warn("the topic was created again, or has lost records", slog.String("partition", p.Name()))
		p.s.forget(p.topic)
	}
	return p.checkExists()
}
