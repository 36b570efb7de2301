package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"klogfs/internal/base/callback"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
)

const (
	// metadataAge is how long the metadata of a topic is used without asking again.
	metadataAge = time.Second
	// If the cluster takes longer to describe one topic, or all, what it said before is used.
	topicPatience, listPatience = 500 * time.Millisecond, 3 * time.Second
	// deletedAge is how long a broker that lags may still describe a deleted topic.
	deletedAge = time.Minute
)

// catalog is what is known about the cluster.
type catalog struct {
	peers  *cluster.Peers
	listed timelimit.Task
	// afterDeletion is called when a topic is known to be deleted.
	afterDeletion callback.List

	// mu also guards the partitions of the topics, and their leaders. Maps of brokers and slices are never changed,
	// only replaced.
	mu          sync.Mutex
	brokers     map[int32]cluster.Broker
	unreachable error
	topics      map[string]*Topic
	deleted     map[string]time.Time // by topic ID
	lastID      uint32               // of a partition
}

// Topic is a topic of the cluster. One that is created again under its name is another Topic.
type Topic struct {
	nothingPending

	s *Store
	// id is empty if the cluster has no topic IDs. incarnation is then random, and otherwise the same.
	name, id, incarnation string
	deleted               atomic.Bool
	checked               timelimit.Task
	parts                 []*Partition

	configured timelimit.Task
	config     atomic.Pointer[topicConfig]
	// hasAskedConfig is set when the first request for the configuration has ended, with any result.
	hasAskedConfig atomic.Bool
	// batchBytes is the size of new batches. It shrinks if the cluster refuses one.
	batchBytes atomic.Int64
	refused    partition.LastRefused

	firstProducer firstProducer
	// fetchedBatchBytes is the average size of the batches in the last fetch of any partition.
	fetchedBatchBytes atomic.Int64
	// seen has the batches of any partition that were sampled or read, in each format.
	seen [format.Count]struct{ bytes, text atomic.Int64 }
	// These are the partitions of the last fetch and of the last survey.
	fetchedLast, surveyed atomic.Pointer[Partition]
	readThrough           atomic.Pointer[readThrough]
	// timing is held while largest timestamps are surveyed. It guards timed, the last partition that has needed one.
	timing *semaphore.Weighted
	timed  *Partition

	keys topicKeys

	choosing sync.Mutex
	keyless  produce.Sticky
}

// refresh asks for the metadata of some topics, or of all that a listing has if names is nil. If it is given a single topic, and
// doesn't find it, it returns the reason.
func (s *Store) refresh(ctx context.Context, names []string) error {
	isSingle := len(names) == 1
	if names == nil {
		names = s.opts.OnlyTopics
	}
	var m cluster.Metadata
	asked := time.Now()
	err := s.askAny(ctx, func(ctx context.Context, b cluster.Broker) (err error) {
		if m, err = s.client.MetadataOf(ctx, b, names); err == nil {
			s.setBrokers(m.Brokers)
		}
		return err
	})
	if !errors.Is(ctx.Err(), context.Canceled) {
		s.reportUnreachable(err)
	}
	if err != nil {
		return err
	}
	s.confirmDeleted(ctx, s.catalog.missing(names, m))
	s.updateAll(m, asked)
	if !isSingle {
		return nil
	}
	if err = m.Topics[names[0]].Err; errors.Is(err, cluster.ErrUnknownTopic) {
		return fmt.Errorf("%s: %w", names[0], logstore.ErrUnknownTopic)
	}
	return err
}

// readFirstTopics is like refresh for all topics, for a store that knows none yet. It waits for the cluster.
func (s *Store) readFirstTopics(ctx context.Context) error {
	m := s.client.TakeListing()
	if m == nil {
		return s.retry(ctx, func(ctx context.Context) error { return s.refresh(ctx, nil) })
	}
	s.setBrokers(m.Brokers)
	s.updateAll(m.Metadata, m.Asked)
	return nil
}

func (s *Store) updateAll(m cluster.Metadata, asked time.Time) {
	for name, found := range m.Topics {
		if found.Err == nil {
			s.update(name, found, asked)
		}
	}
}

// missing returns the known topics that an answer should have, but doesn't.
func (c *catalog) missing(names []string, m cluster.Metadata) map[string]*Topic {
	c.mu.Lock()
	defer c.mu.Unlock()
	if names == nil {
		names = slices.Collect(maps.Keys(c.topics))
	}
	missing := map[string]*Topic{}
	for _, name := range names {
		if t := c.topics[name]; t != nil && !t.is(m.Topics[name], len(t.parts)) {
			missing[name] = t
		}
	}
	return missing
}

// confirmDeleted deletes those of some topics that no broker has. A single broker may just not know a new topic yet.
func (s *Store) confirmDeleted(ctx context.Context, missing map[string]*Topic) {
	if len(missing) == 0 {
		return
	}
	names, answered := slices.Collect(maps.Keys(missing)), false
	var mu sync.Mutex
	s.askAll(ctx, func(ctx context.Context, b cluster.Broker) {
		m, err := s.client.MetadataOf(ctx, b, names)
		mu.Lock()
		defer mu.Unlock()
		answered = answered || err == nil
		for name, found := range m.Topics {
			if t := missing[name]; t != nil && (t.is(found, len(t.partitions())) || found.Err != nil && !errors.Is(found.Err, cluster.ErrUnknownTopic)) {
				delete(missing, name)
			}
		}
	})
	if answered && ctx.Err() == nil {
		for _, t := range missing {
			s.forget(t)
		}
	}
}

// forget notes that a topic was deleted.
func (s *Store) forget(t *Topic) {
	c := &s.catalog
	c.mu.Lock()
	maps.DeleteFunc(c.deleted, func(_ string, at time.Time) bool { return time.Since(at) > deletedAge })
	if t.id != "" {
		c.deleted[t.id] = time.Now()
	}
	if c.topics[t.name] == t {
		delete(c.topics, t.name)
	}
	c.mu.Unlock()
	t.deleted.Store(true)
	for _, p := range t.partitions() {
		s.cache.drop(&p.cached)
	}
	c.afterDeletion.Call()
}

// update adds a topic, or updates its partitions. It ignores what is older than that which is known.
func (s *Store) update(name string, found cluster.Topic, asked time.Time) {
	c := &s.catalog
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.topics[name]
	if _, deleted := c.deleted[found.ID]; deleted || t != nil && t.id != found.ID || len(found.Leaders) == 0 {
		return
	}
	if t == nil {
		t = &Topic{s: s, name: name, id: found.ID, incarnation: cmp.Or(found.ID, layout.NewUUID()), timing: semaphore.NewWeighted(1)}
		t.batchBytes.Store(mostBatchBytes)
		t.keys.turn = semaphore.NewWeighted(1)
		c.topics[name] = t
	}
	t.checked.Touch(asked)
	for i, leader := range found.Leaders {
		if i == len(t.parts) {
			c.lastID++
			t.parts = append(t.parts, newPartition(t, int32(i), c.lastID))
		}
		if p := t.parts[i]; leader.Epoch >= p.leader.Epoch {
			p.leader, p.replicas = leader, logstore.Replicas{Leader: leader.ID, All: found.Replicas[i], InSync: found.InSync[i]}
		}
	}
}

func (c *catalog) topic(name string) *Topic {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.topics[name]
}

// check finds out whether the topic has changed or was deleted, unless that was done within maxAge. If the cluster
// doesn't answer, it doesn't wait: reading and writing do.
func (t *Topic) check(ctx context.Context, maxAge time.Duration) {
	t.s.keepFresh(ctx, &t.checked, maxAge, topicPatience, func(ctx context.Context) {
		ctx, cancel := timelimit.WithTimeout(ctx, timelimit.Of(firstPatience))
		defer cancel()
		_ = t.s.refresh(ctx, []string{t.name}) // the catalog has the result
	})
}

// verify is like check, but waits for the cluster. It returns ErrDeleted if the topic no longer exists. Requests that
// name the topic need that, because there may be a new one with its name.
func (t *Topic) verify(ctx context.Context) error {
	err := t.s.retry(ctx, func(ctx context.Context) error { return t.s.refresh(ctx, []string{t.name}) })
	switch {
	case t.Deleted():
		return fmt.Errorf("%s: %w", t.name, layout.ErrDeleted)
	case errors.Is(err, logstore.ErrUnknownTopic): // other brokers have it
		return nil
	}
	return err
}

// topic returns a topic by name, or ErrUnknownTopic.
func (s *Store) topic(ctx context.Context, name string) (*Topic, error) { return s.find(ctx, name, 0) }

// partition returns a partition, or ErrUnknownTopic.
func (s *Store) partition(ctx context.Context, tp naming.TopicPartition) (*Partition, error) {
	t, err := s.find(ctx, tp.Topic, tp.Partition)
	if err != nil {
		return nil, err
	}
	return t.partitions()[tp.Partition], nil
}

// find returns a topic that has a partition. It asks the cluster before it returns ErrUnknownTopic.
func (s *Store) find(ctx context.Context, name string, number int32) (*Topic, error) {
	unknown := fmt.Errorf("%s: %w", name, logstore.ErrUnknownTopic)
	if layout.ValidateTopic(name) != nil || number < 0 {
		return nil, unknown
	}
	if t := s.catalog.topic(name); t != nil && int(number) < len(t.partitions()) {
		if t.check(ctx, metadataAge); !t.Deleted() {
			return t, nil
		}
	}
	if err := s.retry(ctx, func(ctx context.Context) error { return s.refresh(ctx, []string{name}) }); err != nil {
		return nil, err
	}
	if t := s.catalog.topic(name); t != nil && int(number) < len(t.partitions()) {
		return t, nil
	}
	return nil, unknown
}

// topics returns all topics, sorted by name. While the cluster doesn't answer, these are the ones it had before.
func (s *Store) topics(ctx context.Context) []*Topic {
	s.keepFresh(ctx, &s.catalog.listed, 0, listPatience, func(ctx context.Context) {
		_ = s.refresh(ctx, nil) // the status and the log have the error
	})
	s.catalog.mu.Lock()
	defer s.catalog.mu.Unlock()
	return slices.SortedFunc(maps.Values(s.catalog.topics), func(a, b *Topic) int { return strings.Compare(a.name, b.name) })
}

// Name returns the topic's name.
func (t *Topic) Name() string { return t.name }

// Deleted reports whether the topic is known to be deleted.
func (t *Topic) Deleted() bool { return t.deleted.Load() }

func (t *Topic) partitions() []*Partition {
	t.s.catalog.mu.Lock()
	defer t.s.catalog.mu.Unlock()
	return t.parts
}

// TopicNames implements source.Source.
func (s *Store) TopicNames(ctx context.Context) (names []string, _ error) {
	for _, t := range s.topics(ctx) {
		names = append(names, t.name)
	}
	return names, nil
}

// Topic describes a topic, without its configuration.
func (s *Store) Topic(ctx context.Context, name string) (logstore.Topic, error) {
	t, err := s.topic(ctx, name)
	if err != nil {
		return logstore.Topic{}, err
	}
	s.catalog.mu.Lock()
	defer s.catalog.mu.Unlock()
	described := logstore.Topic{Name: t.name, ID: t.id}
	for _, p := range t.parts {
		described.Partitions, described.Replicas = append(described.Partitions, p.tp.Partition), append(described.Replicas, p.replicas)
	}
	return described, nil
}

// TopicLog implements source.Store.
func (s *Store) TopicLog(ctx context.Context, name string) (source.TopicLog, error) {
	return s.topic(ctx, name)
}

// OpenDestination implements source.Source.
func (s *Store) OpenDestination(ctx context.Context, topic string) (source.Destination, error) {
	return s.TopicLog(ctx, topic)
}

// Log implements source.Source.
func (s *Store) Log(ctx context.Context, tp naming.TopicPartition) (source.Log, error) {
	return s.partition(ctx, tp)
}

// Partition implements source.Store.
func (s *Store) Partition(ctx context.Context, tp naming.TopicPartition) (source.Partition, error) {
	return s.partition(ctx, tp)
}

// Partitions implements source.Store.
func (s *Store) Partitions(ctx context.Context) (all []source.Partition) {
	for _, t := range s.topics(ctx) {
		all = append(all, t.Partitions()...)
	}
	return all
}

// Partitions returns the topic's partitions in order.
func (t *Topic) Partitions() (all []source.Partition) {
	for _, p := range t.partitions() {
		all = append(all, p)
	}
	return all
}
