package verdict

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
)

// Cluster has the methods of cluster.Client that a comparison needs.
type Cluster interface {
	ID() string
	Metadata(context.Context) (cluster.Metadata, error)
	FindTopics(context.Context, cluster.Broker, []string) (map[string]cluster.Topic, error)
	TopicConfigs(ctx context.Context, names []string, found func(string, cluster.TopicConfig)) error
	ReadSettings(ctx context.Context, s *cluster.Settings, failed map[string]error)
	Ends(ctx context.Context, b cluster.Broker, replicas []cluster.Replica, at int64) (map[naming.TopicPartition]cluster.End, error)
	LogEnds(ctx context.Context, b cluster.Broker, epochs map[naming.TopicPartition]int32) map[naming.TopicPartition]cluster.LogEnd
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
	leaders *cluster.Leaders
	// silent has the errors of the brokers that haven't answered in time, so that their other partitions don't wait again.
	silent sync.Map
}

func newRemote(c Cluster, timeout time.Duration) *remote {
	return &remote{Cluster: c, timeout: timeout, leaders: cluster.NewLeaders(c.Metadata)}
}

// retry calls attempt until it succeeds, fails for good, or the time is up. Waiting for a quota doesn't count.
func (r *remote) retry(ctx context.Context, attempt func(context.Context) error) error {
	ctx, cancel := timelimit.WithTimeout(ctx, r.timeout)
	defer cancel()
	pauses := cluster.Backoff{First: 50 * time.Millisecond, Most: time.Second}
	gaveUp, err := pauses.Retry(ctx, func() error { return attempt(ctx) })
	if gaveUp {
		return fmt.Errorf("gave up after %v: %w", r.timeout, err)
	}
	return err
}

// withMetadata is like retry, and passes each attempt the metadata.
func (r *remote) withMetadata(ctx context.Context, attempt func(context.Context, *cluster.Metadata) error) error {
	return r.retry(ctx, func(ctx context.Context) error {
		return r.leaders.TryAlongside(ctx, func(v *cluster.View) error { return attempt(ctx, &v.Metadata) })
	})
}

// readMetadata reads the metadata for the first time. It waits for topics that are just being created.
func (r *remote) readMetadata(ctx context.Context) (*cluster.Metadata, error) {
	err := r.withMetadata(ctx, func(_ context.Context, meta *cluster.Metadata) error {
		for _, t := range meta.Topics {
			if t.Err != nil && cluster.IsTemporary(t.Err) {
				return t.Err
			}
		}
		return nil
	})
	if v := r.leaders.Known(); v != nil {
		return &v.Metadata, nil // the topics have their own errors
	}
	return nil, err
}

// leader returns the leader of the partition, if the cluster still has its topic.
func (p *pair) leader(meta *cluster.Metadata) (cluster.Replica, error) {
	if t, ok := meta.Topics[p.Topic]; !ok || t.Err == nil && t.ID != p.topicID {
		return cluster.Replica{}, errTopicGone
	}
	return meta.Leader(p.TopicPartition)
}

// askLeader is like retry, for a request to whichever broker leads a partition.
func (r *remote) askLeader(ctx context.Context, p *pair, ask func(context.Context, cluster.Replica) error) error {
	leader, _ := p.leader(&r.leaders.Known().Metadata) // the attempt returns the error
	if err, ok := r.silent.Load(leader.Broker); ok {
		return err.(error)
	}
	err := r.withMetadata(ctx, func(ctx context.Context, meta *cluster.Metadata) (err error) {
		if leader, err = p.leader(meta); err != nil {
			return err
		}
		return ask(ctx, leader)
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
	return cluster.EndOf(p.TopicPartition, ends, err)
}
