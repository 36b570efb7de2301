package logstore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/base/lasting"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/clean"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/groups"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/keys"
	"klogfs/logstore/locks"
	"klogfs/logstore/logdir"
	"klogfs/logstore/metalog"
	"klogfs/logstore/partition"
	"klogfs/logstore/partitioner"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
	"klogfs/logstore/view"
)

// Store contains the topics and partitions of one or several log directories. All methods may be called
// by several goroutines at once.
type Store struct {
	opts       Options
	log        *slog.Logger
	conditions lasting.Tracker

	dirs    []*logdir.Dir // either all are our own, or none
	catalog *catalog
	mirror  *Mirror // nil unless OpenMirror has opened the store

	// properties adds the remembered server properties to opts.Config, which has only the given ones.
	properties atomic.Pointer[serverProperties]
	// keptCompacted has the topics to which Open has passed a remembered compaction.
	keptCompacted []string
	// copies has the log directories that Open has found to be new copies. wasCopy is set if one ever lacked its lock file.
	copies  []*logdir.Dir
	wasCopy bool
	// markersOutdated is set while the store goes on with something that it couldn't write to the marker files.
	markersOutdated atomic.Bool

	// numbering is held while a partition is added to a topic or deleted from it, and the offsets
	// committed for it are deleted. Otherwise, they might apply to a later partition with that number.
	numbering locks.Mutex[locks.StoreNumbering]
	// changing is held while topics change, in the catalog and on disk. Lookups and appends don't need
	// it.
	changing locks.Mutex[locks.StoreChanging]
	// refreshing is held while the log directories of a broker are listed.
	refreshing locks.Mutex[locks.StoreRefreshing]
	// retaining is held during a retention pass.
	retaining locks.Mutex[locks.StoreRetaining]

	// What the partitions share.
	logs           *partition.Env
	views          *view.Options
	keyBudget      *keys.Budget
	groups         *groups.Groups
	cleaner        *clean.Cleaner
	clusterConfigs metalog.TopicConfigs // topic configurations of a broker's cluster
	descriptions   descriptions
	// doubts has the names of adopted topics, or of log directories, by what is unknown about them. Only Open changes it.
	doubts map[string][]string
	// outdated has the inode numbers of the replicas that aren't shown, by their paths. After Open, the lock refreshing guards it.
	outdated map[string]uint64
	// ignoringCase is true once topics were found on a file system that ignores case. After Open, the lock refreshing guards it.
	ignoringCase bool

	retention     RetentionCounters
	lastRetention atomic.Pointer[RetentionPass]
	warming       atomic.Pointer[partition.Progress]
	sizing        atomic.Pointer[sizing]

	// writers has a writerCheck for each log directory that was asked about.
	writers sync.Map

	background background
	tasks      locks.Turn[locks.StoreMeasuring] // held by the task that runs
	rolled     *rolledLogs
	offline    chan struct{} // of WentOffline
}

// Open opens the log directories of a store. If a directory is missing or empty, Open creates a log
// directory there. A broker's directory is only read. Open returns ErrLocked if another process writes
// to one of the directories, and ErrNotLogDir if one contains something else. Only Linux can write to a
// store: elsewhere, the error matches errors.ErrUnsupported unless the directories are only read.
func Open(dirs []string, opts Options) (*Store, error) {
	if err := config.ValidateServer(opts.Config); err != nil {
		return nil, err
	}
	s := newStore(opts)
	if err := s.open(dirs); err != nil {
		return nil, err
	}
	if s.Writable() {
		s.removeEvery(config.RetentionCheck, s.retainUnasked)
		s.every(config.FlushCheckpoint, s.retryMarkers)
		s.startCleaner()
	}
	return s, nil
}

// open opens the log directories, and starts the periodic tasks that delete no records.
func (s *Store) open(dirs []string) error {
	if err := s.findDirs(dirs); err != nil {
		return err
	}
	err := s.openDirs()
	if err == nil {
		s.keyBudget = keys.NewBudget(s.opts.KeyMemory, s.opts.Disk, s.opts.CacheDir)
		err = s.load()
	}
	if err != nil {
		s.background.Wait()
		return errors.Join(err, s.unlock())
	}
	for _, warning := range s.AdoptionWarnings() {
		s.log.Warn(warning)
	}
	for _, notice := range s.Notices() {
		s.log.Info(notice)
	}
	s.background.Go(s.syncRolled)
	if s.Writable() {
		s.every(config.FlushCheckpoint, s.writeNewCheckpoints)
		s.every(config.ProducerIDCheck, s.expireProducers)
		s.repeat(presenceCheck, s.noticeAbsence)
	} else {
		s.repeat(min(s.opts.Config.Duration(config.RetentionCheck), deletionCheck), s.noticeDeletions)
	}
	return nil
}

func newStore(opts Options) *Store {
	if opts.Disk == nil {
		opts.Disk = disk.OS{}
	}
	if opts.Log == nil {
		opts.Log = slog.New(slog.DiscardHandler)
	}
	if opts.Clock == nil {
		opts.Clock = time.Now
	}
	if opts.KeyMemory == 0 {
		opts.KeyMemory = 96 << 20
	}
	given := maps.Clone(opts.Config)
	opts.Config = given.InMilliseconds()
	s := &Store{
		opts: opts, log: opts.Log, catalog: newCatalog(), doubts: map[string][]string{},
		views:  view.NewOptions(),
		rolled: newRolledLogs(), offline: make(chan struct{}),
		tasks: locks.NewTurn[locks.StoreMeasuring](),
	}
	s.descriptions.confirmed = map[string]Holding{}
	s.properties.Store(newProperties(given, nil))
	s.logs = &partition.Env{
		Segments: segment.NewShared(opts.Disk, opts.Clock, segment.Limits{
			Files: opts.MaxOpenFiles, Indexes: opts.IndexMemory, Decoded: opts.DecodedMemory, Budget: opts.DecodeBudget,
		}),
		Log: opts.Log, Isolation: opts.Isolation, Expiration: opts.Config.Number(config.ProducerIDExpiration),
		Topic: s.catalog.record, FlushLater: s.rolled.add, WriteCheckpoints: s.writeCheckpoints, AllowGaps: s.beginCleaning,
		Removed: &s.retention.Removed, Done: make(chan struct{}), WentOffline: sync.OnceFunc(func() { close(s.offline) }),
	}
	s.views.SkipCorrupt, s.views.Schemas = opts.SkipCorrupt, opts.Schemas
	if opts.MeasureAtOnce > 0 {
		s.views.MeasureAtOnce = opts.MeasureAtOnce
	}
	s.views.Refresh, s.views.Background = s.refreshPartition, s.queueTask
	s.cleaner = clean.New(s.logs, s.opts.Config)
	s.groups = newGroups(s)
	s.logs.StopsAtOpen = opts.StopsAtOpen
	s.logs.HasWriter = s.hasWriter
	s.logs.BeforeAppend = s.groups.BeforeAppend
	s.logs.AfterFirstRecord = s.afterFirstRecord
	return s
}

// Close syncs all records to disk, writes the checkpoints and releases the locks. Open readers then get
// ErrClosed. Close returns ErrOffline if some partitions can't be synced.
func (s *Store) Close() error {
	s.changing.Lock() // waits until the current change of a topic has ended
	closed := s.logs.Closed.Swap(true)
	s.changing.Unlock()
	if closed {
		return nil
	}
	close(s.logs.Done)
	s.background.Wait()
	if s.Writable() {
		s.noticeAbsence() // so that no log writes into another directory
	}
	var g errgroup.Group
	g.SetLimit(32)
	parts := s.catalog.all()
	for _, p := range parts {
		g.Go(p.close)
	}
	g.Go(s.descriptions.close)
	err := g.Wait()
	s.logs.Segments.Handles.Close() // a reader may just have found new segments of a broker
	if s.Writable() {
		s.fillReserves()                                            // deletions may have made room
		err = errors.Join(err, s.writeMarkers(s.catalog.records())) // an earlier error may have left them outdated
		for _, d := range s.dirs {
			err = errors.Join(err, s.writeCheckpoints(d), d.WriteCleaned())
			// Logs in a bucket have summaries instead of the snapshots that a clean shutdown promises.
			if err == nil && !inbucket.Is(s.opts.Disk, d.Path) && !slices.ContainsFunc(parts, func(p *Partition) bool { return p.CheckUsable() != nil }) {
				err = d.WriteCleanShutdown()
			}
		}
	}
	return errors.Join(err, s.unlock())
}

func (s *Store) unlock() error {
	var err error
	for _, d := range s.dirs {
		err = errors.Join(err, d.Unlock())
	}
	return err
}

// Writable reports whether the store can be changed.
func (s *Store) Writable() bool { return len(s.dirs) > 0 && s.dirs[0].Own }

// WentOffline returns a channel that is closed once a partition of a writable store has gone offline. Records that
// weren't synced may then be lost.
func (s *Store) WentOffline() <-chan struct{} { return s.offline }

// ReadsCommitted reports whether readers get only committed records.
func (s *Store) ReadsCommitted() bool { return s.opts.Isolation == txn.ReadCommitted }

// SkipsCorrupt reports whether views skip damaged batches.
func (s *Store) SkipsCorrupt() bool { return s.opts.SkipCorrupt }

// Partitioner returns that of the options.
func (s *Store) Partitioner() partitioner.Partitioner { return s.opts.Partitioner }

// Partition returns a partition, or ErrUnknownTopic. If a broker's log can't be read, each read returns
// the reason.
func (s *Store) Partition(tp naming.TopicPartition) (*Partition, error) {
	p, err := s.FindPartition(tp)
	if err == nil {
		_ = p.Refresh() // the next read returns the error
	}
	return p, err
}

// FindPartition is like Partition, but doesn't look for records that a broker has appended. Call Refresh
// before you read.
func (s *Store) FindPartition(tp naming.TopicPartition) (*Partition, error) {
	s.refreshPartition(tp)
	if p := s.catalog.partition(tp); p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("%s: %w", tp, ErrUnknownTopic)
}

// Partitions returns all partitions, sorted by topic and number.
func (s *Store) Partitions() []*Partition {
	s.refresh()
	all := s.catalog.all()
	s.openDeferred(all)
	slices.SortFunc(all, func(a, b *Partition) int {
		if c := strings.Compare(a.TopicPartition().Topic, b.Env.TopicPartition.Topic); c != 0 {
			return c
		}
		return int(a.TopicPartition().Partition) - int(b.Env.TopicPartition.Partition)
	})
	return all
}

// openDeferred opens logs in a bucket several at a time. Otherwise, each would wait for a request when it is first used.
func (s *Store) openDeferred(parts []*Partition) {
	if s.Writable() || len(parts) == 0 || parts[0].Env.Bucket == nil {
		return
	}
	const atOnce = 32
	var g errgroup.Group
	for first := range min(atOnce, len(parts)) {
		g.Go(func() error {
			for i := first; i < len(parts); i += atOnce {
				parts[i].Segments()
			}
			return nil
		})
	}
	_ = g.Wait() // each partition remembers its error
}

// awaitPartitions returns all partitions once their logs are open.
func (s *Store) awaitPartitions(ctx context.Context) ([]*Partition, error) {
	all := s.Partitions()
	for _, p := range all {
		if err := p.AwaitReady(ctx); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// partitionsOf returns the partitions of a topic in order.
func (s *Store) partitionsOf(topic string) []*Partition {
	s.refresh()
	return s.catalog.partitionsOf(topic)
}

// now returns the time of Options.Clock in milliseconds since 1970.
func (s *Store) now() int64 { return s.logs.Now() }

// every is like repeat. key is the setting that contains the interval.
func (s *Store) every(key string, task func()) { s.repeat(s.opts.Config.Duration(key), task) }

// removeEvery is like every, for a task that removes records. With the time limits of tests, the task runs only if a
// short interval is configured. Otherwise it would run just in those tests that take long.
func (s *Store) removeEvery(key string, task func()) {
	_, configured := s.opts.Config[key]
	if !timelimit.Raised() || configured && s.opts.Config.Duration(key) <= initialDelay {
		s.every(key, task)
	}
}

// initialDelay is the longest time before the first run of a periodic task (log.initial.task.delay.ms). So the task
// also runs in stores that are never open for long.
const initialDelay = 30 * time.Second

// repeat runs a task repeatedly until Close. Nothing runs if Options.ByHand is set.
func (s *Store) repeat(interval time.Duration, task func()) {
	if s.opts.ByHand {
		return
	}
	interval = max(interval, time.Millisecond)
	s.background.Go(func() {
		timer := time.NewTimer(min(interval, initialDelay))
		defer timer.Stop()
		for {
			select {
			case <-s.logs.Done:
				return
			case <-timer.C:
				task()
				timer.Reset(interval)
			}
		}
	})
}

// expireProducers forgets the producers that have written nothing for producer.id.expiration.ms.
func (s *Store) expireProducers() {
	since := config.SubMs(s.now(), s.logs.Expiration)
	for _, p := range s.Partitions() {
		p.ExpireIdleProducers(since)
	}
}
