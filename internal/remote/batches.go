package remote

import (
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"klogfs/logstore/partition"
)

// A search reads many partitions as record batches. If its source is the mount of a cluster, it does that through
// these files, and needs no access to the cluster itself.
const (
	// EndsFile is in the directory of a topic, and has a list of Ends as JSON.
	EndsFile = "ends.json"
	// FetchSuffix follows the name of a file in offset/. The file has the results of Fetch for that offset: the next
	// offset and the size of the batches, each as 8 bytes in big-endian order, and the batches.
	FetchSuffix = ".fetch"
)

// End is the end of what can be read of a partition.
type End struct {
	TopicID   string `json:"topicId"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	// Error is the reason if Offset is unknown. If Temporary is set, another attempt may succeed.
	Error     string `json:"error,omitzero"`
	Temporary bool   `json:"temporary,omitzero"`
}

// Ends returns an End for each of some partitions, which must be sorted by topic. It asks each leader once, however many
// partitions that has.
func (s *Store) Ends(ctx context.Context, parts []*Partition) []End {
	logs := askLeaders(ctx, parts, func(ctx context.Context, l *led) {
		if s.askEnds(ctx, l) == nil {
			l.noteEnds(ctx)
		}
	})
	ends, failed := make([]End, len(parts)), map[string]bool{}
	for i, p := range parts {
		ends[i] = End{TopicID: p.topic.id, Partition: p.tp.Partition, Offset: p.state().end}
		if err := logs[i].Err; err != nil {
			ends[i].Error, ends[i].Temporary, failed[p.tp.Topic] = err.Error(), isTemporary(err), true
		}
	}
	if len(failed) > 0 {
		ctx, cancel := context.WithTimeout(ctx, firstPatience)
		defer cancel()
		_ = s.refresh(ctx, slices.Collect(maps.Keys(failed))) // finds new leaders for the next call
	}
	return ends
}

// noteEnds tells the partitions where their logs end. If the leader is new, they first ask it what it has lost.
func (l *led) noteEnds(ctx context.Context) {
	var g errgroup.Group
	g.SetLimit(mostReadAhead)
	for i, p := range l.parts {
		r, log := l.replicas[i], l.logs[i]
		g.Go(func() error {
			if log.Err == nil {
				log.Err = p.followLeader(ctx, r)
			}
			if log.Err == nil {
				p.update(r, func(state *logState) { state.raiseEnd(log.End) })
			}
			return nil
		})
	}
	_ = g.Wait() // the logs have the errors
}

// Fetch returns about maxBytes of the batches that readers see from an offset on, and the offset after them. There may
// be none, although next is above offset. At the end of the log, next is offset.
func (p *Partition) Fetch(ctx context.Context, offset int64, maxBytes int) (batches []byte, next int64, err error) {
	c, err := p.read(ctx, offset, maxBytes)
	return c.batches, c.next, err
}

// LogStartOffset asks the leader for the first offset of the log.
func (p *Partition) LogStartOffset(ctx context.Context) (int64, error) { return p.offsetSince(ctx, -1) }

// LastTruncation returns the last truncation of the log, or an empty one if it was never truncated.
func (p *Partition) LastTruncation() *partition.Truncation { return p.state().truncation }
