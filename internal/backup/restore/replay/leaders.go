package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"klogfs/internal/kafka/cluster"
)

// A pass is one attempt to work on partitions, with the leaders that one answer of the cluster names.
type pass struct {
	brokers int

	mu sync.Mutex
	// err is the first lasting error, or else the first one. After deadline, all work should stop.
	err      error
	deadline time.Time
}

// fail notes that a partition needs another pass. The others go on for a moment, so that a lasting problem doesn't hold them up.
func (a *pass) fail(p *partition, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch err = fmt.Errorf("%s: %w", p.TopicPartition, err); {
	case !cluster.IsTemporary(err) && (a.err == nil || cluster.IsTemporary(a.err)):
		a.err, a.deadline = err, time.Now()
	case a.err == nil:
		a.err, a.deadline = err, cmp.Or(a.deadline, time.Now().Add(time.Second))
	}
}

// stop makes the work stop.
func (a *pass) stop() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.deadline = time.Now()
}

// hasFailed reports whether a partition has failed.
func (a *pass) hasFailed() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.err != nil
}

// isOver reports whether the work should stop.
func (a *pass) isOver() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return !a.deadline.IsZero() && !time.Now().Before(a.deadline)
}

// A share is the partitions that one broker leads in a pass, in order.
type share struct {
	*pass
	broker cluster.Broker
	parts  []*partition
}

// onLeaders calls work for all leaders at once, with those of some partitions that are pending. It does that again until no
// partition fails.
func (r *replay) onLeaders(ctx context.Context, parts []*partition, pending func(*partition) bool, work func(share)) error {
	if !slices.ContainsFunc(parts, pending) {
		return nil
	}
	return r.withMetadata(ctx, func(m cluster.Metadata, _ cluster.Broker) error {
		a, byLeader := &pass{}, map[cluster.Broker][]*partition{}
		for _, p := range parts {
			if !pending(p) {
				continue
			}
			if err := p.findLeader(m); err != nil {
				a.fail(p, err)
			} else {
				byLeader[p.leader.Broker] = append(byLeader[p.leader.Broker], p)
			}
		}
		a.brokers = len(byLeader)
		var wg sync.WaitGroup
		for b, parts := range byLeader {
			wg.Go(func() { work(share{a, b, parts}) })
		}
		wg.Wait()
		return cmp.Or(ctx.Err(), a.err)
	})
}

// findLeader sets leader.
func (p *partition) findLeader(m cluster.Metadata) error {
	if t, ok := m.Topics[p.Topic]; ok && t.Err == nil && p.topic.HasBegun() && t.ID != p.topic.ID {
		return errors.New("the topic was deleted and created again")
	}
	leader, err := m.Leader(p.TopicPartition)
	if err != nil {
		return err
	}
	p.leader = leader
	return nil
}

// ends asks the leader for the cluster.Earliest or cluster.Latest offsets. It leaves out the partitions that fail.
func (r *replay) ends(ctx context.Context, s share, at int64) map[*partition]int64 {
	replicas, offsets := make([]cluster.Replica, len(s.parts)), map[*partition]int64{}
	for i, p := range s.parts {
		replicas[i] = p.leader
	}
	ends, err := r.Cluster.Ends(ctx, s.broker, replicas, at)
	for _, p := range s.parts {
		if offset, err := cluster.EndOf(p.TopicPartition, ends, err); err != nil {
			s.fail(p, err)
		} else {
			offsets[p] = offset
		}
	}
	return offsets
}

// bounds asks the leader for the log start offsets and the high watermarks, in one round trip.
func (r *replay) bounds(ctx context.Context, s share) (starts, ends map[*partition]int64) {
	var asking sync.WaitGroup
	asking.Go(func() { starts = r.ends(ctx, s, cluster.Earliest) })
	ends = r.ends(ctx, s, cluster.Latest)
	asking.Wait()
	return starts, ends
}
