package mirror

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/backup"
	"klogfs/internal/backup/aside"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source/status"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// earlyDeletions is the state of setting aside records that the cluster deletes early. The zero value is ready to use.
// Mirror.truncating guards it, except for the counters.
type earlyDeletions struct {
	// setAside and dropped count the offsets since the start that were set aside, and those that weren't.
	setAside, dropped atomic.Int64
	keeper            *aside.Keeper
	// failed has a *failedAttempt for each topic whose records couldn't be set aside the last time, by its ID.
	failed  sync.Map
	notices notices
}

// failedAttempt delays the next one, because each may copy much before it fails.
type failedAttempt struct {
	err    error
	pauses cluster.Backoff
	retry  time.Time
}

// purge is what the cluster has deleted early of a topic.
type purge struct {
	name      string
	topic     topic
	deletions []aside.Deletion
	// compacted is set if the topic is compacted, or was so lately. inDoubt is set if its settings can't be read.
	compacted, inDoubt bool
}

// deleteBelow deletes the records below the leaders' log start offsets. Those that the cluster has deleted early stay
// until they are durably set aside. The caller must hold truncating.
func (m *Mirror) deleteBelow(starts map[*partition.Log]int64) (err error) {
	e := &m.early
	if e.keeper == nil {
		e.keeper, err = aside.Open(m.store, m.gate, m.opts.Log)
		if err != nil {
			return err
		}
	}
	expiring := e.keeper.Expire()
	purges, finding := m.findPurges(starts)
	failed := e.keeper.AddMarkers() // after findPurges has limited the offsets, so that it sees each marker below them
	if choices := m.store.Choices(); choices.SetAsideMs != nil && choices.KeepsEarly() > 0 {
		maps.Copy(failed, m.setPurgesAside(purges))
		purges = nil
	}
	maps.DeleteFunc(starts, func(log *partition.Log, _ int64) bool { return failed[log.TopicPartition().Topic] != nil })
	err = m.gate.pass(func() error { return m.store.FollowLogStarts(starts) })
	m.countDropped(purges)
	m.logNotices(m.opts.Once)
	if names := slices.Sorted(maps.Keys(failed)); len(names) > 0 {
		return fmt.Errorf("set aside the records that the cluster has deleted from %s: %w", names[0], failed[names[0]])
	}
	return cmp.Or(err, finding, expiring)
}

// findPurges finds the early deletions. It lowers each offset in starts to what it has looked at.
func (m *Mirror) findPurges(starts map[*partition.Log]int64) (purges []purge, _ error) {
	rising := map[string]bool{}
	for log, start := range starts {
		if name := log.TopicPartition().Topic; start > log.LogStartOffset() && !backup.IsPurgedRoutinely(name) {
			rising[name] = true
		}
	}
	if len(rising) == 0 {
		return nil, nil
	}
	leaders := maps.Clone(starts)
	maps.DeleteFunc(starts, func(log *partition.Log, _ int64) bool { return rising[log.TopicPartition().Topic] })
	unsaved := m.unsavedTopics()
	var errs []error
	for name := range rising {
		p := purge{name: name, topic: m.topics.Load().byName[name], inDoubt: unsaved[name] != nil}
		errs = append(errs, m.examine(&p, leaders, starts))
		if len(p.deletions) > 0 {
			purges = append(purges, p)
		}
	}
	return purges, errors.Join(errs...)
}

// examine finds the early deletions of a topic. It adds to starts where the logs may start once these are set aside.
func (m *Mirror) examine(p *purge, leaders, starts map[*partition.Log]int64) (failure error) {
	retentions := m.store.Retentions(p.name)
	p.compacted = slices.ContainsFunc(retentions, func(r layout.Retention) bool { return r.Compact })
	if p.inDoubt {
		retentions = []layout.Retention{{Ms: -1, Bytes: -1}}
	}
	for _, r := range p.topic.replicas {
		leaderStart, ok := leaders[r.log]
		if !ok {
			continue
		}
		early, err := r.deletedEarly(leaderStart, retentions)
		if err != nil {
			if !r.log.Deleted() {
				failure = fmt.Errorf("%s: %w", r.name, err)
			}
			continue
		}
		starts[r.log] = early.To
		if early.From < early.To {
			p.deletions = append(p.deletions, aside.Deletion{Log: r.log, OffsetRange: early})
		}
	}
	return failure
}

// setPurgesAside sets the records of purges aside, and returns the errors by topic.
func (m *Mirror) setPurgesAside(purges []purge) map[string]error {
	if len(purges) == 0 {
		return nil
	}
	var described backup.Description
	m.readJSON(layout.ClusterFile, &described)
	var mu sync.Mutex
	failed := map[string]error{}
	var g errgroup.Group
	g.SetLimit(8) // they share commits of the file system's journal
	for _, p := range purges {
		g.Go(func() error {
			entry, added, err := m.setPurgeAside(p, &described)
			mu.Lock()
			defer mu.Unlock()
			m.early.setAside.Add(added)
			m.early.notices.add(p, added, entry)
			if err != nil {
				failed[p.name] = err
			}
			return nil
		})
	}
	_ = g.Wait() // failed has the errors
	return failed
}

// setPurgeAside is like aside.Keeper.Add, but pauses after an error.
func (m *Mirror) setPurgeAside(p purge, described *backup.Description) (entry aside.Entry, added int64, err error) {
	last := &failedAttempt{pauses: cluster.Backoff{First: firstPause, Most: 30 * time.Second}}
	if known, ok := m.early.failed.Load(p.topic.ID); ok {
		last = known.(*failedAttempt)
	}
	if time.Now().Before(last.retry) {
		return entry, 0, last.err
	}
	files, err := m.describePurge(p, described)
	if err == nil {
		entry, added, err = m.early.keeper.Add(aside.Topic{Name: p.name, ID: p.topic.ID, Compacted: p.compacted, Files: files}, p.deletions)
	}
	m.early.failed.Delete(p.topic.ID)
	if err != nil {
		last.err = err
		last.retry = time.Now().Add(last.pauses.Next())
		m.early.failed.Store(p.topic.ID, last)
	}
	return entry, added, err
}

// describePurge returns the files that a restore needs besides the logs. They have no groups, because those have long read the
// records, and must stay where they are.
func (m *Mirror) describePurge(p purge, last *backup.Description) (map[string][]byte, error) {
	record := layout.Topic{ID: p.topic.ID, Partitions: int32(len(m.store.Logs(p.name))), Config: m.store.TopicConfig(p.name)}
	record.LateCompaction = m.store.PendingCompaction(p.name)
	t := backup.TopicDescription{ID: record.ID, Partitions: int(record.Partitions), ReplicationFactor: p.topic.ReplicationFactor}
	if known := last.Topics[p.name]; known.ID == t.ID {
		t.Config = known.Config
	}
	retentions := m.store.Retentions(p.name)
	record.Config = withLongestRetention(record.Config, retentions)
	t.Config = withLongestRetention(t.Config, retentions)
	summary := m.summaryOfDeleted(p.name)
	summary.Updated = time.Now().Truncate(time.Millisecond)
	contents := map[string]any{
		layout.MirrorFile: m.store.Choices(),
		layout.MarkerFile: layout.StoreMetadata{Version: layout.MarkerVersion, Topics: map[string]layout.Topic{p.name: record}},
		layout.ClusterFile: backup.Description{
			ClusterID: m.cluster.ID(), Settings: cluster.Settings{Features: last.Features}, Topics: map[string]backup.TopicDescription{p.name: t},
		},
		layout.MirrorStatusFile: status.Status{Summary: summary, Partitions: map[string]status.Partition{}},
	}
	files := map[string][]byte{}
	for name, content := range contents {
		file, err := json.MarshalIndent(content, "", "  ")
		if err != nil {
			return nil, err
		}
		files[name] = append(file, '\n')
	}
	return files, nil
}

// countDropped counts the records of purges that the mirror has deleted without setting them aside.
func (m *Mirror) countDropped(purges []purge) {
	for _, p := range purges {
		var offsets int64
		for _, d := range p.deletions {
			offsets += max(min(d.To, d.Log.LogStartOffset())-d.From, 0)
		}
		m.early.dropped.Add(offsets)
		m.early.notices.add(p, offsets, aside.Entry{})
	}
}
