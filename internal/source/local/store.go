// Package local is the source for log directories: an own store, a broker's disk or a mirror. Package logstore tells
// them apart, and has most of the methods. The types here convert what the others return.
//
//nolint:revive // package source documents these methods
package local

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"klogfs/internal/base/location"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/activity"
	"klogfs/internal/source/grouplog"
	"klogfs/logstore"
	"klogfs/logstore/clean"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
)

// Store is a source.Source and a source.Store.
type Store struct {
	*logstore.Store
	*activity.Monitor
	// Can is the result of Abilities.
	Can source.Abilities
	// Disk has the log directories.
	Disk disk.FS
	// Endpoint is set before the store is mounted, if Kafka's clients use it too.
	Endpoint source.Endpoint
	// saved dismisses saved members if there is no Endpoint.
	saved grouplog.Dismisser
	// justOpened is set until a watcher has looked at logs that Open has just read.
	justOpened atomic.Bool
	// seen has the topics that Options.Topics was asked about. Listing them needs none of their logs.
	seen *sync.Map
	// origin returns the ID of the cluster whose records these are, or "".
	origin func() string
	// only is nil unless the store is narrowed.
	only func(topic string) bool
	// These are the results of RunPass.
	askedRetention  atomic.Pointer[logstore.RetentionPass]
	askedCompaction atomic.Pointer[clean.Summary]
}

// Open opens log directories.
func Open(dirs []string, opts logstore.Options) (*Store, error) {
	seen := new(sync.Map)
	if has := opts.Topics; has != nil {
		opts.Topics = func(topic string) bool {
			seen.Store(topic, nil)
			return has(topic)
		}
	}
	store, err := logstore.Open(dirs, opts)
	if err != nil {
		return nil, err
	}
	s := NewOn(opts.Disk, store)
	s.seen = seen
	s.justOpened.Store(!opts.Background)
	return s, nil
}

// New returns the source for a store that is open, and on the machine's file system.
func New(store *logstore.Store) *Store { return NewOn(nil, store) }

// NewOn returns the source for a store that is open on a disk. Nil means the machine's file system.
func NewOn(d disk.FS, store *logstore.Store) *Store {
	if d == nil {
		d = disk.OS{} //nolint:forbidigo // the default
	}
	s := &Store{Store: store, Disk: d, seen: new(sync.Map)}
	s.origin = sync.OnceValue(s.readOrigin)
	s.Monitor = &activity.Monitor{Started: time.Now(), Logs: s.sampleLogs, Commits: s.allCommits}
	s.Can = source.Abilities{
		Describe: s.describe, Metrics: s.collect,
		RoomForConfig: store.RoomForConfig, Raw: store, AfterTopicChange: store.AfterTopicChange,
		RunPass: s.RunPass, MeasureSizes: s.MeasureSizes,
		Monitor: s.Monitor, Narrow: s.narrow, Gaps: s.gaps,
		KnownEnd: knownEnd, PollEnds: s.pollEnds,
		WholeTopics: &source.WholeTopics{
			Bounds: s.topicBounds, NewReader: newReader, Offsets: offsetsOf, Unmeasured: unmeasured, Size: textSize, TextPerByte: textPerByte,
		},
	}
	if store.IsMirror() {
		s.Can.Mirror = mirrorStatus(store, d)
		s.Can.Incomplete = refusedTopics(store, d)
	}
	return s
}

func (s *Store) Abilities() *source.Abilities { return &s.Can }

func (s *Store) Info() source.Info {
	return source.Info{
		Name: s.Name(), What: "a Kafka log directory", LogDirs: s.LogDirs(), SkipCorrupt: s.SkipsCorrupt(), Readers: s.readers(),
		Partitioner: s.Partitioner(), ClusterID: s.origin(),
	}
}

func (s *Store) Log(_ context.Context, tp naming.TopicPartition) (source.Log, error) {
	p, err := s.Store.Partition(tp)
	if err != nil {
		return nil, err
	}
	return localPartition{p}, p.Offline()
}

func (s *Store) TopicNames(context.Context) ([]string, error) {
	names := s.KnownTopics()
	for name := range s.seen.Range {
		names = append(names, name.(string))
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

func (s *Store) Name() string { return location.Join(s.LogDirs()) }

func (s *Store) Partition(_ context.Context, tp naming.TopicPartition) (source.Partition, error) {
	p, err := s.FindPartition(tp)
	return localPartition{p}, err
}

func (s *Store) Partitions(context.Context) []source.Partition {
	return localPartitions(s.Store.Partitions())
}

func (s *Store) TopicLog(_ context.Context, name string) (source.TopicLog, error) {
	t, err := s.Store.TopicLog(name)
	return localTopic{t, s}, err
}

func (s *Store) OpenDestination(ctx context.Context, topic string) (source.Destination, error) {
	return s.TopicLog(ctx, topic)
}

func (s *Store) Topic(ctx context.Context, name string) (logstore.Topic, error) {
	if s.Writable() {
		return s.Store.Topic(name)
	}
	h, err := s.holding(ctx, name)
	if err != nil {
		return logstore.Topic{}, err
	}
	t, err := s.Store.Topic(name)
	if err != nil && len(h.Missing) == 0 {
		return t, err
	}
	if err != nil { // all its partitions are on other disks
		t = logstore.Topic{Name: name, ID: h.ID}
	}
	t.Missing = slices.DeleteFunc(h.Missing, func(number int32) bool { return slices.Contains(t.Partitions, number) })
	return t, nil
}

func (s *Store) CreateTopic(_ context.Context, name string, partitions int32, config map[string]string) error {
	return s.Store.CreateTopic(name, partitions, config)
}

func (s *Store) DeleteTopic(_ context.Context, name string) error {
	if s.Writable() && s.Endpoint != nil && coordinator.IsStateTopic(name) { // its coordinator would write only changes to a new one
		return fmt.Errorf("%w: Kafka's clients may be using %s: to delete it, mount the store without --listen", syscall.EBUSY, name)
	}
	return s.Store.DeleteTopic(name)
}

func (s *Store) AddPartition(_ context.Context, tp naming.TopicPartition) error {
	return s.Store.AddPartition(tp)
}

func (s *Store) GrowTopic(_ context.Context, name string, partitions int32) error {
	return s.Store.GrowTopic(name, partitions)
}

func (s *Store) DeletePartition(_ context.Context, tp naming.TopicPartition) error {
	return s.Store.DeletePartition(tp)
}

func (s *Store) TopicConfig(_ context.Context, topic string) (map[string]string, error) {
	return s.Store.TopicConfig(topic)
}

func (s *Store) EffectiveConfig(_ context.Context, topic string) (map[string]config.Value, error) {
	return s.Store.EffectiveConfig(topic)
}

func (s *Store) Configure(_ context.Context, topic string, changes map[string]string) error {
	return s.AlterTopicConfig(topic, changes)
}

func (s *Store) CheckConfig(_ context.Context, _ string, changes map[string]string) error {
	return config.ValidateTopicChanges(changes)
}

func (s *Store) PreviewConfig(_ context.Context, topic string, changes map[string]string) (config.Preview, error) {
	return s.PreviewTopicConfig(topic, changes)
}
