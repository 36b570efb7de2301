package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sort"
	"strings"
	"syscall"

	"klogfs/internal/remote"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
)

// mountedTopics manages the topics of a mounted store through the files of the mount.
type mountedTopics struct{ mount string }

func (s mountedTopics) path(elem ...string) string {
	return filepath.Join(append([]string{s.mount, "topics"}, elem...)...)
}

// check returns an error if mount is not a klogfs mount.
func (s mountedTopics) check() error {
	if _, err := os.Stat(s.path()); err != nil {
		return hintNoMount(s.mount, err)
	}
	return nil
}

// isCluster reports whether a cluster is mounted.
func (s mountedTopics) isCluster() bool {
	var status struct{ Cluster *struct{} }
	return readJSON(filepath.Join(s.mount, "status.json"), &status) == nil && status.Cluster != nil
}

// validate returns the reason if a change is invalid, because the mount would return only an errno. A cluster may know
// more keys and values than klogfs.
func (s mountedTopics) validate(change config.Change) error {
	if err := change.Validate(); err != nil && !s.isCluster() {
		return err
	}
	return nil
}

func (s mountedTopics) create(name string, partitions int32, settings map[string]string) error {
	if err := errors.Join(layout.ValidateNewTopic(name), s.validate(config.Change{Values: settings, Replace: true}), s.check()); err != nil {
		return err
	}
	err := s.createFirst(name, partitions)
	if errors.Is(err, syscall.EINVAL) && !s.isCluster() { // ValidateNewTopic has found no other reason
		return fmt.Errorf("%w: it differs from another topic's name only in '.' and '_', which Kafka doesn't allow: choose another name", err)
	}
	if err != nil {
		return err
	}
	if err := s.complete(name, partitions, settings); err != nil {
		return fmt.Errorf("topic %s was created, but not completely: %w: complete it with topic alter", name, err)
	}
	return nil
}

// createFirst creates a topic with its first partition. If count is 0, the mount decides how many it has.
func (s mountedTopics) createFirst(name string, count int32) error {
	if count == 0 {
		return storeError(os.Mkdir(s.path(name), 0o755))
	}
	return s.addPartition(logstore.TopicPartition{Topic: name})
}

// complete adds the other partitions and the configuration.
func (s mountedTopics) complete(name string, count int32, settings map[string]string) error {
	for i := int32(1); i < count; i++ {
		// Not addPartition: if a directory is in the way, ErrTopicExists would be misleading.
		if err := s.mkdir(logstore.TopicPartition{Topic: name, Partition: i}); err != nil {
			return err
		}
	}
	if len(settings) == 0 {
		return nil
	}
	f, err := os.OpenFile(s.path(name, "config"), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString(propertyLines(settings))
	return errors.Join(err, f.Close())
}

func (s mountedTopics) addPartition(tp logstore.TopicPartition) error { return storeError(s.mkdir(tp)) }

func (s mountedTopics) mkdir(tp logstore.TopicPartition) error {
	return os.Mkdir(filepath.Join(s.mount, tp.String()), 0o755)
}

func (s mountedTopics) names() ([]string, error) {
	if err := s.check(); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(s.path())
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	return names, err
}

func (s mountedTopics) topic(name string) (t logstore.Topic, err error) {
	if err := errors.Join(logstore.ValidateTopic(name), s.check()); err != nil {
		return t, err
	}
	var status struct {
		logstore.Topic
		ConfigError string
	}
	if err = storeError(readJSON(s.path(name, "status.json"), &status)); err == nil && status.ConfigError != "" {
		err = errors.New(status.ConfigError)
	}
	return status.Topic, err
}

// alter appends lines to the topic's file config. Other keys keep their values.
func (s mountedTopics) alter(name string, changes map[string]string) error {
	if err := errors.Join(logstore.ValidateTopic(name), s.validate(config.Change{Values: changes}), s.check()); err != nil {
		return err
	}
	f, err := os.OpenFile(s.path(name, "config"), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return storeError(err)
	}
	_, err = f.WriteString(propertyLines(changes))
	return storeError(errors.Join(err, f.Close()))
}

// propertyLines returns settings in the format of a properties file.
func propertyLines(config map[string]string) string {
	lines := make([]string, 0, len(config))
	for key, value := range config {
		lines = append(lines, key+"="+value+"\n")
	}
	sort.Strings(lines)
	return strings.Join(lines, "")
}

func (s mountedTopics) effective(name string) (map[string]config.Value, error) {
	var t struct {
		Effective map[string]config.Value `json:"effective"`
	}
	err := readJSON(s.path(name, "status.json"), &t)
	return t.Effective, err
}

func (s mountedTopics) remove(name string) error {
	if err := errors.Join(logstore.ValidateTopic(name), s.check()); err != nil {
		return err
	}
	err := os.Remove(s.path(name))
	if errors.Is(err, syscall.EPERM) {
		return fmt.Errorf("%w: mount with --allow-delete to delete topics", err)
	}
	return storeError(err)
}

// storeError translates an error of a file operation in a mount to the store's error.
func storeError(err error) error {
	switch {
	case errors.Is(err, os.ErrExist):
		return fmt.Errorf("%w: %w", logstore.ErrTopicExists, err)
	case errors.Is(err, os.ErrNotExist):
		return fmt.Errorf("%w: %w", logstore.ErrUnknownTopic, err)
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf("%w: %w", logstore.ErrReadOnly, err)
	case errors.Is(err, syscall.EBUSY):
		return fmt.Errorf("%w: %w", remote.ErrActiveGroup, err)
	}
	return err
}
