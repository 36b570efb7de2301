package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
)

// unreadError is a reason for unsaved settings that lies with the cluster, and not with the disk.
type unreadError struct{ error }

// Unwrap returns the cluster's error.
func (e unreadError) Unwrap() error { return e.error }

func isUnread(err error) bool { return errors.As(err, new(unreadError)) }

// unsavedSettings knows the topics whose settings the copy lacks, or may have in an old version. A restore would give
// them other ones, so such a copy isn't complete. The zero value is ready to use, also by several goroutines.
type unsavedSettings struct {
	// mu guards reasons, which has them by topic. Its holder takes no other lock.
	mu      sync.Mutex
	reasons map[string]error
	// failingSince is when a new topic's settings were first asked for in vain. Only firstConfigs uses it.
	failingSince map[string]time.Time
}

// set records why the settings of a topic aren't saved. reason is nil if they are.
func (u *unsavedSettings) set(topic string, reason error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if reason == nil || hasKnownSettings(topic) {
		delete(u.reasons, topic)
		return
	}
	if u.reasons == nil {
		u.reasons = map[string]error{}
	}
	u.reasons[topic] = reason
}

// hasKnownSettings reports whether a topic is compacted in every cluster, and has no other setting that matters.
func hasKnownSettings(topic string) bool {
	return topic == naming.GroupsTopic || topic == naming.TransactionsTopic
}

// unsavedTopics returns the reasons for the topics that are being copied.
func (m *Mirror) unsavedTopics() map[string]error {
	m.unsaved.mu.Lock()
	reasons := maps.Clone(m.unsaved.reasons)
	m.unsaved.mu.Unlock()
	set := m.topics.Load()
	maps.DeleteFunc(reasons, func(name string, _ error) bool { return set == nil || set.byName[name].replicas == nil })
	return reasons
}

// settingsProblem returns an error if unsaved settings keep the copy from being complete.
func (m *Mirror) settingsProblem() error {
	reasons := m.unsavedTopics()
	if m.opts.AllowMissingSettings {
		maps.DeleteFunc(reasons, func(_ string, reason error) bool { return isUnread(reason) })
	}
	if len(reasons) == 0 {
		return nil
	}
	names := slices.Sorted(maps.Keys(reasons))
	first := reasons[names[0]]
	advice := "the records are copied, but a restore may use the wrong settings"
	if isUnread(first) {
		advice += "; to accept that, give --allow-missing-settings"
	}
	return fmt.Errorf("can't save the settings of %s: %w; %s", usertext.Summary(names), first, advice)
}

// readConfigs is like Cluster.TopicConfigs, but calls found for each name, with an error if there is no answer.
func (m *Mirror) readConfigs(ctx context.Context, names []string, found func(string, cluster.TopicConfig)) error {
	answered := map[string]bool{}
	err := m.cluster.TopicConfigs(ctx, names, func(name string, c cluster.TopicConfig) {
		answered[name] = true
		found(name, c)
	})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	for _, name := range names {
		if !answered[name] {
			found(name, cluster.TopicConfig{Err: cmp.Or(err, cluster.ErrUnknownTopic)})
		}
	}
	return nil
}

// firstConfigs reads the settings of topics that are about to be copied. Such a topic waits while the error is temporary.
// So one that lasts is no longer temporary: the records are worth copying without the settings.
func (m *Mirror) firstConfigs(ctx context.Context, names []string, found func(string, cluster.TopicConfig)) error {
	const longestWait = 20 * time.Second
	asked := time.Now()
	failingSince := map[string]time.Time{}
	defer func() { m.unsaved.failingSince = failingSince }()
	return m.readConfigs(ctx, names, func(name string, c cluster.TopicConfig) {
		m.unsaved.set(name, nil)
		if c.Err != nil {
			m.unsaved.set(name, unreadError{c.Err})
			failingSince[name] = cmp.Or(m.unsaved.failingSince[name], asked)
		}
		if cluster.IsTemporary(c.Err) && time.Since(failingSince[name]) > min(longestWait, m.opts.Timeout/2) {
			c.Err = errors.New(c.Err.Error())
		}
		found(name, c)
	})
}
