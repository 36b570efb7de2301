package mirror

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/status"
	"klogfs/logstore"
	"klogfs/logstore/partition"
)

// incompleteTopics keeps layout.Mirror.Incomplete. A topic gets on that list before its first log is created, and leaves the list
// after its records are durable. So the list is true after a crash, too. It is safe for concurrent use.
type incompleteTopics struct {
	store *logstore.Mirror

	// mu guards the fields below. Its holder takes only the locks of the store.
	mu sync.Mutex
	// names is replaced, never changed.
	names map[string]bool
	// changes counts the times that a topic was added or deleted. Each outdates what was found out about the logs before.
	changes int64
}

func newIncompleteTopics(store *logstore.Mirror) *incompleteTopics {
	t := &incompleteTopics{store: store, names: map[string]bool{}}
	for _, name := range status.IncompleteTopics(store.Disk(), store.Dir()) {
		t.names[name] = true
	}
	return t
}

func (t *incompleteTopics) current() (names map[string]bool, changes int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.names, t.changes
}

// add durably adds topics. The caller must be within the gate.
func (t *incompleteTopics) add(topics ...string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	names := maps.Clone(t.names)
	for _, name := range topics {
		names[name] = true
	}
	if len(topics) > 0 {
		t.changes++
	}
	return t.save(names)
}

// noteDeletion is called after a topic was set aside, because its name can now stand for a new topic.
func (t *incompleteTopics) noteDeletion() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.changes++
}

// remove durably removes topics. It does nothing if changes, which is a result of current, is outdated. The caller must be within
// the gate, or have closed it.
func (t *incompleteTopics) remove(topics []string, changes int64) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if changes != t.changes {
		return nil
	}
	names := maps.Clone(t.names)
	for _, name := range topics {
		delete(names, name)
	}
	return t.save(names)
}

// save replaces the names. The caller must hold mu.
func (t *incompleteTopics) save(names map[string]bool) error {
	if err := t.store.SetIncomplete(slices.Collect(maps.Keys(names))); err != nil {
		return fmt.Errorf("record the incomplete topics: %w", err)
	}
	t.names = names
	return nil
}

// listIncomplete records the selected topics whose copies have yet to begin. If that fails, they don't begin. It also forgets
// those that never began, and are deleted or no longer selected.
func (f *topicFollower) listIncomplete(meta cluster.Metadata) {
	stored := f.store.TopicIDs()
	missing := map[string]bool{}
	for name := range meta.Topics {
		if stored[name] == "" {
			missing[name] = true
		}
	}
	for name, err := range f.next.failed {
		if stored[name] == "" && cluster.LacksACL(err) {
			missing[name] = true
		}
	}
	listed, changes := f.incomplete.current()
	gone := slices.DeleteFunc(slices.Collect(maps.Keys(listed)), func(name string) bool { return stored[name] != "" || missing[name] })
	added := slices.DeleteFunc(slices.Collect(maps.Keys(missing)), func(name string) bool { return listed[name] })
	added = append(added, f.emptied...)
	if len(gone)+len(added) == 0 && f.topics.Load() != nil { // the first update gives a backup of an earlier release its list
		return
	}
	err := f.gate.pass(func() error {
		if err := f.incomplete.remove(gone, changes); err != nil {
			return err
		}
		return f.incomplete.add(added...)
	})
	if err == nil {
		f.emptied = nil
		return
	}
	for _, name := range added { // the other changes can wait for a later update
		f.next.failed[name] = err
	}
}

// emptiedTopics returns the topics with a log that has lost all its records since a status: somebody has moved its directory
// out, so that it is copied again.
func emptiedTopics(store *logstore.Mirror, last *status.Status) (topics []string) {
	isEmptied := func(log *partition.Log) bool {
		return log.EndOffset() == 0 && last.Partitions[log.Name()].LogEndOffset > 0
	}
	for name := range store.TopicIDs() {
		if slices.ContainsFunc(store.Logs(name), isEmptied) && (name != naming.GroupsTopic || polledID(store) == "") {
			topics = append(topics, name)
		}
	}
	return topics
}

// noteWhole removes the topics that have caught up from the incomplete ones. With a bucket, the caller must have closed the gate
// for a snapshot, which makes the records durable together with the list.
func (m *Mirror) noteWhole() error {
	listed, changes := m.incomplete.current()
	whole := slices.DeleteFunc(slices.Collect(maps.Keys(listed)), func(name string) bool { return !m.hasAllOf(name) })
	if len(whole) == 0 {
		return nil
	}
	if m.bucket == nil {
		if err := m.store.Sync(); err != nil {
			return err
		}
	}
	return m.incomplete.remove(whole, changes)
}

// hasAllOf reports whether each partition of a topic has caught up in this run.
func (m *Mirror) hasAllOf(name string) bool {
	if polls := m.poller.current(); name == naming.GroupsTopic && polls.on {
		return !polls.polled.IsZero()
	}
	set := m.topics.Load()
	if set == nil {
		return false
	}
	t := set.byName[name]
	logs := m.store.Logs(name)
	// If the topic was created again, only the next set has the replicas of its logs.
	return t.hasCaughtUp() && len(logs) > 0 && logs[0] == t.replicas[0].log
}

// wasIncomplete reports whether the mirror has never had all of a deleted topic. seen is empty if this run hasn't had the topic.
func (m *Mirror) wasIncomplete(name string, seen topic) bool {
	listed, _ := m.incomplete.current()
	return listed[name] && !seen.hasCaughtUp()
}

func (t topic) hasCaughtUp() bool {
	if len(t.Leaders) == 0 || len(t.replicas) < len(t.Leaders) {
		return false
	}
	return !slices.ContainsFunc(t.replicas, func(r *replica) bool { return r.upToDateAt().IsZero() })
}
