package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
	"klogfs/logstore/txn"
)

// fakeGroups is what the coordinators of a fakeCluster know.
type fakeGroups struct {
	groups map[string]*fakeGroup
	// listErr is the error of listing the groups.
	listErr error
	// hidesGroups is the result of CheckListsAllGroups.
	hidesGroups error
	// polls counts the lists, and afterAnswer is called after each answer with offsets.
	polls       int
	afterAnswer func()
	// listDelay is how long a list takes. It can't change while the mirror runs.
	listDelay time.Duration
}

type fakeGroup struct {
	commits  map[naming.TopicPartition]cluster.Commit
	unlisted bool
	err      error
	protocol string
	cluster.Subscription
	descriptions int
}

func (*fakeCluster) AllGroupsACL() string { return "allow Describe on all groups" }

func (c *fakeCluster) AllVisibleGroups(context.Context) (all []cluster.GroupSummary, _ error) {
	time.Sleep(c.listDelay) // in simulated time
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.polls++; c.listErr != nil {
		return nil, c.listErr
	}
	for name, g := range c.groups {
		summary := cluster.GroupSummary{Name: name, Protocol: g.protocol, State: cluster.EmptyState}
		if g.Members > 0 {
			summary.State = "Stable"
		}
		if !g.unlisted {
			all = append(all, summary)
		}
	}
	return all, nil
}

func (c *fakeCluster) CheckListsAllGroups(context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.hidesGroups
}

func (c *fakeCluster) Subscriptions(_ context.Context, groups []cluster.GroupSummary) map[string]cluster.Subscription {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := map[string]cluster.Subscription{}
	for _, listed := range groups {
		if g := c.groups[listed.Name]; g != nil {
			g.descriptions++
			all[listed.Name] = cluster.Subscription{Members: g.Members, Topics: slices.Clone(g.Topics), Err: g.Err}
		}
	}
	return all
}

// CommitsOfEach leaves out the topics that the user may not describe, as Kafka does.
func (c *fakeCluster) CommitsOfEach(_ context.Context, names []string) map[string]cluster.GroupCommits {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := map[string]cluster.GroupCommits{}
	for _, name := range names {
		switch g := c.groups[name]; {
		case g == nil:
			all[name] = cluster.GroupCommits{}
		case g.err != nil:
			all[name] = cluster.GroupCommits{Err: g.err}
		default:
			commits := maps.Clone(g.commits)
			maps.DeleteFunc(commits, func(tp naming.TopicPartition, _ cluster.Commit) bool {
				return c.topics[tp.Topic] == nil || c.topics[tp.Topic].hidden != nil
			})
			all[name] = cluster.GroupCommits{Commits: commits}
		}
	}
	if c.afterAnswer != nil {
		c.afterAnswer()
	}
	return all
}

// createGroupsTopic creates __consumer_offsets with two partitions.
func (w *world) createGroupsTopic() *fakeTopic {
	w.create(naming.GroupsTopic, "cleanup.policy", "compact", "segment.bytes", "100000")
	t := w.topics[naming.GroupsTopic]
	t.logs = append(t.logs, newFakeLog())
	return t
}

// denyReading sets the error of all fetches from the topic.
func (t *fakeTopic) denyReading(err error) {
	for _, l := range t.logs {
		l.err = err
	}
}

// commit commits an offset for the first partition of a topic. Like older brokers, it stores no topic ID.
func (w *world) commit(group, topic string, offset int64) {
	if w.groups == nil {
		w.groups = map[string]*fakeGroup{}
	}
	if w.groups[group] == nil {
		w.groups[group] = &fakeGroup{commits: map[naming.TopicPartition]cluster.Commit{}}
	}
	w.groups[group].commits[naming.TopicPartition{Topic: topic}] = cluster.Commit{Offset: offset, LeaderEpoch: -1}
	w.appendCommit(batch.BuilderOptions{}, coordinator.OffsetCommit{Group: group, Topic: topic, Offset: offset, LeaderEpoch: -1})
}

// appendCommit appends a record to __consumer_offsets, if the cluster has that topic.
func (w *world) appendCommit(opts batch.BuilderOptions, c coordinator.OffsetCommit) {
	if t := w.topics[naming.GroupsTopic]; t != nil {
		raw := testbatch.New(w.t, opts, func(b *batch.Builder) { b.Append(time.Now().UnixMilli(), c.Key(), c.Value(), nil) })
		t.logs[coordinator.PartitionFor(c.Group, int32(len(t.logs)))].append(raw, "", "")
	}
}

// deleteOffsets deletes the offsets of a group, or of a topic.
func (w *world) deleteOffsets(group, topic string) {
	for name, g := range w.groups {
		for tp := range g.commits {
			if name == group || tp.Topic == topic {
				delete(g.commits, tp)
				w.appendCommit(batch.BuilderOptions{}, tombstone(name, tp))
			}
		}
	}
	delete(w.groups, group)
}

// open calls a function with a log directory, as another process sees it.
func (w *world) open(dir string, f func(*logstore.Store)) {
	w.t.Helper()
	s, err := logstore.Open([]string{dir}, logstore.Options{Disk: w.disk, ByHand: true, Isolation: txn.ReadUncommitted})
	w.must(err)
	defer s.Close()
	f(s)
}

// checkGroups compares the offsets in a log directory with sorted words like group:topic=offset.
func (w *world) checkGroups(dir, want string) {
	w.t.Helper()
	var got []string
	w.open(dir, func(s *logstore.Store) {
		all, err := s.GroupOffsets()
		w.must(err)
		for group, offsets := range all {
			for tp, offset := range offsets {
				got = append(got, fmt.Sprintf("%s:%s=%d", group, tp.Topic, offset))
			}
		}
	})
	if slices.Sort(got); strings.Join(got, " ") != want {
		w.t.Errorf("%s has the offsets %s, want [%s]", dir, got, want)
	}
}

// commitsOf returns the records of a group in a log directory. Their CommitTimestamp is that of the record.
func (w *world) commitsOf(dir, group string) (all []coordinator.OffsetCommit) {
	w.t.Helper()
	w.open(dir, func(s *logstore.Store) {
		for _, p := range s.Partitions() {
			for r, err := range p.Records(0) {
				w.must(err)
				if c, ok := coordinator.ParseOffsetCommit(r.Key, r.Value); ok && c.Group == group {
					c.CommitTimestamp = r.Timestamp
					all = append(all, c)
				}
			}
		}
	})
	return all
}

// checkHistory compares the records of a group with offsets, and "-" for tombstones.
func (w *world) checkHistory(dir, group, want string) {
	w.t.Helper()
	var got []string
	for _, c := range w.commitsOf(dir, group) {
		if got = append(got, fmt.Sprint(c.Offset)); c.Tombstone {
			got[len(got)-1] = "-"
		}
	}
	if strings.Join(got, " ") != want {
		w.t.Errorf("%s has the history %s for %s, want [%s]", dir, got, group, want)
	}
}

// checkPolled checks whether the __consumer_offsets of the mirror is its own.
func (w *world) checkPolled(want bool) {
	w.t.Helper()
	w.read(dir, naming.GroupsTopic+"-1", func(p *logstore.Partition) {
		if id := p.TopicID(); strings.HasPrefix(id, backup.PolledPrefix) != want || layout.FormatUUID(layout.ParseUUID(id)) != id {
			w.t.Errorf("%s has the ID %s", p.Name(), id)
		}
	})
}

// crashAtEachStep runs a test again and again. Each time, its call of crash kills a single run after more operations of the
// disk, until that run succeeds.
func crashAtEachStep(t *testing.T, test func(w *world, crash func())) {
	stride := 7
	if testing.Short() {
		stride = 29
	}
	for steps, done := 0, false; !done && !t.Failed(); steps += stride {
		simulate(t, func(w *world) {
			test(w, func() {
				last := w.disk.Ops() + steps
				w.disk.Fail(func(op memdisk.Op) error {
					if op.Number > last {
						return memdisk.ErrStopped
					}
					return nil
				})
				if store, err := logstore.OpenMirror(dir, logstore.MirrorOptions{ClusterID: w.ID(), Disk: w.disk, Log: w.opts.Log}); err == nil {
					opts := w.opts
					opts.Once, opts.Timeout = true, 3*time.Second
					ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
					defer cancel()
					if err = errors.Join(New(w.fakeCluster, store, opts).Run(ctx), store.Close()); errors.Is(err, context.DeadlineExceeded) {
						w.t.Error("the mirror doesn't end")
					}
					done = err == nil
				}
				if steps%2 == 0 {
					w.disk = w.disk.Kill()
				} else {
					w.disk = w.disk.Crash(rand.New(rand.NewPCG(uint64(steps), fixture.Seed())))
				}
			})
			if w.t.Failed() {
				w.t.Logf("crashed after %d steps", steps)
			}
		})
	}
}
