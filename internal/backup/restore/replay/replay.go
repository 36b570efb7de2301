// Package replay restores topics and groups into a running cluster, through Kafka's protocol.
//
// Run
//
//  1. looks at the cluster, and decides the settings of each topic (plan.go, repeats.go, settings.go, holding.go, policy.go),
//  2. creates the topics, with settings that keep all records as they are (topics.go, claim.go),
//  3. sends the records (send.go, window.go, pack.go), and notes their new offsets (offsets.go),
//  4. reads them back (read*.go, verify.go, compacted.go, audit.go),
//  5. gives the topics their own settings (release.go), and commits the offsets of the groups (groups.go, groups_foreign.go).
//
// Its checklist says what applications may notice (findings.go, applications.go, groups_skipping.go).
// Each topic goes through the phases in phase.go.
//
// All batches come from one idempotent producer, whose ID is in the journal before it is used. A batch is never simply sent
// again, because a leader forgets a producer whose timestamps are old. After a failure or a restart, the log itself tells
// which batches it has (in_doubt.go). So the journal may be behind the cluster, but never ahead of it
// (journal.go, state.go).
//
// A catch-up takes the same steps for what the backup has gained (rounds.go, untouched.go, losses.go, settings_again.go). It may
// leave topics out (left_out.go, command.go), and looks for records that the old cluster has deleted early (deletions*.go).
//
// The other files:
//
//	peek.go       looks at a topic before the restore changes it; survey.go checks the user's rights, and replicas.go the brokers
//	config.go     the keys of a topic; refusals.go drops those that the cluster refuses; keyless.go finds records without keys
//	settings_*.go the settings that a topic ends with, and what the checklist says about them
//	leaders.go    works on partitions with their leaders; retry.go repeats requests
//	match.go      compares a batch with the backup's records; rows.go has their new offsets
//	rivals.go     notices another restore of a topic; moved.go notices other writers
//	restored.go   what the last restore has sent; notes.go saves work for the next round
//	scripts.go    writes scripts; access.go lists the ACLs and quotas that the cluster lacks, and groups_outdated.go old commits
package replay

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"klogfs/internal/backup/restore/access"
	"klogfs/internal/backup/restore/checklist"
	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/base/byterate"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
)

// Cluster has the methods of cluster.Client that a restore needs.
type Cluster interface {
	ID() string
	Metadata(context.Context) (cluster.Metadata, error)
	CreateTopics(ctx context.Context, b cluster.Broker, topics []cluster.NewTopic, onlyCheck bool) (map[string]error, error)
	GrowTopic(ctx context.Context, b cluster.Broker, name string, partitions int32) error
	TopicConfig(ctx context.Context, b cluster.Broker, name string) (cluster.TopicConfig, error)
	BrokerConfig(context.Context, cluster.Broker) (map[string]string, error)
	ReadSettings(ctx context.Context, s *cluster.Settings, failed map[string]error)
	TopicConfigsOf(ctx context.Context, b cluster.Broker, names []string, found func(string, cluster.TopicConfig)) error
	AlterTopicConfigs(ctx context.Context, b cluster.Broker, topics map[string]map[string]*string, onlyCheck bool) (map[string]error, error)
	Ends(ctx context.Context, b cluster.Broker, replicas []cluster.Replica, at int64) (map[naming.TopicPartition]cluster.End, error)
	LogEnds(ctx context.Context, b cluster.Broker, epochs map[naming.TopicPartition]int32) map[naming.TopicPartition]cluster.LogEnd
	NewProducer(context.Context, cluster.Replica) (id int64, epoch int16, _ error)
	MaxBatchBytes(topic string) int
	SendMany(context.Context, []cluster.Append) [][]cluster.Sending
	Fetch(ctx context.Context, r cluster.Replica, offset int64, maxBytes int, wait time.Duration) (cluster.Fetched, error)
	NewSession(cluster.Broker) cluster.Session
	HasMembers(ctx context.Context, group string) (bool, error)
	Commits(ctx context.Context, groups ...string) (map[string]map[naming.TopicPartition]cluster.Commit, error)
	CommitOffsets(ctx context.Context, group string, offsets []cluster.GroupOffset) error
}

// Options are the options of a restore into a cluster.
type Options struct {
	Cluster Cluster
	// Arguments are those with which a printed command reaches the cluster.
	Arguments string
	// ToolArguments are the same for Kafka's own tools.
	ToolArguments string
	// Append allows topics that have records.
	Append bool
	// DryRun makes Run only plan.
	DryRun bool
	// AcceptLoss makes it a warning if records have left the backup before they were sent.
	AcceptLoss bool
	// Interim means that another round follows at once. That one moves the groups, and sends what has replaced compacted records.
	Interim bool
	// Replicas is the replication factor of new topics. 0 means that of the backup, if the cluster accepts it.
	Replicas int16
	// Rate limits the bytes per second that are sent, and that are read back. 0 means no limit.
	Rate int64
	// Timeout is how long the cluster may fail without any progress.
	Timeout time.Duration
	// IsDownloading, unless it is nil, reports whether the backup's bucket is being read. That has its own timeout.
	IsDownloading func() bool
}

// Backup is what is restored.
type Backup struct {
	// Topics must be sorted by name.
	Topics  []Topic
	Commits []Commit
	// IsDeletedEarly is set for records that a mirror has set aside, of which the user wants those that the cluster lacks.
	IsDeletedEarly bool
	// Access, if not nil, is compared with the cluster.
	Access *access.Backup
	// IsLost is like IsDeletedEarly, for records that the cluster has lost. LostFrom is the ID of their topic, if it is known.
	IsLost   bool
	LostFrom string
	// SourceFlags is backup.Medium.Flags.
	SourceFlags string
	// Warn and Progress are as in restore.Options. Several goroutines may call Warn at once.
	Warn     func(string)
	Progress func(step string) (func(done, total int64), func())
}

// Topic is a topic of a backup.
type Topic struct {
	// Name is for the cluster. OldName and OldID are those in the backup. The ID may be empty.
	Name, OldName, OldID string
	Replicas             int
	Config               map[string]string
	Logs                 []*logcopy.Selection
	// Inherited has the values that the keys outside of Config are known to have had.
	Inherited map[string]string
	// Adapted says what was changed in Config for the new cluster.
	Adapted []string
	// Unsaved is set if Config and Inherited may be outdated.
	Unsaved bool
	// OldReplicas is the replication factor in the old cluster, or 0 if the backup has none.
	OldReplicas int
	// Histories has one for each log.
	Histories []History
	// SetAside, if not empty, names the directories with deleted topics that had this name.
	SetAside string
	// DeletedEarly has the directories in which a mirror has set aside records of the topic.
	DeletedEarly []string
	// Unused is set if the records that the cluster's topic has mean nothing, so that it needs no Options.Append.
	Unused bool
}

// Commit is the offset of a group in the backup. Its topic has the new name.
type Commit struct {
	Group string
	naming.TopicPartition
	Offset   int64
	Metadata string
}

// Report describes a restore, or what it would do.
type Report struct {
	Topics []TopicReport
	// Groups has the groups that get their offsets, and Left the reason why each of the others doesn't.
	Groups []string
	Left   map[string]error
	// Outdated has the groups that keep offsets of an earlier run, which the backup no longer has.
	Outdated []string
	// Passed has the partitions in which a first round has records that follow an open transaction, if a catch-up can bring that.
	Passed []string
	// Checklist has what applications may notice in the cluster.
	Checklist checklist.List
	// These are the paths of the table of offsets, and of scripts. A script that would do nothing has none.
	OffsetsFile, RetentionFile, GroupsFile string

	run *replay
}

// TopicReport describes the restore of a topic.
type TopicReport struct {
	Name, OldName string
	Partitions    int
	logcopy.Totals
	Plan
	// Again is set if an earlier round has restored the topic.
	Again bool
	// Restored is the number of records that are known to be in the cluster.
	Restored int64
}

// replay is one call of Run.
type replay struct {
	Options
	Backup
	journal              *Journal
	topics               []*topic
	parts                []*partition
	sendLimit, readLimit byterate.Limit
	leaders              *cluster.Leaders
	// steps grows with all progress. failure is the error of the last attempt, or nil.
	steps   atomic.Int64
	failure atomic.Pointer[error]
	report  Report
	// defaults has what topics are known to inherit in the cluster. defaultsErr says why a broker didn't tell.
	defaults    topicConfig
	defaultsErr error
	// gaveWay is set if the restore has left its unfilled topics to somebody else, and holds none of them.
	gaveWay bool
}

func newReplay(opts Options, backup Backup, journal *Journal) *replay {
	return &replay{
		Options: opts, Backup: backup, journal: journal, leaders: cluster.NewLeaders(opts.Cluster.Metadata),
		sendLimit: byterate.New(opts.Rate), readLimit: byterate.New(opts.Rate), report: Report{Left: map[string]error{}},
		defaults: topicConfig{},
	}
}

// topic is a topic that is being restored.
type topic struct {
	*topicState
	outlook
	source Topic
	totals logcopy.Totals
	parts  []*partition
	// unalterable is set if the cluster can't change any setting.
	unalterable bool
	// askedPartitions is how many partitions a request has that only validates the creation of the topic.
	askedPartitions int
}

// filter returns the topics for which keep is true.
func filter(topics []*topic, keep func(*topic) bool) []*topic {
	return slices.DeleteFunc(slices.Clone(topics), func(t *topic) bool { return !keep(t) })
}

func namesOf(topics []*topic) []string {
	names := make([]string, len(topics))
	for i, t := range topics {
		names[i] = t.Name
	}
	return names
}

// partition is a partition that is being restored. Except for check, only one goroutine at a time changes it.
type partition struct {
	*partitionState
	naming.TopicPartition
	topic  *topic
	source *logcopy.Selection
	// index is its place in replay.parts.
	index  int
	leader cluster.Replica
	// maxBatch is the size of the largest batch that the leader accepts, and maxSent that of the largest one that fits into a request.
	maxBatch, maxSent int
	// logStart is the log start offset in the cluster, for a topic of an earlier round.
	logStart int64
	// inDoubt is set if the log may have batches after the mark.
	inDoubt bool
	// producer tells whether the leader checks sequence numbers. The numbers themselves are in the mark.
	producer cluster.Idempotence
	// refused is the mark at which the leader last refused a sequence number.
	refused *mark
	// check belongs to the goroutine that reads the batches back.
	check check
}

// Run restores a backup, or goes on with the restore in the journal. If only some groups have failed, it returns both a
// report and an error.
func Run(ctx context.Context, opts Options, backup Backup, journal *Journal) (*Report, error) {
	r := newReplay(opts, backup, journal)
	r.report.run = r
	if err := r.watch(ctx, r.plan); err != nil {
		return nil, err
	}
	if opts.DryRun {
		for _, step := range []func(context.Context) error{r.compareDeletions, r.planRaises, r.listSettings, r.compareAccess} {
			if err := r.watch(ctx, step); err != nil {
				return nil, err
			}
		}
		r.describe()
		return &r.report, r.watch(ctx, r.planGroups)
	}
	if err := journal.begin(); err != nil {
		return nil, err
	}
	err := journal.saveDuring(ctx, func(ctx context.Context) error { return r.watch(ctx, r.restore) })
	if r.gaveWay {
		return nil, errors.Join(err, journal.discardIfUnused())
	}
	r.describe()
	if err != nil && r.report.OffsetsFile == "" {
		return nil, err
	}
	return &r.report, err
}

func (r *replay) restore(ctx context.Context) error {
	steps := []func(context.Context) error{
		r.takeTopics, r.prepareLogs, r.checkCreated, r.send, r.verify,
		r.checkStillUntouched, r.checkComplete, r.releaseTopics, r.compareDeletions, r.compareAccess, r.restoreGroups,
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// describe adds the topics to the report.
func (r *replay) describe() {
	for _, t := range r.topics {
		described := TopicReport{Name: t.Name, OldName: t.OldName, Partitions: len(t.parts), Totals: t.totals, Plan: t.raisedPlan(), Again: t.Again}
		for _, p := range t.parts {
			described.Restored += p.Mark.Records
			if r.journal.Round == 0 && r.journal.Until == nil && p.source.Sequel.HasPassed() {
				r.report.Passed = append(r.report.Passed, p.String())
			}
		}
		r.report.Topics = append(r.report.Topics, described)
	}
	r.listFindings()
	r.listApplications()
}

// warnOf warns if there are any names. format has a %s for them.
func (r *replay) warnOf(names []string, format string) {
	if len(names) > 0 {
		r.Warn(fmt.Sprintf(format, usertext.Summary(names)))
	}
}

// startProgress begins a step that goes through the records of some partitions. Call advance when a partition has got from one number of records to
// another.
func (r *replay) startProgress(step string, parts []*partition, done func(*partition) int64) (advance func(p *partition, from, to int64), end func()) {
	var bytes atomic.Int64
	var total int64
	for _, p := range parts {
		total += p.source.Bytes
		bytes.Add(p.sizeOf(done(p)))
	}
	show, end := r.Progress(step)
	advance = func(p *partition, from, to int64) {
		if r.progress(); show != nil {
			show(bytes.Add(p.sizeOf(to)-p.sizeOf(from)), total)
		}
	}
	if show != nil {
		show(bytes.Load(), total)
	}
	return advance, end
}

// sizeOf estimates the size that some of the records have in the backup.
func (p *partition) sizeOf(records int64) int64 {
	return int64(float64(p.source.Bytes) * min(float64(records)/float64(max(p.source.Records, 1)), 1))
}

// hasShrunk reports whether retention or compaction has removed records from the backup since the first run.
func (p *partition) hasShrunk() bool { return p.source.Records < p.Records }
