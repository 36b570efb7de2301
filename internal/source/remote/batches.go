package remote

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/layout"
)

// A search reads many partitions as record batches. If its source is the mount of a cluster, it does that through
// these files, and needs no access to the cluster itself.
const (
	// EndsFile is in the directory of a topic, and has a list of Ends as JSON.
	EndsFile = "ends.json"
	// FetchFile is in the directory of a partition. The position of the first read is the offset to fetch. From there on,
	// the open file has a FetchHeader in big-endian order, and the batches. A file for each offset would be simpler, but
	// the kernel would remember millions of them.
	FetchFile = "fetch"
)

// End is the end of what can be read of a partition.
type End struct {
	TopicID   string `json:"topicId"`
	Partition int32  `json:"partition"`
	// Start is the log start offset, and Offset the end.
	Start  int64 `json:"start"`
	Offset int64 `json:"offset"`
	// Truncations has the new end of the log for each truncation that the store has seen, oldest first.
	Truncations []int64 `json:"truncations,omitempty"`
	// Error is the reason if Offset is unknown. If Temporary is set, another attempt may succeed.
	Error     string `json:"error,omitzero"`
	Temporary bool   `json:"temporary,omitzero"`
}

// Ends returns an End for each of some partitions, which must be sorted by topic. It sends two requests to each leader,
// however many partitions that has.
func (s *Store) Ends(ctx context.Context, parts []*Partition) []End {
	logs := askLeaders(ctx, parts, s.opts.Committed, func(ctx context.Context, l *leaderLogs) {
		starts := make(chan []cluster.End)
		go func() {
			answers, _ := s.askEnds(ctx, l, cluster.Earliest) // each has the error
			starts <- answers
		}()
		ends, _ := s.askEnds(ctx, l, cluster.Latest)
		l.noteEnds(ctx, <-starts, ends)
	})
	ends, failed := make([]End, len(parts)), map[string]bool{}
	for i, p := range parts {
		state := p.state()
		ends[i] = End{TopicID: p.topic.id, Partition: p.tp.Partition, Start: state.start, Offset: state.end, Truncations: state.truncations}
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

// TopicEnds is like Ends, for the partitions that a topic has now.
func (s *Store) TopicEnds(ctx context.Context, name string) ([]End, error) {
	if t := s.catalog.topic(name); t != nil {
		t.check(ctx, 0) // it may have new partitions, or may have been created again
	}
	t, err := s.Topic(ctx, name)
	if err != nil {
		return nil, err
	}
	return s.Ends(ctx, t.Partitions()), ctx.Err()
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

// FetchHeader describes the batches that Fetch returns.
type FetchHeader struct {
	// TopicID and the number of Truncations tell whether the batches are from the log that an End has described.
	TopicID     [16]byte
	Truncations int64
	// Next is the offset after the batches, and Size their size in bytes.
	Next, Size int64
	LogStart   int64
}

// Fetch returns about maxBytes of the batches that readers see from an offset on. If all are hidden, it returns no
// batches, but Next is above offset. At the end of the log, Next equals offset.
func (p *Partition) Fetch(ctx context.Context, offset int64, maxBytes int) (FetchHeader, []byte, error) {
	c, err := p.read(ctx, offset, maxBytes)
	log := p.state()
	return FetchHeader{layout.ParseUUID(p.topic.id), int64(len(log.truncations)), c.next, int64(len(c.batches)), log.start}, c.batches, err
}
