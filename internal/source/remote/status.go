package remote

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/partition"
)

// statusPatience is how long Status waits for the leader. People read a status to find out what is wrong.
const statusPatience = 2 * time.Second

// Status describes the partition. If the leader doesn't answer, it has the reason and what was known before.
func (p *Partition) Status(ctx context.Context) partition.Status {
	ctx, cancel := context.WithTimeout(ctx, timelimit.Of(statusPatience))
	defer cancel()
	st := partition.Status{Topic: p.tp.Topic, Partition: p.tp.Partition, Refused: p.refused.Load(), FirstTimestamp: -1, MaxTimestamp: -1}
	start, end, err := p.Bounds(ctx)
	st.LogStartOffset, st.HighWatermark, st.LeaderEpoch = start, end, max(p.state().epoch, 0)
	if err == nil {
		err = p.addDetails(ctx, &st)
	}
	st.LogEndOffset, st.Writable = st.HighWatermark, p.s.Writable() && err == nil
	if err != nil {
		st.Offline = err.Error()
	}
	return st
}

// addDetails asks the leader for the rest of a status. It fetches no records, unless a transaction is open.
func (p *Partition) addDetails(ctx context.Context, st *partition.Status) error {
	var g errgroup.Group
	list := func(at int64, committed bool, offset, timestamp *int64) {
		g.Go(func() error {
			return p.ask(ctx, func(ctx context.Context, r cluster.Replica) error {
				r.Committed = committed
				o, t, err := p.s.client.ListOffset(ctx, r, at)
				if err == nil {
					*offset, *timestamp = o, t
				}
				return err
			})
		})
	}
	stable := int64(-1)
	list(cluster.Latest, true, &stable, new(int64))
	list(cluster.Latest, false, &st.HighWatermark, new(int64))
	list(0, p.s.ReadsCommitted(), new(int64), &st.FirstTimestamp)
	list(cluster.MaxTimestamp, false, new(int64), &st.MaxTimestamp)
	st.Bytes = p.diskSize(ctx).bytes
	err := g.Wait()
	if stable >= 0 {
		st.LastStableOffset = new(min(stable, st.HighWatermark))
	}
	if stable >= 0 && stable < st.HighWatermark {
		st.OpenSince = p.openSince(ctx, stable)
	}
	return err
}
