// Package mirror copies the logs of a Kafka cluster to a log directory, byte for byte.
//
// Each partition has a replica, and each broker a fetcher. These goroutines work together:
//
//	topics.go     reads the metadata (metadata.go), adds topics, sets them aside (aside*.go), and assigns replicas to fetchers
//	fetcher.go    fetches from one broker, and passes the answers to its replicas (replica.go, follow.go, leader_end.go, writeback.go)
//	slow.go       gives partitions in tiered storage a second fetcher; backlog.go adds more for a backlog
//	groups_*.go   ask the coordinators for the offsets of groups, if __consumer_offsets can't be copied
//	describe.go   saves the configuration of the cluster (settings.go), applies delayed changes (delay.go), and compacts the logs
//	mirror.go     syncs the logs, and follows the log start offsets (early*.go)
//	report.go     writes the status, logs problems (problem_log.go), and notices when the mirror has caught up (up_to_date.go)
//	incomplete.go lists the topics that no run has had all of
//	bucket*.go    commit states, if the directory is in a bucket. The commits of groups then wait for their records (held*.go)
//
// If a replica fails, it leaves its fetcher, and is assigned again with later metadata. The logs themselves tell
// where to continue, so a start after a crash is like any other.
//
// The other files:
//
//	compare.go    checks that a leader has the log that was copied; by_name.go replaces topic IDs in a cluster without them
//	overtaken.go  a leader's log starts after the copy's end; missed.go and tombstones.go note what the copy lacks then
//	gate.go       pauses the changes of files for a bucket's state; refill.go makes a state wait for logs that are too short
//	problems.go   errors that partitions have in common; outage.go and notices.go have special ones
//	upload*.go    an Upload, which copies a stopped mirror from a directory to a bucket
package mirror

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/base/byterate"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/kafka/quota"
	"klogfs/internal/source/status"
	"klogfs/logstore"
	"klogfs/logstore/partition"
)

// Cluster has the methods of cluster.Client that a mirror needs.
type Cluster interface {
	ID() string
	Connect(b cluster.Broker, connections int)
	TakeListing() *cluster.Listing
	Metadata(context.Context) (cluster.Metadata, error)
	FindTopics(context.Context, cluster.Broker, []string) (map[string]cluster.Topic, error)
	TopicConfigs(ctx context.Context, names []string, found func(string, cluster.TopicConfig)) error
	ReadSettings(ctx context.Context, s *cluster.Settings, failed map[string]error)
	LogEnds(ctx context.Context, b cluster.Broker, epochs map[naming.TopicPartition]int32) map[naming.TopicPartition]cluster.LogEnd
	NewSession(cluster.Broker) cluster.Session
	AllVisibleGroups(context.Context) ([]cluster.GroupSummary, error)
	CheckListsAllGroups(context.Context) error
	Subscriptions(context.Context, []cluster.GroupSummary) map[string]cluster.Subscription
	CommitsOfEach(ctx context.Context, groups []string) map[string]cluster.GroupCommits
	AllGroupsACL() string
	Quotas() quota.List
}

// Options configure a mirror.
type Options struct {
	Topics status.Selection
	// Once ends Run when the mirror has caught up, or when it has made no progress for Timeout.
	Once    bool
	Timeout time.Duration
	// Rate limits the bytes that are fetched per second. 0 means no limit.
	Rate int64
	// AllowMissingSettings lets the mirror catch up although the cluster doesn't tell the settings of some topics.
	AllowMissingSettings bool
	// CompactNow has patterns of topics whose copies don't wait if they have become compacted.
	CompactNow []string
	// RestoreTarget has the arguments with which klogfs restore reaches the cluster, for messages.
	RestoreTarget string
	// Quiet leaves out the warnings that a good run has each time on some clusters.
	Quiet bool
	// Bucket is set if the store is on its Disk. Run aborts it in the end.
	Bucket *Bucket
	Log    *slog.Logger
}

// Mirror follows a cluster.
type Mirror struct {
	cluster Cluster
	store   *logstore.Mirror
	opts    Options
	limit   byterate.Limit
	started time.Time
	poller  *poller
	// bucket is nil for a mirror in a directory. Then nothing closes the gate.
	bucket  *committer
	gate    gate
	refills refills
	// unknownSince has the time of the first commit for each committedTo that had no replica.
	unknownSince sync.Map

	// topics is nil until the metadata was read. It is replaced, never changed.
	topics   atomic.Pointer[topicSet]
	failures failures
	early    earlyDeletions
	upToDate upToDate
	unsaved  unsavedSettings
	// incomplete has the topics that no run has had all of.
	incomplete *incompleteTopics
	// missedTopics has the topics of which this run has missed records.
	missedTopics sync.Map
	// clock stands still while a request waits for a quota.
	clock timelimit.Clock
	// seenConfigs has the settings that were read last, for the topics that are fetched by name.
	seenConfigs sync.Map
	// truncating is locked for reading during a truncation, and for writing while log start offsets are applied. An
	// offset of the history before the truncation must not delete records of the one after it.
	truncating sync.RWMutex

	// closing counts the fetch sessions that are being closed.
	closing sync.WaitGroup

	// outdated asks for new metadata, and advanced for a look at whether the mirror has caught up.
	outdated, advanced signal
	caughtUp           chan struct{}

	copiedBytes, copiedOffsets, missed, truncated atomic.Int64
	// committed is when a single run fetched its last commits, as the time since started. It needs all records up to
	// then, so that no group is ahead of them. It stays 0 with a bucket, where commits wait for their records.
	committed atomic.Int64
	// steps grows with all progress, and pacing is set whenever Options.Rate or a quota holds it up.
	steps  atomic.Int64
	pacing atomic.Bool
	// settingsRead is nil, or status.Status.SettingsRead.
	settingsRead atomic.Pointer[time.Time]
	// described is set once a run has tried to write layout.ClusterFile, which a restore needs.
	described atomic.Bool
}

// New returns a mirror that copies a cluster to a store.
func New(c Cluster, store *logstore.Mirror, opts Options) *Mirror {
	m := &Mirror{
		cluster: &identified{Cluster: c, store: store, log: opts.notices()}, store: store, opts: opts, limit: byterate.New(opts.Rate), started: time.Now(),
		outdated: newSignal(), advanced: newSignal(), caughtUp: make(chan struct{}), gate: newGate(),
	}
	m.poller = newPoller(m)
	m.incomplete = newIncompleteTopics(store)
	last := m.lastStatus()
	m.upToDate.resume(last)
	if opts.Bucket != nil {
		m.bucket = newCommitter(m, opts.Bucket, last)
		m.bucket.observe()
	}
	return m
}

// CaughtUp returns a channel that is closed when all records were copied that the cluster had at the start.
func (m *Mirror) CaughtUp() <-chan struct{} {
	if m.bucket != nil {
		return m.bucket.caughtUp
	}
	return m.caughtUp
}

// Run copies the cluster until the context ends, and returns its error. With Options.Once, it returns nil when the
// mirror has caught up. It waits while the disk is full, and returns ENOSPC only if the store must be opened again.
// Other errors mean that waiting won't help. Run can be called only once.
func (m *Mirror) Run(ctx context.Context) error {
	if m.bucket != nil {
		return m.bucket.run(ctx)
	}
	return cmp.Or(m.copyCluster(ctx), m.writeStatus(false))
}

// copyCluster is like Run, but leaves the last status to the caller.
func (m *Mirror) copyCluster(ctx context.Context) error {
	ctx = timelimit.WithClock(ctx, &m.clock)
	g, running := errgroup.WithContext(ctx)
	topics, describer := newTopicFollower(m), newDescriber(m)
	g.Go(func() error { return topics.run(running) })
	g.Go(func() error { return describer.run(running) })
	g.Go(func() error { return m.poller.run(running) })
	g.Go(func() error { return m.maintain(running) })
	g.Go(func() error { return m.report(running) })
	if m.bucket != nil {
		g.Go(func() error { return m.bucket.keepUp(running) })
		g.Go(func() error { return m.bucket.keepTidy(running) })
		context.AfterFunc(running, func() { m.bucket.noteEnd(context.Cause(running)) })
	}
	err := g.Wait()
	defer m.closing.Wait()
	m.logNotices(true)
	if end := (*finished)(nil); errors.As(err, &end) {
		err = m.finish(ctx, describer, end)
	}
	describer.warnOfPending()
	return err
}

// finish completes a single run that can copy nothing more.
func (m *Mirror) finish(ctx context.Context, d *describer, end *finished) error {
	deleting := m.followLogStarts()
	var syncing errgroup.Group
	syncing.Go(m.sync) // during the round trips for the settings
	describing := d.finish(ctx)
	firstSync := syncing.Wait()
	lastSync := m.sync() // for what the describer has changed
	err := cmp.Or(end.failure, deleting, describing, firstSync, lastSync)
	upkeep := m.bucket.finishUpkeep(ctx)
	if err != nil {
		if unsaved := m.settingsProblem(); end.failure != nil && unsaved != nil {
			m.opts.Log.Warn(incomplete, slog.Any("cause", unsaved))
		}
		return err
	}
	for _, task := range []string{deleteTask, syncTask, configTask, metadataTask} {
		m.failures.set(task, nil)
	}
	m.upToDate.advance(end.last)
	close(m.caughtUp)
	return upkeep
}

// maintain syncs the logs and deletes what the leaders have deleted.
func (m *Mirror) maintain(ctx context.Context) error {
	for sleep(ctx, m.interval(), nil) {
		err := m.sync()
		if errors.Is(err, partition.ErrOffline) {
			return err
		}
		m.failures.set(syncTask, err)
		m.failures.set(deleteTask, m.followLogStarts())
	}
	return ctx.Err()
}

// These are the names in problems of the periodic tasks that finish repeats.
const (
	deleteTask   = "delete records"
	syncTask     = "sync"
	configTask   = "save the configuration"
	metadataTask = "read the metadata"
)

func (m *Mirror) followLogStarts() error {
	m.truncating.Lock()
	defer m.truncating.Unlock()
	starts := map[*partition.Log]int64{}
	for r := range m.topics.Load().replicas {
		if start := r.leaderStart.Load(); start > r.log.LogStartOffset() || r.log.HasDeletedSegments() {
			starts[r.log] = start
		}
	}
	return m.deleteBelow(starts)
}

// interval returns the time between two runs of a task that looks at all partitions. It grows with their number, so
// that such tasks need the same small share of a core.
func (m *Mirror) interval() time.Duration {
	const perPartition = 500 * time.Microsecond
	return min(max(time.Duration(m.Partitions())*perPartition, time.Second), 15*time.Second)
}

// signal wakes a goroutine. Signals that it hasn't received yet count as one.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// sleep waits for some time, or for a signal if it isn't nil. It returns false if the context has ended.
func sleep(ctx context.Context, d time.Duration, wake signal) bool {
	select {
	case <-ctx.Done():
	case <-wake:
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
