//nolint:revive // package source documents these methods
package selected

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/activity"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
)

// ErrNotSelected is returned for a new topic that wouldn't be shown. It doesn't tell whether the topic exists.
var ErrNotSelected = errors.New("the mount's --topic and --exclude don't select this name")

// Store is a source.Store with some topics of another one.
type Store struct {
	all     source.Store
	has     func(topic string) bool
	can     source.Abilities
	monitor *activity.Monitor
	// looked has the offset up to which LookUpSchemas has read each partition, by its ID.
	looked sync.Map
}

// New returns the selected topics of a store. Afterwards, the store's own status and metrics count only these.
func New(all source.Store, selection Selection) *Store {
	s := &Store{all: all, has: selection.Has}
	s.can = s.abilities()
	s.monitor = &activity.Monitor{Started: time.Now(), Logs: s.sampleLogs, Commits: s.commits}
	return s
}

// check returns the error for a topic that doesn't exist, unless the topic is shown.
func (s *Store) check(topic string) error {
	if s.has(topic) {
		return nil
	}
	return fmt.Errorf("%s: %w", topic, logstore.ErrUnknownTopic)
}

// checkNew is like check, for a topic that is about to be created.
func (s *Store) checkNew(topic string) error {
	if s.has(topic) {
		return nil
	}
	return fmt.Errorf("%s: %w", topic, ErrNotSelected)
}

// withoutRival replaces the error for a name that is too like another one, which may be hidden.
func withoutRival(name string, err error) error {
	if errors.Is(err, layout.ErrInvalidTopic) && layout.ValidateNewTopic(name) == nil {
		return fmt.Errorf("%s: %w: choose a name that differs from all others in more than '.', '_' and case", name, layout.ErrInvalidTopic)
	}
	return err
}

func (s *Store) shownOf(topics []string) []string {
	return slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return !s.has(topic) })
}

func (s *Store) Abilities() *source.Abilities { return &s.can }
func (s *Store) Name() string                 { return s.all.Name() }
func (s *Store) LogDirs() []string            { return s.all.LogDirs() }
func (s *Store) Writable() bool               { return s.all.Writable() }
func (s *Store) ReadsCommitted() bool         { return s.all.ReadsCommitted() }
func (s *Store) SkipsCorrupt() bool           { return s.all.SkipsCorrupt() }
func (s *Store) Close() error                 { return s.all.Close() }

func (s *Store) Info() source.Info {
	info := s.all.Info()
	info.IsSelection = true
	return info
}

func (s *Store) TopicNames(ctx context.Context) ([]string, error) {
	names, err := s.all.TopicNames(ctx)
	return s.shownOf(names), err
}

func (s *Store) Partitions(ctx context.Context) []source.Partition {
	return slices.DeleteFunc(s.all.Partitions(ctx), func(p source.Partition) bool { return !s.has(p.TopicPartition().Topic) })
}

func (s *Store) Sample(ctx context.Context) (*activity.Sample, error) { return s.monitor.Sample(ctx) }

func (s *Store) sampleLogs(ctx context.Context, sample *activity.Sample) time.Time {
	read := s.all.Abilities().Monitor.Logs(ctx, sample)
	sample.Partitions = slices.DeleteFunc(sample.Partitions, func(p activity.Partition) bool { return !s.has(p.Topic) })
	if sample.Endpoint != nil { // the cluster is klogfs serve, which lists all its groups
		sample.Endpoint.Groups = []activity.Group{}
	}
	return read
}

func (s *Store) Watch(topics source.Topics) source.Watcher { return watcher{s, s.all.Watch(topics)} }

type watcher struct {
	s   *Store
	all source.Watcher
}

func (w watcher) Logs(ctx context.Context) ([]source.State, error) {
	logs, err := w.all.Logs(ctx)
	return slices.DeleteFunc(logs, func(log source.State) bool { return !w.s.has(log.Topic) }), err
}

func (s *Store) Topic(ctx context.Context, name string) (logstore.Topic, error) {
	if err := s.check(name); err != nil {
		return logstore.Topic{}, err
	}
	return s.all.Topic(ctx, name)
}

func (s *Store) TopicLog(ctx context.Context, name string) (source.TopicLog, error) {
	if err := s.check(name); err != nil {
		return nil, err
	}
	return s.all.TopicLog(ctx, name)
}

func (s *Store) OpenDestination(ctx context.Context, topic string) (source.Destination, error) {
	return s.TopicLog(ctx, topic)
}

func (s *Store) Partition(ctx context.Context, tp naming.TopicPartition) (source.Partition, error) {
	if err := s.check(tp.Topic); err != nil {
		return nil, err
	}
	return s.all.Partition(ctx, tp)
}

func (s *Store) Log(ctx context.Context, tp naming.TopicPartition) (source.Log, error) {
	if err := s.check(tp.Topic); err != nil {
		return nil, err
	}
	return s.all.Log(ctx, tp)
}

func (s *Store) Newest(ctx context.Context, tp naming.TopicPartition) ([]activity.Record, error) {
	if err := s.check(tp.Topic); err != nil {
		return nil, err
	}
	return s.all.Newest(ctx, tp)
}

func (s *Store) CreateTopic(ctx context.Context, name string, partitions int32, settings map[string]string) error {
	if err := s.checkNew(name); err != nil {
		return err
	}
	return withoutRival(name, s.all.CreateTopic(ctx, name, partitions, settings))
}

func (s *Store) AddPartition(ctx context.Context, tp naming.TopicPartition) error {
	if err := s.checkNew(tp.Topic); err != nil {
		return err
	}
	return withoutRival(tp.Topic, s.all.AddPartition(ctx, tp))
}

func (s *Store) GrowTopic(ctx context.Context, name string, partitions int32) error {
	if err := s.check(name); err != nil {
		return err
	}
	return s.all.GrowTopic(ctx, name, partitions)
}

func (s *Store) DeleteTopic(ctx context.Context, name string) error {
	if err := s.check(name); err != nil {
		return err
	}
	return s.all.DeleteTopic(ctx, name)
}

func (s *Store) DeletePartition(ctx context.Context, tp naming.TopicPartition) error {
	if err := s.check(tp.Topic); err != nil {
		return err
	}
	return s.all.DeletePartition(ctx, tp)
}

func (s *Store) TopicConfig(ctx context.Context, topic string) (map[string]string, error) {
	if err := s.check(topic); err != nil {
		return nil, err
	}
	return s.all.TopicConfig(ctx, topic)
}

func (s *Store) EffectiveConfig(ctx context.Context, topic string) (map[string]config.Value, error) {
	if err := s.check(topic); err != nil {
		return nil, err
	}
	return s.all.EffectiveConfig(ctx, topic)
}

func (s *Store) Configure(ctx context.Context, topic string, changes map[string]string) error {
	if err := s.check(topic); err != nil {
		return err
	}
	return s.all.Configure(ctx, topic, changes)
}

func (s *Store) CheckConfig(ctx context.Context, topic string, changes map[string]string) error {
	if err := s.check(topic); err != nil {
		return err
	}
	return s.all.CheckConfig(ctx, topic, changes)
}

func (s *Store) PreviewConfig(ctx context.Context, topic string, changes map[string]string) (config.Preview, error) {
	if err := s.check(topic); err != nil {
		return config.Preview{}, err
	}
	return s.all.PreviewConfig(ctx, topic, changes)
}
