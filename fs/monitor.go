package fs

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/mirror/status"
	"klogfs/internal/source/activity"
	"klogfs/logstore"
)

// Monitor takes samples of a store, which needn't be mounted. It changes nothing, and measures no views. It is safe for
// concurrent use.
type Monitor struct {
	store   Store
	started time.Time
	mirror  *status.Reader // nil unless the store is a mirror

	reading singleflight.Group
	commits atomic.Pointer[allCommits] // nil until they were read
}

// sampled is the part of a Store that only a Monitor uses.
type sampled interface {
	// sample fills in what the store knows, without commits. It returns when it has read the ends of the logs.
	sample(ctx context.Context, s *activity.Sample) time.Time
	// allCommits returns the offsets of all groups. After an error, it may return some of them.
	allCommits(ctx context.Context) (map[string]map[logstore.TopicPartition]int64, error)
}

// allCommits has the commits for each partition, sorted by group.
type allCommits struct {
	of   map[logstore.TopicPartition][]activity.Commit
	err  error
	read time.Time
}

// NewMonitor returns a Monitor of a store.
func NewMonitor(store Store) *Monitor {
	m := &Monitor{store: store, started: time.Now()}
	if s, ok := store.(storeStatus); ok && s.IsMirror() {
		m.mirror = &status.Reader{Dir: store.LogDirs()[0]}
	}
	return m
}

// Sample returns the state of all partitions. It returns an error only if the context ends: what is wrong with the
// store is part of the sample.
func (m *Monitor) Sample(ctx context.Context) (*activity.Sample, error) {
	commits := m.readCommits(ctx) // first, so that none is beyond the end of its log
	s := &activity.Sample{Started: m.started, Partitions: []activity.Partition{}}
	s.Elapsed = m.store.sample(ctx, s).Sub(m.started)
	if commits != nil {
		commits.addTo(s)
	}
	if m.mirror != nil {
		addMirror(s, m.mirror.Read())
	}
	return s, ctx.Err()
}

// readCommits returns the commits of all groups. If they take long to read, as they do after a start, it returns
// those of a recent call, or nil, and the reading continues.
func (m *Monitor) readCommits(ctx context.Context) *allCommits {
	const maxAge = 5 * time.Second
	patience := 500 * time.Millisecond
	// Old commits would show a lag that doesn't exist. If samples are rare, each must wait for its own.
	if old := m.commits.Load(); old != nil && len(old.of) > 0 && time.Since(old.read) > maxAge {
		m.commits.CompareAndSwap(old, nil)
		patience = maxAge
	}
	done := m.reading.DoChan("", func() (any, error) {
		m.updateCommits()
		return nil, nil
	})
	select {
	case <-done:
	case <-ctx.Done():
	case <-time.After(timelimit.Of(patience)):
	}
	return m.commits.Load()
}

// updateCommits runs outside of any request, where a panic would end the mount.
func (m *Monitor) updateCommits() {
	defer func() {
		if cause := recover(); cause != nil {
			m.commits.Store(&allCommits{nil, fmt.Errorf("bug in klogfs: %v", cause), time.Now()})
		}
	}()
	byGroup, err := m.store.allCommits(context.Background()) // closing the store ends this
	m.commits.Store(&allCommits{byPartition(byGroup), err, time.Now()})
}

func byPartition(byGroup map[string]map[logstore.TopicPartition]int64) map[logstore.TopicPartition][]activity.Commit {
	all := map[logstore.TopicPartition][]activity.Commit{}
	for group, offsets := range byGroup {
		for tp, offset := range offsets {
			all[tp] = append(all[tp], activity.Commit{Group: group, Offset: offset})
		}
	}
	for _, commits := range all {
		slices.SortFunc(commits, func(a, b activity.Commit) int { return strings.Compare(a.Group, b.Group) })
	}
	return all
}

func (c *allCommits) addTo(s *activity.Sample) {
	s.HasCommits, s.CommitsAge = c.err == nil || len(c.of) > 0, s.Elapsed-c.read.Sub(s.Started)
	if c.err != nil {
		s.Problems = append(s.Problems, "read consumer groups: "+c.err.Error())
	}
	for i := range s.Partitions {
		p := &s.Partitions[i]
		p.Commits = c.of[logstore.TopicPartition{Topic: p.Topic, Partition: p.Number}]
	}
}

func addMirror(s *activity.Sample, mirror *status.Status) {
	s.Kind, s.Mirror = activity.Mirror, &mirror.Summary
	for i := range s.Partitions {
		p := &s.Partitions[i]
		if copied, ok := mirror.Partitions[logstore.TopicPartition{Topic: p.Topic, Partition: p.Number}.String()]; ok {
			p.Mirror = &copied
		}
	}
}
