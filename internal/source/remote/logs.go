package remote

import (
	"cmp"
	"context"
	"fmt"
	"sync"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
)

// Log is what a leader says about its log.
type Log struct {
	// End is the high watermark, and Bytes the size on the leader's disk. Each is −1 if it is unknown.
	End, Bytes int64
	// Err is the reason if End is unknown.
	Err error
}

// describeLogs returns a Log for each of some partitions, which must be sorted by topic. It sends two requests to each
// leader, however many partitions that has, and doesn't repeat them.
func (s *Store) describeLogs(ctx context.Context, parts []*Partition) []Log {
	return askLeaders(ctx, parts, false, func(ctx context.Context, l *leaderLogs) {
		if s.askLogEnds(ctx, l) != nil {
			return
		}
		var only []cluster.Replica
		if s.opts.OnlyTopics != nil { // else naming each partition would only make the request long
			only = l.replicas
		}
		sizes := s.logSizes(ctx, l.broker, only...)
		for i, p := range l.parts {
			if size, ok := sizes[p.tp]; ok {
				l.logs[i].Bytes = size
			}
		}
	})
}

// askLogEnds sets End or Err of each log. It returns the error of the request.
func (s *Store) askLogEnds(ctx context.Context, l *leaderLogs) error {
	ends, err := s.askEnds(ctx, l, cluster.Latest)
	for i, end := range ends {
		l.logs[i].Err = end.Err
		if end.Err == nil {
			l.logs[i].End = end.Offset
		}
	}
	return err
}

// LeaderSizes returns the bytes of each partition of some topics on its leader's disk, with one request for each leader. With an
// error, it returns those that it knows.
func (s *Store) LeaderSizes(ctx context.Context, has func(topic string) bool) (map[naming.TopicPartition]int64, error) {
	var parts []*Partition
	for _, t := range s.topics(ctx) {
		if has(t.name) {
			parts = append(parts, t.partitions()...)
		}
	}
	logs := askLeaders(ctx, parts, false, func(ctx context.Context, l *leaderLogs) {
		sizes, err := s.client.LogSizes(ctx, l.broker)
		for i, p := range l.parts {
			if size, ok := sizes[p.tp]; ok {
				l.logs[i].Bytes = size
			}
			l.logs[i].Err = err
		}
	})
	sizes := map[naming.TopicPartition]int64{}
	var first error
	for i, log := range logs {
		first = cmp.Or(first, log.Err)
		if log.Bytes >= 0 {
			sizes[parts[i].tp] = log.Bytes
		}
	}
	return sizes, first
}

// leaderLogs has the partitions that a broker leads, and a Log to fill in for each.
type leaderLogs struct {
	broker   cluster.Broker
	parts    []*Partition
	replicas []cluster.Replica
	logs     []*Log
}

// askLeaders calls ask for all leaders of some partitions at once. If committed is set, the logs end at their last stable
// offsets instead.
func askLeaders(ctx context.Context, parts []*Partition, committed bool, ask func(context.Context, *leaderLogs)) []Log {
	ctx, cancel := timelimit.WithTimeout(ctx, timelimit.Of(firstPatience))
	defer cancel()
	logs, leaders := make([]Log, len(parts)), map[cluster.Broker]*leaderLogs{}
	for i, p := range parts {
		r, err := p.replica()
		if logs[i] = (Log{-1, -1, err}); err == nil {
			r.Committed = committed
			l := cmp.Or(leaders[r.Broker], &leaderLogs{broker: r.Broker})
			l.parts, l.replicas, l.logs = append(l.parts, p), append(l.replicas, r), append(l.logs, &logs[i])
			leaders[r.Broker] = l
		}
	}
	var wg sync.WaitGroup
	for _, l := range leaders {
		wg.Go(func() { ask(ctx, l) })
	}
	wg.Wait()
	return logs
}

// askEnds returns the Earliest or the Latest offset of each log. If the request fails, each End has that error, too.
func (s *Store) askEnds(ctx context.Context, l *leaderLogs, at int64) ([]cluster.End, error) {
	answers, err := s.client.Ends(ctx, l.broker, l.replicas, at)
	ends := make([]cluster.End, len(l.parts))
	for i, p := range l.parts {
		switch end, ok := answers[p.tp]; {
		case err != nil:
			ends[i].Err = err
		case !ok:
			ends[i].Err = fmt.Errorf("%s didn't answer for %s", l.broker, p.tp)
		default:
			ends[i] = end
		}
	}
	return ends, err
}

// logSizes returns the sizes of some logs of a broker, or of all. It returns nil if it doesn't tell them.
func (s *Store) logSizes(ctx context.Context, b cluster.Broker, only ...cluster.Replica) map[naming.TopicPartition]int64 {
	if s.deniedSizes.get(b.Address) != nil {
		return nil
	}
	sizes, err := s.client.LogSizes(ctx, b, only...)
	if cluster.LacksACL(err) {
		s.deniedSizes.add(b.Address, err)
	}
	return sizes
}
