package verdict

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
)

// readBounds asks where the cluster's logs begin and end, with a few requests to each broker. A pair gets an error if that
// stays unknown.
func (r *remote) readBounds(ctx context.Context, pairs []*pair) {
	pending := slices.DeleteFunc(slices.Clone(pairs), func(p *pair) bool { return p.err != nil })
	err := r.withMetadata(ctx, func(ctx context.Context, meta *cluster.Metadata) error {
		r.askLeaders(ctx, meta, pending)
		pending = slices.DeleteFunc(pending, func(p *pair) bool { return p.err == nil || !cluster.IsTemporary(p.err) })
		if len(pending) == 0 {
			return nil
		}
		return pending[0].err
	})
	for _, p := range pending {
		p.err = err
	}
}

// askLeaders makes one attempt for some pairs, with all leaders at once.
func (r *remote) askLeaders(ctx context.Context, meta *cluster.Metadata, pairs []*pair) {
	led := map[cluster.Broker][]*pair{}
	leaders := map[cluster.Broker][]cluster.Replica{}
	for _, p := range pairs {
		leader, err := p.leader(meta)
		p.err = err
		if err == nil {
			led[leader.Broker] = append(led[leader.Broker], p)
			leaders[leader.Broker] = append(leaders[leader.Broker], leader)
		}
	}
	var asking sync.WaitGroup
	for b := range led {
		asking.Go(func() { r.askBroker(ctx, b, led[b], leaders[b]) })
	}
	asking.Wait()
}

func (r *remote) askBroker(ctx context.Context, b cluster.Broker, pairs []*pair, leaders []cluster.Replica) {
	starts, startsErr := r.Ends(ctx, b, leaders, cluster.Earliest)
	ends, endsErr := r.Ends(ctx, b, leaders, cluster.Latest)
	shorter := map[naming.TopicPartition]int32{}
	for i, p := range pairs {
		start, startErr := cluster.EndOf(p.TopicPartition, starts, startsErr)
		end, endErr := cluster.EndOf(p.TopicPartition, ends, endsErr)
		p.err = cmp.Or(startErr, endErr)
		p.cluster = layout.OffsetRange{From: start, To: end}
		p.leaderEnd = end
		if p.err == nil && end < p.backupEnd {
			shorter[p.TopicPartition] = leaders[i].LeaderEpoch
		}
	}
	if len(shorter) == 0 {
		return
	}
	// A new leader's high watermark may lag, and a broker's disk has records beyond it.
	logEnds := r.LogEnds(ctx, b, shorter)
	for _, p := range pairs {
		if end, ok := logEnds[p.TopicPartition]; ok {
			p.leaderEnd = max(p.leaderEnd, end.Offset)
			p.err = end.Err
		}
	}
}
