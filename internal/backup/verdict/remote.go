package verdict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/layout"
)

// Cluster has the methods of cluster.Client that a comparison needs.
type Cluster interface {
	ID() string
	Metadata(context.Context) (cluster.Metadata, error)
	FindTopics(context.Context, cluster.Broker, []string) (map[string]cluster.Topic, error)
	TopicConfigs(ctx context.Context, names []string, found func(string, cluster.TopicConfig)) error
	ReadSettings(ctx context.Context, s *cluster.Settings, failed map[string]error)
	Ends(ctx context.Context, b cluster.Broker, replicas []cluster.Replica, at int64) (map[layout.TopicPartition]cluster.End, error)
	LogEnds(ctx context.Context, b cluster.Broker, epochs map[layout.TopicPartition]int32) map[layout.TopicPartition]cluster.LogEnd
	Fetch(ctx context.Context, r cluster.Replica, offset int64, maxBytes int, wait time.Duration) (cluster.Fetched, error)
	VisibleGroups(context.Context) ([]string, error)
	CommitsOfEach(ctx context.Context, groups []string) map[string]cluster.GroupCommits
}

// errTopicGone is returned for a topic that was deleted during the comparison.
var errTopicGone = errors.New("the topic was deleted")

// remote asks a cluster, and waits for leader changes and brokers that restart. It is safe for concurrent use.
type remote struct {
	Cluster
	timeout time.Duration
	meta    atomic.Pointer[cluster.Metadata]
	// silent has the errors of the brokers that haven't answered in time, so that their other partitions don't wait again.
	silent sync.Map

	// mu is held while the metadata is refreshed, and guards refreshed.
	mu        sync.Mutex
	refreshed time.Time
}

// retry calls attempt until it succeeds, fails for good, or the time is up. Waiting for a quota doesn't count.
func (r *remote) retry(ctx context.Context, attempt func(context.Context) error) error {
	ctx, cancel := timelimit.WithTimeout(ctx, r.timeout)
	defer cancel()
	pauses := cluster.Backoff{First: 50 * time.Millisecond, Most: time.Second}
	var cause error
	for {
		err := attempt(ctx)
		if err == nil || ctx.Err() == nil && !cluster.IsTemporary(err) {
			return err
		}
		if cause == nil || ctx.Err() == nil {
			cause = err
		}
		if pauses.Wait(ctx) != nil {
			return fmt.Errorf("gave up after %v: %w", r.timeout, cause)
		}
	}
}

// readMetadata reads the metadata for the first time. It waits for topics that are just being created.
func (r *remote) readMetadata(ctx context.Context) (*cluster.Metadata, error) {
	err := r.retry(ctx, func(ctx context.Context) error {
		meta, err := r.Metadata(ctx)
		if err != nil {
			return err
		}
		r.meta.Store(&meta)
		for _, t := range meta.Topics {
			if t.Err != nil && cluster.IsTemporary(t.Err) {
				return t.Err
			}
		}
		return nil
	})
	if meta := r.meta.Load(); meta != nil {
		return meta, nil // the topics have their own errors
	}
	return nil, err
}

// refresh reads the metadata again, unless another goroutine has just done that.
func (r *remote) refresh(ctx context.Context) {
	const recent = 100 * time.Millisecond
	if !r.mu.TryLock() {
		return
	}
	defer r.mu.Unlock()
	if time.Since(r.refreshed) < recent {
		return
	}
	if meta, err := r.Metadata(ctx); err == nil { // otherwise the request that needs it fails again
		r.meta.Store(&meta)
	}
	r.refreshed = time.Now()
}

// leader returns the leader of a partition whose topic has an ID.
func (r *remote) leader(tp layout.TopicPartition, topicID string) (cluster.Replica, error) {
	meta := r.meta.Load()
	t, ok := meta.Topics[tp.Topic]
	switch {
	case t.Err != nil:
		return cluster.Replica{}, t.Err
	case !ok || t.ID != topicID:
		return cluster.Replica{}, errTopicGone
	case int(tp.Partition) >= len(t.Leaders):
		return cluster.Replica{}, cluster.ErrNoLeader
	}
	leader := t.Leaders[tp.Partition]
	broker, ok := meta.Brokers[leader.ID]
	if !ok {
		return cluster.Replica{}, cluster.ErrNoLeader
	}
	id := cluster.Partition{TopicID: layout.ParseUUID(t.ID), Number: tp.Partition}
	return cluster.Replica{Partition: id, Topic: tp.Topic, Broker: broker, LeaderEpoch: leader.Epoch}, nil
}

// askLeader is like retry, for a request to whichever broker leads a partition.
func (r *remote) askLeader(ctx context.Context, p *pair, ask func(context.Context, cluster.Replica) error) error {
	leader, _ := r.leader(p.TopicPartition, p.topicID) // the attempt returns the error
	if err, ok := r.silent.Load(leader.Broker); ok {
		return err.(error)
	}
	err := r.retry(ctx, func(ctx context.Context) (err error) {
		leader, err = r.leader(p.TopicPartition, p.topicID)
		if err == nil {
			err = ask(ctx, leader)
		}
		if err != nil {
			r.refresh(ctx)
		}
		return err
	})
	if cluster.IsUnanswered(err) || errors.Is(err, cluster.ErrNoLeader) {
		r.silent.Store(leader.Broker, err)
	}
	return err
}

// logStart asks for the log start offset of a partition.
func (r *remote) logStart(ctx context.Context, p *pair) (start int64, _ error) {
	err := r.askLeader(ctx, p, func(ctx context.Context, leader cluster.Replica) (err error) {
		start, err = r.logStartAt(ctx, p, leader)
		return err
	})
	return start, err
}

func (r *remote) logStartAt(ctx context.Context, p *pair, leader cluster.Replica) (int64, error) {
	ends, err := r.Ends(ctx, leader.Broker, []cluster.Replica{leader}, cluster.Earliest)
	return endOf(ends, p, err)
}

// endOf returns the offset of a partition from the results of Cluster.Ends.
func endOf(ends map[layout.TopicPartition]cluster.End, p *pair, err error) (int64, error) {
	end, ok := ends[p.TopicPartition]
	if !ok {
		return 0, cmp.Or(err, cluster.ErrNoLeader)
	}
	return end.Offset, end.Err
}
