package mounted

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
)

// TopicNames implements source.TopicAdmin.
func (m *Mount) TopicNames(context.Context) ([]string, error) {
	names, err := readNames(m.path(tree.TopicsDir))
	if err != nil || !m.mayLackPartitions() {
		return names, err
	}
	described, err := m.describedTopics()
	names = append(names, described...)
	slices.Sort(names)
	return slices.Compact(names), err
}

// describedTopics returns some topics, among them those whose partitions are all on other disks.
func (m *Mount) describedTopics() (names []string, _ error) {
	if m.status.Selection {
		gaps, err := m.readGaps()
		for _, t := range gaps.Partial {
			names = append(names, t.Topic)
		}
		return names, err
	}
	store, err := m.openRaw(func(string) bool { return false })
	if err != nil {
		return nil, err
	}
	return store.KnownTopics(), store.Close()
}

// mayLackPartitions reports whether the mount shows log directories of another process. It has no directory for a topic whose
// partitions are all on other disks.
func (m *Mount) mayLackPartitions() bool { return !m.isCluster() && !m.status.Writable }

func (m *Mount) topicStatus(name string) (st tree.TopicStatus, _ error) {
	if err := layout.ValidateTopic(name); err != nil {
		return st, err
	}
	err := tree.ReadJSON(m.path(tree.TopicsDir, name, tree.StatusFile), &st)
	return st, translate(err, name, nil)
}

// Topic implements source.TopicAdmin.
func (m *Mount) Topic(ctx context.Context, name string) (logstore.Topic, error) {
	st, err := m.topicStatus(name)
	if !errors.Is(err, logstore.ErrUnknownTopic) || !m.mayLackPartitions() {
		return st.Topic, err
	}
	if m.status.Selection {
		return m.absentTopic(name)
	}
	store, err := m.openRaw(func(topic string) bool { return topic == name })
	if err != nil {
		return logstore.Topic{}, err
	}
	t, err := store.Topic(ctx, name)
	return t, cmp.Or(err, store.Close())
}

// configStatus is like topicStatus, but fails if a cluster hasn't told the configuration.
func (m *Mount) configStatus(name string) (tree.TopicStatus, error) {
	st, err := m.topicStatus(name)
	if st.ConfigError != "" {
		err = errors.New(st.ConfigError)
	}
	return st, err
}

// TopicConfig implements source.ConfigStore.
func (m *Mount) TopicConfig(_ context.Context, name string) (map[string]string, error) {
	st, err := m.configStatus(name)
	return st.Config, err
}

// EffectiveConfig implements source.ConfigStore.
func (m *Mount) EffectiveConfig(_ context.Context, name string) (map[string]config.Value, error) {
	st, err := m.configStatus(name)
	return st.Effective, err
}

var configMeanings = meanings{syscall.EINVAL: config.ErrInvalidConfig}

// validate returns the reason if a check refuses some settings. A cluster may know more keys and values than klogfs.
func (m *Mount) validate(check func(map[string]string) error, settings map[string]string) error {
	if m.isCluster() {
		return nil
	}
	return check(settings)
}

// CreateTopic implements source.TopicAdmin.
func (m *Mount) CreateTopic(_ context.Context, name string, partitions int32, settings map[string]string) error {
	if err := cmp.Or(layout.ValidateNewTopic(name), m.validate(config.ValidateTopic, settings)); err != nil {
		return err
	}
	return m.request(name, tree.TopicRequest{Create: name, Partitions: partitions, Config: settings})
}

// GrowTopic implements source.TopicAdmin.
func (m *Mount) GrowTopic(ctx context.Context, name string, partitions int32) error {
	if _, err := m.Topic(ctx, name); err != nil {
		return err
	}
	return m.request(name, tree.TopicRequest{Grow: name, Partitions: partitions})
}

func (m *Mount) request(topic string, r tree.TopicRequest) error {
	line, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return m.writeWithReason(topic, string(line)+"\n", os.O_APPEND, tree.RequestFile, configMeanings)
}

// Configure implements source.ConfigStore.
func (m *Mount) Configure(_ context.Context, name string, changes map[string]string) error {
	if err := cmp.Or(layout.ValidateTopic(name), m.validate(config.ValidateTopicChanges, changes)); err != nil {
		return err
	}
	var text strings.Builder
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		text.WriteString(key + "=" + changes[key] + "\n")
	}
	return m.writeWithReason(name, text.String(), os.O_APPEND, filepath.Join(tree.TopicsDir, name, tree.ConfigFile), configMeanings)
}

// CheckConfig implements source.ConfigStore.
func (m *Mount) CheckConfig(_ context.Context, name string, changes map[string]string) error {
	if err := cmp.Or(layout.ValidateTopic(name), m.validate(config.ValidateTopicChanges, changes)); err != nil {
		return err
	}
	return m.request(name, tree.TopicRequest{Check: name, Config: changes})
}

// DeleteTopic implements source.TopicAdmin.
func (m *Mount) DeleteTopic(_ context.Context, name string) error {
	if err := layout.ValidateTopic(name); err != nil {
		return err
	}
	err := m.change(os.Remove, tree.TopicsDir, name)
	return m.translateDeletion(err, name, nil)
}
