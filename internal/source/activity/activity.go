// Package activity describes the state of all partitions of a store at one moment. A mount serves that as JSON, and
// klogfs top computes rates from the difference between two samples.
package activity

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/kafka/quota"
	"klogfs/internal/source/status"
	"klogfs/logstore/partition"
)

// Unknown stands for a number that a store can't tell.
const Unknown = -1

// Kind is the kind of a store.
type Kind string

// The kinds of stores.
const (
	// Store is a store that the sampling process writes to.
	Store Kind = "store"
	// LogDir is a log directory of a broker or of klogfs that is only read.
	LogDir  Kind = "log directory"
	Mirror  Kind = "mirror"
	Cluster Kind = "cluster"
	// Serve is klogfs serve, seen as a cluster.
	Serve Kind = "klogfs serve"
)

// Sample is the state of a store.
type Sample struct {
	Kind Kind `json:"kind"`
	// Mounted reports whether the sample comes from a mount.
	Mounted bool `json:"mounted"`
	// Started tells processes apart: counters and IDs can be compared only if it is equal. Elapsed is the time
	// since then on a clock that is never set.
	Started time.Time     `json:"started"`
	Elapsed time.Duration `json:"elapsedNanoseconds"`
	// HasCommits is false while the commits of the consumer groups are unknown. CommitsAge is how much
	// earlier than the logs they were read.
	HasCommits bool            `json:"hasCommits"`
	CommitsAge time.Duration   `json:"commitsAgeNanoseconds"`
	Cleaner    *Cleaner        `json:"cleaner,omitempty"`
	Mirror     *status.Summary `json:"mirror,omitempty"`
	Endpoint   *Endpoint       `json:"endpoint,omitempty"`
	// Problems has what is wrong with the store as a whole.
	Problems []string `json:"problems,omitempty"`
	// Quotas has those that a cluster has enforced.
	Quotas quota.List `json:"quotas,omitempty"`
	// Partitions is sorted by topic and number.
	Partitions []Partition `json:"partitions"`
}

// CountsReads reports whether the partitions have ReadRecords and ReadBytes.
func (s *Sample) CountsReads() bool { return s.Mounted || s.Endpoint != nil }

// Cleaner is what the cleaner of a Store has done since the start.
type Cleaner struct {
	Passes     int64 `json:"passes"`
	FreedBytes int64 `json:"freedBytes"`
}

// Partition is the state of a partition.
type Partition struct {
	Topic  string `json:"topic"`
	Number int32  `json:"partition,omitzero"`
	// ID changes if the partition is deleted and created again.
	ID uint32 `json:"id"`
	// End is the log end offset or, in a cluster, the high watermark. Bytes is the size of the log, and AddedBytes
	// counts the bytes that were appended to it. Each can be Unknown.
	End        int64 `json:"end,omitzero"`
	Bytes      int64 `json:"bytes,omitzero"`
	AddedBytes int64 `json:"addedBytes,omitzero"`
	// ReadRecords and ReadBytes count what programs have read through the mount since the first sample, or from
	// klogfs serve since its start.
	ReadRecords int64    `json:"readRecords,omitzero"`
	ReadBytes   int64    `json:"readBytes,omitzero"`
	Commits     []Commit `json:"commits,omitempty"`

	// Recovery is set while the log is being opened.
	Recovery *partition.Progress `json:"recovery,omitempty"`
	// Cleaning is set while the cleaner works on the log. CleanedTo is the offset below which it is compacted.
	Cleaning  bool  `json:"cleaning,omitzero"`
	CleanedTo int64 `json:"cleanedTo,omitzero"`
	// These are the same as in the partition's status.json.
	Uncleanable    string            `json:"uncleanable,omitzero"`
	Offline        string            `json:"offline,omitzero"`
	CorruptBatches int               `json:"corruptBatches,omitzero"`
	Mirror         *status.Partition `json:"mirror,omitempty"`
}

// Commit is the offset that a consumer group has committed.
type Commit struct {
	Group  string `json:"group"`
	Offset int64  `json:"offset"`
}

// Record is the beginning of a record.
type Record struct {
	Offset int64 `json:"offset"`
	// Timestamp is in milliseconds since 1970, −1 for none.
	Timestamp int64 `json:"timestamp"`
	// Key and Value have at most MaxPreview bytes, and are nil for null. ValueBytes is the size of the whole value.
	Key        []byte `json:"key"`
	Value      []byte `json:"value"`
	ValueBytes int64  `json:"valueBytes"`
	// Error is the reason if the record wasn't read.
	Error string `json:"error,omitzero"`
}

// MaxPreview is how many bytes of a key or a value a Record has.
const MaxPreview = 256

// A Monitor takes the samples of a store. It is safe for concurrent use.
type Monitor struct {
	Started time.Time
	// Logs fills in what the store knows, without commits. It returns the time at which it has read the ends of the logs.
	Logs func(context.Context, *Sample) time.Time
	// Commits returns the offsets of all groups. After an error, it may return some of them.
	Commits func(context.Context) (map[string]map[naming.TopicPartition]int64, error)

	reading timelimit.Task
	commits atomic.Pointer[allCommits] // nil until they were read
}

// allCommits has the commits for each partition, sorted by group.
type allCommits struct {
	of   map[naming.TopicPartition][]Commit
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
	if done == nil { // another sample has just read them
		return m.commits.Load()
	}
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

func byPartition(byGroup map[string]map[naming.TopicPartition]int64) map[naming.TopicPartition][]Commit {
	all := map[naming.TopicPartition][]Commit{}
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
		p.Commits = c.of[naming.TopicPartition{Topic: p.Topic, Partition: p.Number}]
	}
}
