package mirror

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math"
	"slices"
	"time"

	"klogfs/internal/base/location"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
)

// The groups of a mirror come either from a copy of __consumer_offsets, or from the poller. The store's topic with that name
// belongs to one of them at a time. The topicFollower decides which.

// Reasons why __consumer_offsets isn't copied, besides cluster.ErrDenied.
var (
	errNotSelected = errors.New("it isn't selected")
	errHasHistory  = errors.New("the archive would lose the history of the offsets")
	errNotListed   = errors.New("the cluster doesn't list it")
)

// groupsSource is what a topicFollower knows about the cluster's __consumer_offsets.
type groupsSource struct {
	// obstacle is the reason why the topic isn't copied, or nil.
	obstacle error
	// describe and read have the last denials of these operations.
	describe, read denial
	// announced is set when the use of the poller was logged.
	announced bool
}

// denial is the error of a request that an ACL has denied. The zero value has none.
type denial struct {
	err   error
	retry time.Time
}

func newDenial(err error) denial { return denial{err, time.Now().Add(retryDenied)} }

// isRecent reports whether it is too early to send the request again.
func (d denial) isRecent() bool { return time.Now().Before(d.retry) }

// needsGroupsTopic reports whether the user has asked for __consumer_offsets by its name.
func (m *Mirror) needsGroupsTopic() bool {
	return slices.Contains(m.opts.Topics.Include, naming.GroupsTopic) && m.opts.Topics.Has(naming.GroupsTopic)
}

// chooseGroupsSource finds out whether __consumer_offsets can be copied. If not, it passes the store's topic to the poller.
func (f *topicFollower) chooseGroupsSource(ctx context.Context, meta cluster.Metadata) {
	const name = naming.GroupsTopic
	t, listed := meta.Topics[name]
	exists := listed
	switch s := &f.source; {
	case !listed:
		s.obstacle = f.whyNotListed(ctx, meta)
		exists = cluster.LacksACL(s.obstacle) || f.store.GroupsTopicID() != ""
	case polledID(f.store) != "" && f.store.Keep() != layout.KeepCluster && !f.needsGroupsTopic():
		s.obstacle = errHasHistory // an archive stops polling only if --topic names the topic
	case f.opts.Topics.Has(name):
		s.obstacle = f.whyNotReadable(ctx, t, meta.Brokers)
	}
	if !f.opts.Topics.Has(name) {
		f.source.obstacle = errNotSelected
	}
	if f.source.obstacle == nil {
		return
	}
	f.poller.change(func(s *pollState) { s.expectsGroups = exists })
	if !f.poller.current().on {
		f.stopCopying(name, f.source.obstacle)
		f.poller.setOn(true)
	}
	if exists && !f.source.announced {
		f.source.announced = true
		why := f.source.obstacle
		if cluster.LacksACL(why) {
			why = errors.New("the user may not read it") // no ACL needs to be added
		}
		f.opts.Log.Info("asking the coordinators for the offsets of groups, instead of copying "+name, slog.Any("cause", why))
	}
}

// whyNotListed tells a __consumer_offsets that is hidden from one that doesn't exist.
func (f *topicFollower) whyNotListed(ctx context.Context, meta cluster.Metadata) error {
	s := &f.source
	if s.describe.isRecent() {
		return s.describe.err
	}
	failed := map[string]error{}
	f.confirmDeleted(ctx, meta.Brokers, map[string]string{naming.GroupsTopic: ""}, failed)
	if err := failed[naming.GroupsTopic]; cluster.LacksACL(err) {
		s.describe, s.read = newDenial(err), denial{}
		return err
	}
	return errNotListed
}

// whyNotReadable returns the reason if the poller is needed although __consumer_offsets is listed and selected.
func (f *topicFollower) whyNotReadable(ctx context.Context, t cluster.Topic, brokers map[int32]cluster.Broker) error {
	s := &f.source
	if s.obstacle == nil && f.topics.Load() != nil { // it is being copied
		for _, r := range f.next.byName[naming.GroupsTopic].replicas {
			if err := r.aclError(); err != nil {
				s.read = newDenial(err)
				return err
			}
		}
		return nil
	}
	if s.read.isRecent() {
		return s.read.err
	}
	switch err := f.tryFetch(ctx, t, brokers); {
	case err == nil:
		s.read = denial{}
	case cluster.LacksACL(err):
		s.read = newDenial(err)
	case s.read.err == nil && polledID(f.store) != "":
		return err // what the poller has written stays until it can be replaced
	}
	return s.read.err
}

// tryFetch returns the error of a fetch from __consumer_offsets. Only that tells whether the user may read it.
func (f *topicFollower) tryFetch(ctx context.Context, t cluster.Topic, brokers map[int32]cluster.Broker) error {
	if t.Err != nil || len(t.Leaders) == 0 || slices.ContainsFunc(t.Leaders, func(l cluster.Leader) bool { return l.ID < 0 }) {
		return cmp.Or(t.Err, cluster.ErrNoLeader)
	}
	leader, ok := brokers[t.Leaders[0].ID]
	if !ok {
		return cluster.ErrNoLeader
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	session := f.cluster.NewSession(leader)
	defer session.Close()
	// No log has that offset, so the leader answers at once, and without records.
	session.Set(cluster.Partition{TopicID: layout.ParseUUID(t.ID)}, cluster.Position{
		Topic: naming.GroupsTopic, Offset: math.MaxInt64, LastEpoch: -1, LeaderEpoch: t.Leaders[0].Epoch, ByName: isByName(t),
	})
	answers, err := session.Fetch(ctx, 1)
	if err == nil && len(answers) > 0 && !errors.Is(answers[0].Err, cluster.ErrOutOfRange) {
		return answers[0].Err
	}
	return err
}

// resumeCopyingGroups takes __consumer_offsets back from the poller if it can be copied. What the poller has written is set
// aside, because its offsets aren't the leaders'.
func (f *topicFollower) resumeCopyingGroups() error {
	if !f.copies(naming.GroupsTopic) {
		return nil
	}
	if f.poller.current().on {
		f.poller.setOn(false)
	}
	f.source.announced = false
	if polledID(f.store) == "" {
		return nil
	}
	dir, err := f.setGroupsAside()
	if err == nil {
		f.opts.Log.Info("copying "+naming.GroupsTopic+" from now on, the earlier offsets of groups were set aside", slog.String("directory", location.Show(dir)))
	}
	return err
}

// groupsTopicProblem returns the reason if it is a problem that __consumer_offsets isn't copied.
func (f *topicFollower) groupsTopicProblem() error {
	err := f.source.obstacle
	switch {
	case cluster.LacksACL(err) && len(f.next.byName)+len(f.next.failed) == 0:
		return err // a user without any ACL must not get an empty copy and no error
	case !f.needsGroupsTopic():
		return nil
	case errors.Is(err, errNotListed):
		return errNoTopic
	}
	return err
}

// aclError returns the error if an ACL keeps the replica from fetching.
func (r *replica) aclError() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if cluster.LacksACL(r.err) {
		return r.err
	}
	return nil
}
