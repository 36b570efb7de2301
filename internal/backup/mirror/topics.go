package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"klogfs/internal/backup"
	"klogfs/internal/base/location"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/status"
	"klogfs/logstore/layout"
)

// ErrRebuilt is returned if a cluster has its old ID, but not its old data. To follow it would empty the copy just
// when it is needed.
var ErrRebuilt = errors.New("the cluster seems to have been rebuilt: it no longer has its " + naming.GroupsTopic)

// errNoTopic is the problem of a pattern in Selection.Include that matches nothing.
var errNoTopic = errors.New("the cluster has no such topic, or the user has no ACL to describe it")

// topicSet is the topics that are being copied.
type topicSet struct {
	byName map[string]topic
	// failed has the reasons why topics can't be followed, by their names or patterns.
	failed              map[string]error
	partitions, brokers int
	// listed is when the cluster was asked for its topics.
	listed time.Time
}

type topic struct {
	cluster.Topic
	replicas []*replica
}

// replicas iterates over all replicas. The set may be nil.
func (s *topicSet) replicas(yield func(*replica) bool) {
	if s == nil {
		return
	}
	for _, t := range s.byName {
		for _, r := range t.replicas {
			if !yield(r) {
				return
			}
		}
	}
}

// topicFollower makes the topics of the store agree with the metadata of the cluster. Only one goroutine uses it.
type topicFollower struct {
	*Mirror
	// next is the set that is being built.
	next     *topicSet
	fetchers map[cluster.Broker]*fetcher
	fetching sync.WaitGroup
	// complete has replica.complete of the last run, by the name of the partition.
	complete map[string]time.Time
	// vouched has the logs that no group of the last run's state is ahead of, until they have a replica.
	vouched map[string]bool
	// initial has replica.initial for the partitions that have no replica yet. It is nil until the metadata was read.
	initial map[naming.TopicPartition]bool
	// emptied has the result of emptiedTopics, until these topics are recorded as incomplete.
	emptied []string
	// existed has the last time at which the metadata of this run had a topic of the store, by its name.
	existed map[string]time.Time
	// historyRead has the offsets up to which readHistories has ever got, by the number of the partition.
	historyRead map[int]int64
	// asked is when the metadata was asked for that is being applied.
	asked  time.Time
	source groupsSource
}

func newTopicFollower(m *Mirror) *topicFollower {
	return &topicFollower{
		Mirror: m, next: &topicSet{byName: map[string]topic{}}, fetchers: map[cluster.Broker]*fetcher{},
		complete: m.lastComplete(), vouched: logsWithAllRecords(m.upToDate.lastRun()), existed: map[string]time.Time{},
		historyRead: map[int]int64{}, emptied: emptiedTopics(m.store, m.upToDate.lastRun()),
	}
}

func (f *topicFollower) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer f.fetching.Wait()
	defer cancel()
	f.logUnselected()
	for {
		err := f.update(ctx)
		if errors.Is(err, cluster.ErrOtherCluster) || errors.Is(err, ErrRebuilt) {
			return err
		}
		if ctx.Err() == nil {
			f.failures.set(metadataTask, err)
		}
		least := f.interval() / 10
		if f.opts.Once && f.expectsCommitsSoon() { // the last records wait for the next update
			least /= 10
		}
		if !sleep(ctx, least, nil) || !sleep(ctx, f.interval()-least, f.outdated) {
			return ctx.Err()
		}
	}
}

// update reads the metadata and applies it.
func (f *topicFollower) update(ctx context.Context) error {
	meta, err := f.readMetadata(ctx)
	if err != nil {
		return err
	}
	if f.initial == nil {
		f.connect(meta)
		f.initial = initialPartitions(f.upToDate.lastRun(), meta)
	}
	listed := slices.Collect(maps.Keys(meta.Topics))
	f.next = &topicSet{byName: maps.Clone(f.next.byName), failed: map[string]error{}, brokers: len(meta.Brokers), listed: f.asked}
	if err := f.checkNotRebuilt(ctx, meta); err != nil {
		return err
	}
	f.chooseGroupsSource(ctx, meta)
	maps.DeleteFunc(meta.Topics, func(name string, _ cluster.Topic) bool { return !f.copies(name) })
	f.removeDeleted(ctx, meta)
	groupsErr := f.resumeCopyingGroups()
	if groupsErr != nil {
		delete(meta.Topics, naming.GroupsTopic)
	}
	f.listIncomplete(meta)
	f.addNew(ctx, meta)
	f.addFailed()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err := cmp.Or(groupsErr, f.groupsTopicProblem()); err != nil {
		f.next.failed[naming.GroupsTopic] = err
	}
	for _, pattern := range backup.Unmatched(f.opts.Topics.Include, listed) {
		if f.next.failed[pattern] == nil {
			f.next.failed[pattern] = errNoTopic
		}
	}
	if len(meta.Topics)+len(f.next.failed) == 0 && len(f.opts.Topics.Exclude) > 0 {
		f.next.failed["topics that aren't excluded"] = errNoTopic
	}
	f.upToDate.checkCovers(f.next)
	f.assign(ctx, meta.Brokers)
	f.topics.Store(f.next)
	f.advanced.send()
	if s := f.poller.current(); s.isWaiting() && s.err == nil && !s.holds {
		f.poller.wake.send()
	}
	return nil
}

// copies reports whether a topic of the cluster should be copied.
func (f *topicFollower) copies(name string) bool {
	return f.opts.Topics.Has(name) && (name != naming.GroupsTopic || f.source.obstacle == nil)
}

// stopCopying removes the replicas of a topic. They no longer change their logs.
func (f *topicFollower) stopCopying(name string, reason error) {
	for _, r := range f.next.byName[name].replicas {
		r.suspend(reason)
		f.refills.forget(r)
	}
	delete(f.next.byName, name)
}

// checkNotRebuilt returns ErrRebuilt if the cluster has lost its __consumer_offsets, unless that is excluded by its
// name. It returns another error as long as that is in doubt. Without an ACL on that topic it can't tell, and returns nil.
func (f *topicFollower) checkNotRebuilt(ctx context.Context, meta cluster.Metadata) error {
	const name = naming.GroupsTopic
	id, current := f.store.GroupsTopicID(), meta.Topics[name].ID
	switch {
	case id == current:
		return nil
	case id == "" || slices.Contains(f.opts.Topics.Exclude, name):
		return f.gate.pass(func() error { return f.store.SetGroupsTopicID(current) })
	}
	failed := map[string]error{}
	if len(f.confirmDeleted(ctx, meta.Brokers, map[string]string{name: id}, failed)) > 0 {
		return ErrRebuilt
	}
	if err := failed[name]; !cluster.LacksACL(err) {
		return err
	}
	return nil
}

// removeDeleted finds out why the metadata lacks topics, and sets aside those that were deleted.
func (f *topicFollower) removeDeleted(ctx context.Context, meta cluster.Metadata) {
	missing := map[string]string{} // topic IDs by name; empty for topics that were never copied
	for _, name := range selectedByName(f.opts.Topics) {
		if _, ok := meta.Topics[name]; !ok && f.copies(name) {
			missing[name] = ""
		}
	}
	for name, id := range f.store.TopicIDs() {
		if f.copies(name) && meta.Topics[name].ID != id && (name != naming.GroupsTopic || polledID(f.store) == "") {
			missing[name] = id
		}
	}
	deleted := f.confirmDeleted(ctx, meta.Brokers, missing, f.next.failed)
	copyOffsets, release := f.offsetsOf(ctx, deleted)
	defer release()
	for _, name := range deleted {
		switch dir, err := f.setAside(name, copyOffsets); {
		case err != nil:
			f.next.failed[name] = err
		case f.store.Choices().KeepsAside() == 0:
			f.failures.set(deleteTask, f.gate.pass(f.store.DeleteExpired))
			f.opts.Log.Warn("the cluster has deleted a topic, its copy "+deletedAtOnce, slog.String("topic", name))
		default:
			f.opts.Log.Warn("the cluster has deleted a topic, its copy was set aside", slog.String("topic", name), slog.String("directory", location.Show(dir)))
		}
	}
}

// confirmDeleted returns those of some copied topics that all brokers know to be deleted. One broker isn't enough,
// because its metadata may be older than the topic. And the metadata also lacks topics that the user may not see.
// If a topic may still exist, failed gets the reason.
func (f *topicFollower) confirmDeleted(ctx context.Context, brokers map[int32]cluster.Broker, ids map[string]string, failed map[string]error) []string {
	if len(brokers) == 0 {
		return nil
	}
	names := slices.Sorted(maps.Keys(ids))
	for _, b := range brokers {
		if len(names) == 0 {
			break
		}
		found, err := f.cluster.FindTopics(ctx, b, names)
		names = slices.DeleteFunc(names, func(name string) bool {
			switch t, ok := found[name]; {
			case err != nil:
				failed[name] = err
			case !ok || t.Err == nil && t.ID == ids[name]:
				failed[name] = cluster.ErrUnknownTopic // to some brokers
			case t.Err != nil && !errors.Is(t.Err, cluster.ErrUnknownTopic):
				failed[name] = t.Err
			}
			return failed[name] != nil || ids[name] == ""
		})
	}
	return names
}

// addNew creates topics and partitions, and takes over the leaders of all.
func (f *topicFollower) addNew(ctx context.Context, meta cluster.Metadata) {
	unknown := map[string]bool{}
	for name, t := range meta.Topics {
		switch {
		case t.Err != nil:
			f.next.failed[name] = t.Err
		case f.next.failed[name] != nil:
		case f.next.byName[name].Leaders == nil:
			unknown[name] = true
		default:
			f.add(name, t, nil)
		}
	}
	// The configuration comes first, also after a restart: it tells where to roll, and whether tombstones can be missed.
	err := f.firstConfigs(ctx, slices.Sorted(maps.Keys(unknown)), func(name string, c cluster.TopicConfig) {
		if !unknown[name] || ctx.Err() != nil {
			return
		}
		delete(unknown, name)
		if err := f.addConfigured(name, meta.Topics[name], c); err != nil {
			f.next.failed[name] = err
		}
	})
	for name := range unknown {
		f.next.failed[name] = fmt.Errorf("read the configuration: %w", cmp.Or(err, cluster.ErrUnknownTopic))
	}
}

// addConfigured is like add, but first updates the configuration of a stored topic, if the user may read it.
func (f *topicFollower) addConfigured(name string, t cluster.Topic, c cluster.TopicConfig) error {
	if cluster.IsTemporary(c.Err) {
		return c.Err
	}
	settings := settingsFor(name, c)
	if c.Err == nil && f.isOwnConfig(name, topic{Topic: t}, settings) {
		if err := f.configure(name, t.ID, settings); err != nil {
			return err
		}
	}
	f.add(name, t, settings)
	return nil
}

// addFailed adds replicas without leaders for the copied topics that can't be followed, so that they have a lag.
func (f *topicFollower) addFailed() {
	if len(f.next.failed) == 0 {
		return
	}
	for name, id := range f.store.TopicIDs() {
		if f.next.failed[name] != nil && f.next.byName[name].replicas == nil {
			f.existed[name] = f.lastExisted(name) // the replicas take their times from complete
			f.add(name, cluster.Topic{ID: id}, nil)
		}
	}
}

// add adds the replicas of a topic that are missing. settings is the configuration if the store doesn't have the topic.
func (f *topicFollower) add(name string, t cluster.Topic, settings map[string]string) {
	replicas := f.next.byName[name].replicas
	if replicas == nil || len(replicas) < len(t.Leaders) {
		f.gate.Lock()
		defer f.gate.Unlock()
		mayHaveCommits := f.bucket != nil && f.hasCommits()
		stored := len(f.store.Logs(name))
		logs, err := f.store.AddTopic(name, t.ID, int32(len(t.Leaders)), settings)
		if err != nil {
			f.next.failed[name] = err
		}
		for _, log := range logs[min(len(replicas), len(logs)):] {
			if err := log.CheckUsable(); err != nil {
				f.next.failed[name] = err
				break
			}
			r := newReplica(f.Mirror, log, t.ID, f.complete[log.Name()])
			r.initial.Store(f.initial[log.TopicPartition()])
			isNew := len(replicas) >= stored // the last state may vouch for a deleted topic with this name
			if mayHaveCommits && (isNew || !f.vouched[log.Name()]) {
				f.awaitRefill(r, unknownOffset)
			}
			replicas = append(replicas, r)
			delete(f.initial, log.TopicPartition())
			delete(f.complete, log.Name())
			delete(f.vouched, log.Name())
			f.steps.Add(1)
		}
	}
	if len(replicas) == 0 {
		return
	}
	if f.next.byName[name].replicas == nil {
		f.poller.askAgain()
	}
	if f.next.byName[name] = (topic{t, replicas}); len(t.Leaders) > 0 {
		f.existed[name] = f.asked
	}
}

// assign passes each replica to the fetcher of its leader.
func (f *topicFollower) assign(ctx context.Context, brokers map[int32]cluster.Broker) {
	for _, b := range brokers {
		if f.fetchers[b] == nil {
			fetcher := newFetcher(f.Mirror, b)
			f.fetchers[b] = fetcher
			defer f.fetching.Go(func() { fetcher.run(ctx) }) // once it has all its replicas
		}
	}
	for name, t := range f.next.byName {
		f.next.partitions += len(t.replicas)
		for i, r := range t.replicas {
			var leader *fetcher
			if i < len(t.Leaders) {
				leader = f.fetchers[brokers[t.Leaders[i].ID]]
			}
			if leader != nil && r.needsLeaderEnd(t.Leaders[i].Epoch) {
				leader.askForLeaderEnd(r, t.Leaders[i].Epoch)
			}
			if leader != nil {
				r.assign(leader, t.Leaders[i].Epoch)
			} else {
				r.suspend(cmp.Or(f.next.failed[name], cluster.ErrNoLeader))
			}
		}
	}
	for _, fetcher := range f.fetchers {
		fetcher.wake.send()
	}
}

// expectsCommitsSoon reports whether the offsets of groups are missing, but will probably arrive soon.
func (f *topicFollower) expectsCommitsSoon() bool {
	replicas := f.next.byName[naming.GroupsTopic].replicas
	return f.poller.isWorthWaitingFor() || slices.ContainsFunc(replicas, (*replica).isWorthWaitingFor)
}

// selectedByName returns the selected topics that aren't given by a pattern. Only for these can the cluster be asked why it
// doesn't list them.
func selectedByName(s status.Selection) []string {
	return slices.DeleteFunc(slices.Clone(s.Include), func(name string) bool {
		return layout.ValidateTopic(name) != nil || !s.Has(name)
	})
}
