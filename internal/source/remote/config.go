package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"strings"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
)

const (
	// configAge is how long reads and writes use a topic's configuration without asking again.
	configAge = 5 * time.Second
	// If the cluster takes longer to describe it, they go on with what they know.
	configPatience = time.Second
	// mostRecordBytes is the size of the largest record that is sent if the topic's limit is unknown. A broker closes
	// the connection if a request is over 100 MiB.
	mostRecordBytes = 64 << 20
)

// topicConfig is a topic's configuration, as far as it is known.
type topicConfig struct {
	config.Topic
	known bool
	// isTiered is set if old segments may be only in tiered storage.
	isTiered bool
}

// settings returns the configuration that was read last. If it is unknown, it allows nearly everything, and the cluster
// decides. Many users may write to a topic, but not describe it.
func (t *Topic) settings() *topicConfig {
	if c := t.config.Load(); c != nil {
		return c
	}
	c := t.unknownSettings()
	c.AwaitsRetention = true
	c.RetentionMs = time.Hour.Milliseconds()
	t.config.CompareAndSwap(nil, c)
	return t.config.Load()
}

func (t *Topic) unknownSettings() *topicConfig {
	c := &topicConfig{Topic: config.NewTopic(nil, nil, t.s.opts.Compression)}
	c.MaxMessageBytes = mostRecordBytes
	c.TimestampAfterMaxMs = math.MaxInt64
	c.RetentionMs = -1
	c.Partitioner = t.s.opts.Partitioner
	return c
}

// freshSettings is like settings, but reads the configuration again if it is old.
func (t *Topic) freshSettings(ctx context.Context) *topicConfig {
	t.refreshSettings(ctx, configPatience)
	return t.settings()
}

// prepareSettings is like freshSettings, for a writer. That awaits the first answer, because no cluster refuses a record that its
// retention will delete at once.
func (t *Topic) prepareSettings(ctx context.Context) {
	if t.hasAskedConfig.Load() {
		t.refreshSettings(ctx, configPatience)
	} else {
		t.refreshSettings(ctx, 0)
	}
}

// refreshSettings waits up to a time for a new configuration, or for 0 until the request has ended.
func (t *Topic) refreshSettings(ctx context.Context, patience time.Duration) {
	t.s.keepFresh(ctx, &t.configured, configAge, patience, func(ctx context.Context) {
		_, _ = t.readConfig(ctx) // settings works without
	})
}

// readConfig asks the cluster for the configuration.
func (t *Topic) readConfig(ctx context.Context) (c cluster.TopicConfig, err error) {
	asked := time.Now()
	defer t.hasAskedConfig.Store(true)
	err = t.ask(ctx, func(ctx context.Context, b cluster.Broker) (err error) {
		c, err = t.s.client.TopicConfig(ctx, b, t.name)
		return err
	})
	if err != nil {
		isRefused := ctx.Err() == nil && !errors.Is(err, source.ErrTimeout)
		if before := t.settings(); isRefused && before.AwaitsRetention {
			t.config.CompareAndSwap(before, t.unknownSettings())
		}
		return c, err
	}
	settings := &topicConfig{Topic: config.NewTopic(nil, config.FromCluster(c.Own, c.Inherited), t.s.opts.Compression), known: true}
	const tierKey = "remote.storage.enable"
	settings.isTiered = strings.EqualFold(strings.TrimSpace(cmp.Or(c.Own[tierKey], c.Inherited[tierKey])), "true")
	settings.Partitioner = t.s.opts.Partitioner
	if key := "message.timestamp.after.max.ms"; c.Own[key]+c.Inherited[key] == "" { // before Kafka 3.6
		settings.TimestampAfterMaxMs = math.MaxInt64
	}
	t.config.Store(settings)
	t.batchBytes.Store(mostBatchBytes)
	t.configured.Touch(asked)
	return c, nil
}

// ask sends a request about the topic to any broker. It returns ErrDeleted if the topic no longer exists.
func (t *Topic) ask(ctx context.Context, request func(context.Context, cluster.Broker) error) error {
	return t.s.retry(ctx, func(ctx context.Context) error {
		if t.Deleted() {
			return fmt.Errorf("%s: %w", t.name, layout.ErrDeleted)
		}
		err := t.s.askAny(ctx, request)
		if errors.Is(err, cluster.ErrUnknownTopic) {
			t.check(ctx, 0)
		}
		return err
	})
}

func (s *Store) configOf(ctx context.Context, name string) (cluster.TopicConfig, error) {
	t, err := s.topic(ctx, name)
	if err != nil {
		return cluster.TopicConfig{}, err
	}
	return t.readConfig(ctx)
}

// TopicConfig returns the keys that were set for a topic.
func (s *Store) TopicConfig(ctx context.Context, name string) (map[string]string, error) {
	c, err := s.configOf(ctx, name)
	if len(c.Own) == 0 {
		return nil, err
	}
	return c.Own, err
}

// EffectiveConfig returns the value that applies for each key.
func (s *Store) EffectiveConfig(ctx context.Context, name string) (map[string]config.Value, error) {
	c, err := s.configOf(ctx, name)
	all := map[string]config.Value{}
	for key, value := range c.Inherited {
		all[key] = config.Value{Value: value, Source: config.SourceStore}
		if c.Default[key] {
			all[key] = config.Value{Value: value, Source: config.SourceDefault}
		}
	}
	for key, value := range c.Own {
		all[key] = config.Value{Value: value, Source: config.SourceTopic}
	}
	return all, err
}

// PreviewConfig tells what Configure would do.
func (s *Store) PreviewConfig(ctx context.Context, name string, changes map[string]string) (config.Preview, error) {
	c, err := s.configOf(ctx, name)
	if err != nil {
		return config.Preview{}, err
	}
	defaults, err := s.topicDefaults(ctx, c)
	return config.Preview{Defaults: defaults, Old: c.Own, New: config.WithChanges(c.Own, changes)}, err
}

// topicDefaults returns the broker's values that apply to the keys that the topic doesn't set, as far as klogfs knows these.
func (s *Store) topicDefaults(ctx context.Context, c cluster.TopicConfig) (_ config.Server, err error) {
	defaults := config.Server{}
	addValid(defaults, c.Broker)
	for key, value := range c.Inherited {
		if broker := config.ServerKeyFor(key); broker != "" {
			addValid(defaults, map[string]string{broker: value})
		}
	}
	const retention = "log.retention.ms"
	if _, known := defaults[retention]; !known {
		defaults[retention], err = s.defaultRetention(ctx)
	}
	return defaults, err
}

// defaultRetention returns a broker's retention in milliseconds, or "" if the broker doesn't tell it. The description of a
// topic with its own retention.ms lacks that, if the broker has it in hours or minutes.
func (s *Store) defaultRetention(ctx context.Context) (string, error) {
	values := config.Server{}
	err := s.retry(ctx, func(ctx context.Context) error {
		return s.askAny(ctx, func(ctx context.Context, b cluster.Broker) error {
			all, err := s.client.BrokerConfig(ctx, b)
			addValid(values, all)
			return err
		})
	})
	if err != nil && !errors.Is(err, source.ErrTimeout) && ctx.Err() == nil {
		return "", nil // few users may describe brokers, and hosted clusters refuse it in many ways
	}
	return values.InMilliseconds()["log.retention.ms"], err
}

// addValid adds those of a broker's values that klogfs understands.
func addValid(to config.Server, values map[string]string) {
	for key, value := range config.Normalize(values) {
		if config.ValidateServer(config.Server{key: value}) == nil {
			to[key] = value
		}
	}
}

// Configure changes a topic's configuration.
func (s *Store) Configure(ctx context.Context, name string, changes map[string]string) error {
	t, err := s.topic(ctx, name)
	if err != nil {
		return err
	}
	values, err := t.alter(ctx, changes, false)
	if err != nil {
		return err
	}
	t.s.opts.Log.Info("topic configured", slog.String("topic", t.name), slog.Any("config", changes))
	t.s.settle(ctx, func(ctx context.Context, b cluster.Broker) bool {
		c, err := t.s.client.TopicConfig(ctx, b, t.name)
		return err == nil && !hasValues(c.Own, values)
	})
	_, _ = t.readConfig(ctx) // for the next write; the change was made anyway
	return nil
}

// CheckConfig returns the error that Configure would return. It changes nothing.
func (s *Store) CheckConfig(ctx context.Context, name string, changes map[string]string) error {
	t, err := s.topic(ctx, name)
	if err != nil {
		return err
	}
	_, err = t.alter(ctx, changes, true)
	return err
}

// alter sends a change to the cluster. It returns the new values, with nil for keys that were removed.
func (t *Topic) alter(ctx context.Context, changes map[string]string, onlyCheck bool) (map[string]*string, error) {
	if err := t.s.checkWritable(); err != nil {
		return nil, err
	}
	if err := t.verify(ctx); err != nil {
		return nil, err
	}
	values := map[string]*string{}
	for key, value := range changes {
		values[key] = nil
		if value != "" {
			values[key] = &value
		}
	}
	return values, t.ask(ctx, func(ctx context.Context, b cluster.Broker) error {
		return t.s.client.AlterTopicConfig(ctx, b, t.name, values, onlyCheck)
	})
}

// hasValues reports whether a configuration has some values, and lacks the keys whose value is nil. Brokers remove
// spaces from lists.
func hasValues(own map[string]string, values map[string]*string) bool {
	for key, want := range values {
		got, ok := own[key]
		if ok != (want != nil) || ok && !strings.EqualFold(strings.ReplaceAll(got, " ", ""), strings.ReplaceAll(*want, " ", "")) {
			return false
		}
	}
	return true
}
