package activity

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/logstore"
)

// A Monitor takes the samples of a store. It is safe for concurrent use.
type Monitor struct {
	Started time.Time
	// Logs fills in what the store knows, without commits. It returns the time at which it has read the ends of the logs.
	Logs func(context.Context, *Sample) time.Time
	// Commits returns the offsets of all groups. After an error, it may return some of them.
	Commits func(context.Context) (map[string]map[logstore.TopicPartition]int64, error)

	reading timelimit.Task
	commits atomic.Pointer[allCommits] // nil until they were read
}

// allCommits has the commits for each partition, sorted by group.
type allCommits struct {
	of   map[logstore.TopicPartition][]Commit
	err  error
	read time.Time
}

// Sample returns the state of all partitions. It returns an error only if the context ends: what is wrong with the
// store is part of the sample.
func (m *Monitor) Sample(ctx context.Context) (*Sample, error) {
	commits := m.readCommits(ctx) // first, so that none is beyond the end of its log
	s := &Sample{Started: m.Started, Partitions: []Partition{}}
	s.Elapsed = m.Logs(ctx, s).Sub(m.Started)
	if commits != nil {
		commits.addTo(s)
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
	done, _ := m.reading.Start(time.Now(), m.updateCommits)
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
	byGroup, err := m.Commits(context.Background()) // closing the store ends this
	m.commits.Store(&allCommits{byPartition(byGroup), err, time.Now()})
}

func byPartition(byGroup map[string]map[logstore.TopicPartition]int64) map[logstore.TopicPartition][]Commit {
	all := map[logstore.TopicPartition][]Commit{}
	for group, offsets := range byGroup {
		for tp, offset := range offsets {
			all[tp] = append(all[tp], Commit{Group: group, Offset: offset})
		}
	}
	for _, commits := range all {
		slices.SortFunc(commits, func(a, b Commit) int { return strings.Compare(a.Group, b.Group) })
	}
	return all
}

func (c *allCommits) addTo(s *Sample) {
	s.HasCommits, s.CommitsAge = c.err == nil || len(c.of) > 0, s.Elapsed-c.read.Sub(s.Started)
	if c.err != nil {
		s.Problems = append(s.Problems, "read consumer groups: "+c.err.Error())
	}
	for i := range s.Partitions {
		p := &s.Partitions[i]
		p.Commits = c.of[logstore.TopicPartition{Topic: p.Topic, Partition: p.Number}]
	}
}
