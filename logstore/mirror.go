package logstore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/batch"
	"klogfs/internal/base/location"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/clean"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/locks"
	"klogfs/logstore/partition"
	"klogfs/logstore/txn"
)

// Mirror writes a log directory that is a copy of a cluster. The cluster decides about topic IDs, offsets, leader
// epochs and deletions, so a Mirror changes no records unless it is told to. To read the directory, use Open. All
// methods may be called by several goroutines at once.
type Mirror struct {
	s    *Store
	opts MirrorOptions

	// mu guards meta and layout.MirrorFile. meta.SetAsideMs doesn't change.
	mu   locks.Mutex[locks.MirrorMu]
	meta mirrorFile
	// keep and pendingKeep are those of meta, for readers that must not wait for the disk.
	keep        atomic.Int64
	pendingKeep atomic.Pointer[pendingKeep]
	// expiring is locked for reading while a directory is filled that DeleteExpired could delete, before all other locks.
	expiring sync.RWMutex
}

// MirrorOptions configure a Mirror.
type MirrorOptions struct {
	// ClusterID identifies the cluster.
	ClusterID string
	// Keep is remembered in the directory. Nil means what it was the last time, or layout.KeepCluster.
	// A shorter one than the last time waits for the time of SetAside, unless KeepNow is set.
	Keep    *layout.Keep
	KeepNow bool
	// SetAside is how long the mirror keeps what it sets aside, and is remembered like Keep. Nil means what it was the
	// last time, or 7 days in a new directory.
	SetAside *time.Duration
	// Disk and Log are as in Options.
	Disk disk.FS
	Log  *slog.Logger
}

// OpenMirror opens the copy of a cluster, or begins one if the directory is missing or empty. If it contains anything
// else, OpenMirror changes nothing and returns ErrNotMirror or ErrNotLogDir.
func OpenMirror(dir string, opts MirrorOptions) (*Mirror, error) {
	s := newStore(Options{
		Disk: opts.Disk, Log: opts.Log, Isolation: txn.ReadUncommitted,
		IndexMemory: 4 << 20, Config: config.Server{config.CleanerDedupeBuffer: "33554432"},
	})
	s.mirror = &Mirror{s: s, opts: opts}
	if err := s.open([]string{dir}); err != nil {
		return nil, err
	}
	return s.mirror, nil
}

// claim checks that the locked directory is a copy of the cluster, or marks a new one as that. It comes before all
// other writes, so that a crash never leaves what looks like a writable store.
func (m *Mirror) claim() error {
	file, err := m.ReadFile(layout.MirrorFile)
	if err == nil {
		m.meta, err = parseMirrorFile(file)
	} else if errors.Is(err, fs.ErrNotExist) {
		m.meta.Mirror = layout.Mirror{Version: layout.MirrorVersion, ClusterID: m.opts.ClusterID}
		m.meta.SetAsideMs = new(m.meta.KeepsEarly().Milliseconds())
		err = nil
	}
	if err != nil {
		return fmt.Errorf("open mirror %s: %w", location.Show(m.Dir()), err)
	}
	if m.meta.ClusterID != m.opts.ClusterID {
		return fmt.Errorf("%s is %w (ID %s), but of the cluster with ID %s", location.Show(m.Dir()), ErrNotMirror, m.opts.ClusterID, m.meta.ClusterID)
	}
	m.chooseKeep()
	m.chooseSetAside()
	if m.isKeepDue() {
		return m.applyPendingKeep()
	}
	return m.writeMeta()
}

func (m *Mirror) writeMeta() error {
	file, err := json.MarshalIndent(m.meta, "", "  ")
	if err != nil {
		return err
	}
	return m.ReplaceFile(layout.MirrorFile, append(file, '\n'))
}

// adjust changes the configuration of a cluster's topic to that of its copy.
func (m *Mirror) adjust(c *config.Topic) {
	c.TimestampType = batch.CreateTime // fetched batches keep their timestamps
	c.Preallocate = false
	c.MinCompactionLagMs = max(c.MinCompactionLagMs, time.Duration(m.Keep()).Milliseconds())
	c.Compact = c.Compact && m.Keep() != layout.KeepForever
}

// Close syncs all records and releases the lock.
func (m *Mirror) Close() error { return m.s.Close() }

// Dir returns the path of the log directory.
func (m *Mirror) Dir() string { return m.s.dirs[0].Path }

// IsNew reports whether OpenMirror has begun the copy.
func (m *Mirror) IsNew() bool { return m.s.dirs[0].New }

// Keep returns how long the mirror keeps what the cluster has deleted or cleaned.
func (m *Mirror) Keep() layout.Keep { return layout.Keep(m.keep.Load()) }

// ReadFile reads a file at the root of the log directory.
func (m *Mirror) ReadFile(name string) ([]byte, error) {
	return layout.ReadFile(m.s.opts.Disk, filepath.Join(m.Dir(), name))
}

// ReplaceFile atomically replaces a file at the root of the log directory.
func (m *Mirror) ReplaceFile(name string, content []byte) error {
	if err := m.s.dirs[0].CheckWritable(); err != nil {
		return err
	}
	return layout.ReplaceFile(m.s.opts.Disk, filepath.Join(m.Dir(), name), content)
}

// CheckRoom returns an error wrapping ENOSPC unless there is room for that many bytes of records. Some room is
// reserved for the checkpoints and the status.
func (m *Mirror) CheckRoom(bytes int) error {
	const reserve, perPartition = 1 << 20, 512
	d := m.s.dirs[0]
	return d.CheckRoom(int64(bytes + reserve + perPartition*m.s.catalog.used()[d]))
}

// TopicIDs returns the IDs of all topics, by name.
func (m *Mirror) TopicIDs() map[string]string {
	ids := map[string]string{}
	for name, record := range m.s.catalog.records() {
		ids[name] = record.ID
	}
	return ids
}

// AddTopic creates the partitions of a topic that are missing, and returns the logs of all in order. settings is the
// configuration of a new topic. AddTopic returns ErrTopicExists if a topic with another ID has the name.
func (m *Mirror) AddTopic(name, id string, partitions int32, settings map[string]string) ([]*partition.Log, error) {
	s := m.s
	s.changing.Lock()
	defer s.changing.Unlock()
	if err := errors.Join(layout.ValidateNewTopic(name), config.ValidateTopic(settings), s.checkWritable()); err != nil {
		return nil, err
	}
	if err := s.finishDeletion(name); err != nil {
		return nil, err
	}
	record, ok := s.catalog.topic(name)
	if !ok {
		if err := s.checkCase(name); err != nil {
			return nil, err
		}
		record = layout.Topic{ID: id, Config: settings}
	}
	if record.ID != id {
		return nil, fmt.Errorf("%s: %w with ID %s", name, ErrTopicExists, record.ID)
	}
	if missing := partitions - record.Partitions; missing > 0 {
		if err := s.addPartitions(name, record, missing); err != nil {
			return nil, err
		}
	}
	return m.Logs(name), nil
}

// Configure replaces the configuration of a topic. It does nothing if there is no such topic.
func (m *Mirror) Configure(name, id string, settings map[string]string) error {
	if record, ok := m.s.catalog.topic(name); !ok || record.ID != id || maps.Equal(record.Config, settings) {
		return nil
	}
	if err := m.rememberRetention(name, settings); err != nil {
		return err
	}
	return m.s.AlterTopic(name, settings)
}

// Sync makes all records durable, and writes the checkpoints. It returns ErrOffline if a log can't be written until
// the mirror is opened again.
func (m *Mirror) Sync() error {
	var g errgroup.Group
	g.SetLimit(32) // they share commits of the file system's journal
	changed := false
	for _, p := range m.s.catalog.all() {
		if p.Durable() == p.EndOffset() && p.Offline() == nil {
			continue
		}
		changed = true
		g.Go(func() error {
			if err := p.SyncWithBookmark(); !p.Deleted() {
				return err
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil || !changed {
		return err
	}
	return m.s.writeCheckpoints(m.s.dirs[0])
}

// FollowLogStarts deletes the records below the log start offsets of the leaders, as far as Keep allows. So a duration is a
// minimum: what the cluster still has stays at any age, and so does a segment with one recent timestamp.
func (m *Mirror) FollowLogStarts(leaders map[*partition.Log]int64) error {
	if m.Keep() == layout.KeepForever {
		return nil
	}
	return partition.FollowLogStarts(m.s.logs, leaders, m.keepSince())
}

// KeptFrom returns the offset below which FollowLogStarts would now delete the records of a log.
func (m *Mirror) KeptFrom(log *partition.Log, leaderStart int64) (int64, error) {
	if m.Keep() == layout.KeepForever {
		return log.LogStartOffset(), nil
	}
	return log.KeptFrom(min(leaderStart, log.EndOffset()), m.keepSince())
}

// keepSince returns the timestamp after which Keep protects records.
func (m *Mirror) keepSince() int64 {
	if m.Keep() == layout.KeepCluster {
		return math.MaxInt64 // even timestamps in the future keep nothing
	}
	return m.s.now() - time.Duration(m.Keep()).Milliseconds()
}

// Clean compacts those logs of some topics that are dirty enough, as far as Keep allows. If some can't be cleaned, it
// returns the reason for the first. A topic with a PendingCompaction waits for the time of MirrorOptions.SetAside.
func (m *Mirror) Clean(ctx context.Context, topics []string) error {
	var logs []*clean.Compactor
	for _, topic := range topics {
		if !m.mayCompact(topic) {
			continue
		}
		for _, p := range m.s.catalog.partitionsOf(topic) {
			logs = append(logs, p.Compactor)
		}
	}
	m.s.cleaner.CleanDirty(ctx, logs)
	for _, l := range logs {
		if err := l.Uncleanable(); err != nil && !partition.IsFull(err) { // there may be room by now
			return fmt.Errorf("%s: %w", l.Name(), err)
		}
	}
	return nil
}

// GroupsTopicID returns the recorded ID of the cluster's __consumer_offsets.
func (m *Mirror) GroupsTopicID() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.meta.GroupsTopicID
}

// SetGroupsTopicID durably records the ID of the cluster's __consumer_offsets.
func (m *Mirror) SetGroupsTopicID(id string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	old := m.meta.GroupsTopicID
	m.meta.GroupsTopicID = id
	err := m.writeMeta()
	if err != nil {
		m.meta.GroupsTopicID = old
	}
	return err
}

// Missed returns the offsets of a partition that the cluster deleted before they were copied.
func (m *Mirror) Missed(tp naming.TopicPartition) []layout.OffsetRange {
	m.mu.Lock()
	defer m.mu.Unlock()
	record, _ := m.s.catalog.topic(tp.Topic)
	return slices.Clone(m.meta.Missed[record.ID][tp.Partition])
}

// RecordMissed durably adds to what Missed returns. Only the last 100 ranges of each partition are kept.
func (m *Mirror) RecordMissed(missed map[naming.TopicPartition]layout.OffsetRange) error {
	const most = 100
	m.mu.Lock()
	defer m.mu.Unlock()
	ids, all := m.TopicIDs(), map[string]map[int32][]layout.OffsetRange{}
	for _, id := range ids { // forgets deleted topics
		if known := m.meta.Missed[id]; known != nil {
			all[id] = maps.Clone(known)
		}
	}
	for tp, r := range missed {
		id := ids[tp.Topic]
		if all[id] == nil {
			all[id] = map[int32][]layout.OffsetRange{}
		}
		ranges := slices.Clone(all[id][tp.Partition])
		for n := len(ranges); n > 0 && ranges[n-1].To >= r.From; n-- {
			r.From, ranges = min(r.From, ranges[n-1].From), ranges[:n-1]
		}
		all[id][tp.Partition] = append(ranges[max(len(ranges)+1-most, 0):], r)
	}
	old := m.meta.Missed
	oldTimes := m.meta.LastMissed
	m.meta.Missed = all
	m.meta.LastMissed = m.timesAfter(missed, ids)
	err := m.writeMeta()
	if err != nil {
		m.meta.Missed = old
		m.meta.LastMissed = oldTimes
	}
	return err
}
