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

// View is one answer of the cluster. Nobody may change it.
type View struct {
	Metadata
	// Any is the broker to ask if any will do. It is a random one, in case one is down.
	Any Broker
}

// Leaders keeps the metadata of a cluster until a request fails that has relied on it. It is safe for concurrent use.
type Leaders struct {
	read func(context.Context) (Metadata, error)
	view atomic.Pointer[View]

	// mu is held while the metadata is read, so that callers share one request. It guards readAt, the end of the last one.
	mu     sync.Mutex
	readAt time.Time
}

// NewLeaders returns Leaders that get the metadata from a function, such as Client.Metadata.
func NewLeaders(read func(context.Context) (Metadata, error)) *Leaders { return &Leaders{read: read} }

// Try calls attempt with the metadata. If attempt fails, the next one waits for new metadata.
func (l *Leaders) Try(ctx context.Context, attempt func(*View) error) error {
	v, err := l.current(ctx)
	if err != nil {
		return err
	}
	err = attempt(v)
	if err != nil {
		l.view.CompareAndSwap(v, nil)
	}
	return err
}

// TryAlongside is like Try, for many attempts at once. After one has failed, the others go on with the old metadata until there
// is new one.
func (l *Leaders) TryAlongside(ctx context.Context, attempt func(*View) error) error {
	v, err := l.current(ctx)
	if err != nil {
		return err
	}
	err = attempt(v)
	if err != nil {
		l.refresh(ctx)
	}
	return err
}

// Known returns the metadata that the next attempt would get without a request, or nil.
func (l *Leaders) Known() *View { return l.view.Load() }

// Forget makes the next attempt wait for new metadata.
func (l *Leaders) Forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.view.Store(nil)
}

func (l *Leaders) current(ctx context.Context) (*View, error) {
	if v := l.view.Load(); v != nil {
		return v, nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if v := l.view.Load(); v != nil {
		return v, nil
	}
	return l.load(ctx)
}

// refresh reads the metadata again, unless another goroutine does that, or has just done it.
func (l *Leaders) refresh(ctx context.Context) {
	const recent = 100 * time.Millisecond
	if !l.mu.TryLock() {
		return
	}
	defer l.mu.Unlock()
	if time.Since(l.readAt) >= recent {
		_, _ = l.load(ctx) // the request that needs the metadata fails again
	}
}

// load reads the metadata. The caller must hold mu.
func (l *Leaders) load(ctx context.Context) (*View, error) {
	m, err := l.read(ctx)
	l.readAt = time.Now()
	if err != nil {
		return nil, err
	}
	for _, b := range m.Brokers {
		v := &View{Metadata: m, Any: b}
		l.view.Store(v)
		return v, nil
	}
	return nil, Again(errors.New("the cluster has no brokers"))
}
