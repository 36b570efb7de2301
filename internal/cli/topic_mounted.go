package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sort"
	"strings"
	"syscall"

	"klogfs/internal/source/remote"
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
	if s.isOlder() {
		return s.createInSteps(name, partitions, settings)
	}
	return s.request(map[string]any{"create": name, "partitions": partitions, "config": settings})
}

func (s mountedTopics) grow(name string, has, count int32) error {
	if s.isOlder() {
		return s.growInSteps(name, has, count)
	}
	return s.request(map[string]any{"grow": name, "partitions": count})
}

// request asks the mount to create partitions. With mkdir, an interruption would leave only some of them.
func (s mountedTopics) request(fields map[string]any) error {
	line, err := json.Marshal(fields)
	if err != nil {
		return err
	}
	return s.write(requestFile, string(line)+"\n")
}

const requestFile = "topic-request"

// isOlder reports whether the mount has been running since before an upgrade, and takes no requests.
func (s mountedTopics) isOlder() bool {
	_, err := os.Stat(filepath.Join(s.mount, requestFile))
	return errors.Is(err, os.ErrNotExist)
}

func (s mountedTopics) createInSteps(name string, count int32, settings map[string]string) error {
	err := s.growInSteps(name, 0, count)
	if count == 0 {
		err = storeError(os.Mkdir(s.path(name), 0o755))
	}
	if err == nil && len(settings) > 0 {
		err = s.alter(name, settings)
	}
	return err
}

func (s mountedTopics) growInSteps(name string, has, count int32) error {
	for n := has; n < count; n++ {
		if err := os.Mkdir(filepath.Join(s.mount, logstore.TopicPartition{Topic: name, Partition: n}.String()), 0o755); err != nil {
			return storeError(err)
		}
	}
	return nil
}

// write appends to a file of the mount. If the mount refuses that, the error has its reason.
func (s mountedTopics) write(file, text string) error {
	f, err := os.OpenFile(filepath.Join(s.mount, file), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return storeError(err)
	}
	_, err = f.WriteString(text)
	if err = errors.Join(err, f.Close()); err == nil || errors.Is(err, os.ErrNotExist) {
		return storeError(err)
	}
	refusals, _ := os.ReadFile(filepath.Join(s.mount, "errors")) // without it, the errno must do
	for _, line := range slices.Backward(strings.Split(string(refusals), "\n")) {
		if _, reason, ok := strings.Cut(line, " "+file+": "); ok {
			return &refusal{repeatCount.ReplaceAllString(reason, ""), storeError(err)}
		}
	}
	return storeError(err)
}

var repeatCount = regexp.MustCompile(` \(\d+ times\)$`)

// refusal is an error with the reason that a mount gives for it.
type refusal struct {
	reason string
	err    error
}

func (r *refusal) Error() string { return r.reason }

func (r *refusal) Unwrap() error { return r.err }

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
	return s.write(filepath.Join("topics", name, "config"), propertyLines(changes))
}

// checkChanges applies the changes to a mounted cluster, which can't be asked otherwise. Unlike growth, they can be undone.
func (s mountedTopics) checkChanges(name string, changes map[string]string) error {
	if s.isCluster() {
		return s.alter(name, changes)
	}
	return s.validate(config.Change{Values: changes})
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
