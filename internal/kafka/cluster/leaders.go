package cluster

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"klogfs/internal/kafka/naming"
)

// Leader returns the leader of a partition. The caller should compare the topic's ID with the one that it expects.
func (m *Metadata) Leader(tp naming.TopicPartition) (Replica, error) {
	t := m.Topics[tp.Topic]
	if t.Err != nil {
		return Replica{}, t.Err
	}
	if int(tp.Partition) >= len(t.Leaders) {
		return Replica{}, ErrUnknownTopic
	}
	leader := t.Leaders[tp.Partition]
	broker, ok := m.Brokers[leader.ID]
	if !ok {
		return Replica{}, ErrNoLeader
	}
	id := Partition{TopicID: naming.ParseUUID(t.ID), Number: tp.Partition}
	return Replica{Partition: id, Topic: tp.Topic, Broker: broker, LeaderEpoch: leader.Epoch}, nil
}

// EndOf returns the offset of a partition from the results of Client.Ends.
func EndOf(tp naming.TopicPartition, ends map[naming.TopicPartition]End, err error) (int64, error) {
	end, ok := ends[tp]
	if !ok {
		return 0, cmp.Or(err, ErrNoLeader)
	}
	return end.Offset, end.Err
}

// Leaders keeps the metadata of a cluster until a request fails that has relied on it. It is safe for concurrent use.
type Leaders struct {
	read    func(context.Context) (Metadata, error)
	keepFor time.Duration

	// mu is held while the metadata is read, so that callers share one request.
	mu   sync.Mutex
	last atomic.Pointer[View]
}

// View is one answer of the cluster.
type View struct {
	Metadata
	// Any is the broker to ask if any will do. It is a random one, in case one is down.
	Any Broker

	at       time.Time
	outdated atomic.Bool
}

// NewLeaders returns Leaders that get the metadata from a function, such as Client.Metadata. Even after a failure, they use
// an answer for the time keepFor, so that many failing requests don't flood the cluster.
func NewLeaders(read func(context.Context) (Metadata, error), keepFor time.Duration) *Leaders {
	return &Leaders{read: read, keepFor: keepFor}
}

// Try calls attempt with the metadata, which it must not change. If attempt fails, the next one gets new metadata.
func (l *Leaders) Try(ctx context.Context, attempt func(*View) error) error {
	v, err := l.current(ctx)
	if err != nil {
		return err
	}
	err = attempt(v)
	if err != nil {
		v.outdated.Store(true)
	}
	return err
}

// Last returns the newest metadata, even if it is outdated, or nil if there is none.
func (l *Leaders) Last() *Metadata {
	if v := l.last.Load(); v != nil {
		return &v.Metadata
	}
	return nil
}

// Forget makes the next attempt get new metadata.
func (l *Leaders) Forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last.Store(nil)
}

func (l *Leaders) current(ctx context.Context) (*View, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if v := l.last.Load(); v != nil && (!v.outdated.Load() || time.Since(v.at) < l.keepFor) {
		return v, nil
	}
	m, err := l.read(ctx)
	if err != nil {
		return nil, err
	}
	for _, b := range m.Brokers {
		v := &View{Metadata: m, Any: b, at: time.Now()}
		l.last.Store(v)
		return v, nil
	}
	return nil, Again(errors.New("the cluster has no brokers"))
}
