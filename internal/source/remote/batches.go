package remote

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source/tree"
	"klogfs/logstore/layout"
)

// ends returns an End for each of some partitions, which must be sorted by topic. It sends two requests to each leader,
// however many partitions that has.
func (s *Store) ends(ctx context.Context, parts []*Partition) []tree.End {
	logs := askLeaders(ctx, parts, s.opts.Committed, func(ctx context.Context, l *leaderLogs) {
		starts := make(chan []cluster.End)
		go func() {
			answers, _ := s.askEnds(ctx, l, cluster.Earliest) // each has the error
			starts <- answers
		}()
		ends, _ := s.askEnds(ctx, l, cluster.Latest)
		l.noteEnds(ctx, <-starts, ends)
	})
	ends, failed := make([]tree.End, len(parts)), map[string]bool{}
	for i, p := range parts {
		state := p.state()
		ends[i] = tree.End{TopicID: p.topic.id, Partition: p.tp.Partition, Start: state.start, Offset: state.end, Truncations: state.truncations}
		if err := logs[i].Err; err != nil {
			ends[i].Error, ends[i].Temporary, failed[p.tp.Topic] = err.Error(), isTemporary(err), true
		}
	}
	if len(failed) > 0 {
		ctx, cancel := context.WithTimeout(ctx, timelimit.Of(firstPatience))
		defer cancel()
		_ = s.refresh(ctx, slices.Collect(maps.Keys(failed))) // finds new leaders for the next call
	}
	return ends
}

// topicEnds is like ends, for the partitions that a topic has now.
func (s *Store) topicEnds(ctx context.Context, name string) ([]tree.End, error) {
	if t := s.catalog.topic(name); t != nil {
		t.check(ctx, 0) // it may have new partitions, or may have been created again
	}
	t, err := s.topic(ctx, name)
	if err != nil {
		return nil, err
	}
	return s.ends(ctx, t.partitions()), ctx.Err()
}

// noteEnds tells the partitions where their logs start and end.
func (l *leaderLogs) noteEnds(ctx context.Context, starts, ends []cluster.End) {
	var g errgroup.Group
	g.SetLimit(mostReadAhead)
	for i, p := range l.parts {
		r, log := l.replicas[i], l.logs[i]
		note := func(state *logState) {
			state.start = max(state.start, starts[i].Offset)
			state.raiseEnd(ends[i].Offset)
		}
		if log.Err = cmp.Or(ends[i].Err, starts[i].Err); log.Err != nil || p.update(r, note) {
			continue
		}
		g.Go(func() error { // the leader is new, so first check whether its log was truncated
			if log.Err = p.followLeader(ctx, r); log.Err == nil && !p.update(r, note) {
				log.Err = errReplaced(r)
			}
			return nil
		})
	}
	_ = g.Wait() // the logs have the errors
}

// Fetch returns about maxBytes of the batches that readers see from an offset on. If all are hidden, it returns no
// batches, but Next is above offset. At the end of the log, Next equals offset.
func (p *Partition) Fetch(ctx context.Context, offset int64, maxBytes int) (tree.FetchHeader, []byte, error) {
	c, err := p.read(ctx, offset, maxBytes)
	log := p.state()
	return tree.FetchHeader{
		TopicID: layout.ParseUUID(p.topic.id), Truncations: int64(len(log.truncations)), Next: c.next, Size: int64(len(c.batches)), LogStart: log.start,
	}, c.batches, err
}
