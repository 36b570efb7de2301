// Package verdict tells whether a backup is good: complete, young enough, and the same as its cluster.
// It only reads. Damage in the files is the job of package check.
//
// The backup is always read before the cluster is asked, so new records and commits can only make it seem behind. If a
// process writes to the backup, a problem counts only if it is still there after that process has had the time to follow.
package verdict

import (
	"context"
	"fmt"
	"slices"
	"time"

	"klogfs/internal/backup"
	"klogfs/internal/backup/aside"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source"
	"klogfs/logstore/partition"
)

// Options say what a good backup is.
type Options struct {
	// Medium has the backup. With LookAgain, a bucket goes on to newer states.
	Medium backup.Medium
	// Topics, unless it is empty, limits the verdict to these topics and their groups.
	Topics source.Topics
	// MaxAge, unless it is 0, is the age above which the backup is old.
	MaxAge time.Duration
	// Cluster, unless it is nil, is compared with the backup. A request may fail for Timeout.
	Cluster Cluster
	Timeout time.Duration
	// AcceptLoss passes the topics that a mirror has never had all of.
	AcceptLoss bool
	// All compares every batch, instead of a sample.
	All bool
	// LookAgain gives a process that writes to the backup the time to follow. Waiting, if set, is told when that begins.
	LookAgain bool
	Waiting   func(most time.Duration)
	// Logs, if set, returns the logs of the backup that somebody else has opened, which saves the time to open them again.
	// It may block. It can't be combined with Cluster or LookAgain, which need the logs as they are at a certain time.
	Logs func() []*partition.Log
}

// Verdict describes a backup.
type Verdict struct {
	Kind backup.Kind `json:"kind"`
	// ClusterID is empty if it is unknown.
	ClusterID string `json:"clusterId,omitempty"`
	// Topics leaves out those of Kafka's coordinators. Groups counts those with offsets.
	Topics int `json:"topics"`
	Groups int `json:"groups"`
	// OnlyTopics is Options.Topics.
	OnlyTopics []string `json:"onlyTopics,omitempty"`
	// InUse is set if a process writes to the backup, or its lock can't be read.
	InUse bool `json:"inUse"`
	// UpToDate is when a mirror last had all records. A backup without a status has the time of its NewestRecord instead.
	UpToDate     time.Time `json:"upToDate,omitzero"`
	NewestRecord time.Time `json:"newestRecord,omitzero"`
	// AgeSeconds is the time since either, or nil if both are unknown.
	AgeSeconds *float64 `json:"ageSeconds"`
	// MissedOffsets counts those that the cluster deleted before they were copied.
	MissedOffsets int64   `json:"missedOffsets"`
	SetAside      []Aside `json:"setAside"`
	// TombstonesInDoubt is as in status.Summary.
	TombstonesInDoubt []string `json:"tombstonesInDoubt,omitempty"`
	// Comparison is nil if the backup wasn't compared with a cluster.
	Comparison *Comparison `json:"comparison,omitempty"`
	findings

	// mirrorRuns is set if InUse is known to be because of a mirror.
	mirrorRuns bool
}

// Aside is a directory with records that a mirror has set aside.
type Aside struct {
	Dir    string `json:"directory"`
	Topic  string `json:"topic"`
	Reason string `json:"reason"`
	// Offsets is 0 if their number is unknown.
	Offsets int64 `json:"offsets,omitempty"`
	// Until is when the mirror begins to delete it, or zero for never.
	Until time.Time `json:"until,omitzero"`

	entry aside.Entry
}

// Comparison says how much was compared, and how far the backup is behind.
type Comparison struct {
	Partitions int   `json:"partitions"`
	Batches    int64 `json:"batches"`
	// BehindRecords counts the newer offsets of the cluster, which are in BehindPartitions.
	BehindRecords    int64 `json:"behindRecords"`
	BehindPartitions int   `json:"behindPartitions"`
	// GoneOffsets counts those after the end of the backup that the cluster has already deleted.
	GoneOffsets int64 `json:"goneOffsets"`
	// BehindGroups counts the groups that have read on since the backup.
	BehindGroups int `json:"behindGroups"`
	// LeftOut has the topics of the cluster that the mirror was told not to copy.
	LeftOut []string `json:"leftOut"`
}

// Reach returns the verdict on the backup in some log directories. With an error from the cluster, it still returns what the
// backup itself tells.
func Reach(ctx context.Context, dirs []string, opts Options) (*Verdict, error) {
	v, err := look(ctx, dirs, opts, nil)
	if err != nil || !opts.LookAgain || !v.InUse {
		return v, err
	}
	most := v.timeToFollow()
	if opts.Medium.IsBucket() {
		most += timeToCommit
	}
	deadline := time.Now().Add(most)
	if slices.ContainsFunc(v.Problems, Problem.canPass) && opts.Waiting != nil {
		opts.Waiting(most)
	}
	pauses := cluster.Backoff{First: 500 * time.Millisecond, Most: 4 * time.Second}
	for slices.ContainsFunc(v.Problems, Problem.canPass) && time.Now().Before(deadline) {
		if err := pauses.Wait(ctx); err != nil {
			return v, err
		}
		later, err := lookAgain(ctx, dirs, opts, v.doubtfulSubjects())
		if err != nil {
			return v, fmt.Errorf("look again: %w", err)
		}
		v.update(later)
	}
	return v, nil
}

// timeToFollow returns how long a running mirror may take to notice any change. Settings take longest.
func (v *Verdict) timeToFollow() time.Duration {
	const perTopic, perGroup = 15 * time.Millisecond, 4 * time.Millisecond
	return leastToFollow + time.Duration(v.Topics)*perTopic + time.Duration(v.Groups)*perGroup
}

// leastToFollow is a variable for tests.
var leastToFollow = 25 * time.Second

// timeToCommit is how long a mirror may take to show a change in its bucket.
const timeToCommit = 30 * time.Second

// lookAgain is like look, for the backup as it is now.
func lookAgain(ctx context.Context, dirs []string, opts Options, only map[string]bool) (*Verdict, error) {
	if err := opts.Medium.Renew(ctx); err != nil {
		return nil, err
	}
	return look(ctx, dirs, opts, only)
}

// look reads the backup once, and compares it. only has the partitions whose records to compare, or is nil for all.
func look(ctx context.Context, dirs []string, opts Options, only map[string]bool) (*Verdict, error) {
	b, err := openBackup(dirs, opts)
	if err != nil {
		return nil, err
	}
	defer b.close()
	v := b.describe()
	v.judgeAge(opts.MaxAge, b.whyAgeless)
	b.judgeMissed(v, opts.MaxAge)
	if opts.MaxAge > 0 || opts.Cluster != nil {
		b.judgeUnmatched(v)
	}
	if opts.Cluster != nil {
		err = compare(ctx, b, v, opts, only)
	} else if opts.MaxAge > 0 && v.Topics == 0 && len(opts.Topics) == 0 {
		v.incomplete("", "topics", "it has no topics: check the address and the ACLs of what makes it; if the cluster has none, give --against")
	}
	b.noteUse(v) // a run may have begun meanwhile
	return v, err
}

// update takes the description of a later look, and drops the problems that have passed.
func (v *Verdict) update(later *Verdict) {
	first := *v
	*v = *later
	v.Problems = remaining(first.Problems, later.Problems)
	v.Comparison = first.Comparison
	v.Notes = first.Notes
}
