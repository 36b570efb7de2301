// Package restore turns a backup into log directories on which Kafka brokers start.
//
// A backup is any log directory: a mirror, a store of klogfs, or a broker's. Run
//
//  1. takes its logs as they are at one moment, and cuts them (input.go, moment.go),
//  2. checks them for damage (damage.go, bucket.go) and torn transactions (torn.go),
//  3. copies them to a staging directory in each target, and ends open transactions (package logcopy),
//  4. writes the state of the groups anew (groups.go, members.go, shares.go),
//  5. writes the metadata from which the new cluster begins (metadata.go), and moves everything into place (target.go).
//
// With Options.Existing, the targets belong to a cluster that has its own metadata and groups (existing.go).
// IntoCluster takes the first two steps, and leaves the rest to package replay (running.go).
// Before that, it compares the schemas of both sides (schemas*.go, since.go). A move has further rounds (catch_up.go,
// final.go), and ends in move_checklist.go.
//
// The other files:
//
//	describe.go      what the backup knows besides its logs; incomplete.go: refusing one that lacks records
//	aside.go         restoring what a mirror has set aside: early.go has early deletions, and lost.go what the cluster has lost
//	rename.go        new names of topics; tiered.go: topics that had tiered storage
//	config*.go       the settings of topics; late_compaction.go: topics that have become compacted
//	transactions.go  transactions that a killed store has decided, but not ended
//	groups_moved.go  commits outside the restored logs
//	security*.go     ACLs and quotas; scram.go: passwords
//	scripts.go       the scripts for what is left to do; create_command.go: the command that creates a topic
//	dry_run.go       the steps that write nothing
//	move.go          how far a move is; left_out.go: the topics of a round; group_notes.go: the groups between two rounds
//	recheck.go       what has changed during a round; readers.go: who reads the old cluster; deletions.go: what it has deleted
//
// # Fine points
//
//   - Kafka counts the first election of a restored cluster as unclean, although all replicas are equal.
//   - A transaction that is cut short is noticed if it ends within 1,000 batches after the cut. For a store that runs, a group
//     gets a warning if it has only offsets from after the restored transactions.
//   - Of several disks, a replica whose last batch follows a gap that nothing confirms comes last. If a broker was killed,
//     records that it deleted in its last minute may come back.
//   - If damage is skipped, a running cluster gets no transaction that was open at the damage, up to its producer's next
//     marker. A target never uses lost offsets again, and aborts a transaction whose marker is lost with a segment. If only
//     its commit marker is damaged, it ends as the producer's next one does. In a compacted topic, a lost segment can look
//     like cleaned records.
//   - Options.Quick misses damage within a file, and a lost .txnindex, without which consumers get aborted records.
//   - A second run after a killed restore into an existing cluster exits with 1, also if it finishes. A later restore numbers
//     its scripts: commit-offsets-2.sh.
package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/backup"
	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/backup/restore/schemas"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/source/status"
	"klogfs/logstore/check"
)

// Node is a node of the new cluster, and its log directory.
type Node struct {
	ID  int32
	Dir string
}

// Options are the options of Run.
type Options struct {
	// Backup has the log directories to restore.
	Backup []string
	// Medium has the backup.
	Medium backup.Medium
	// CacheBytes is how much of a bucket can be read again without a download.
	CacheBytes int64
	// Brokers get the partitions. Without Controllers, each of them is also a controller.
	Brokers, Controllers []Node
	// Existing means that the directories of Brokers belong to stopped brokers that have the topics, without records.
	Existing bool
	// Topics selects the topics. Kafka's internal ones are restored unless they are excluded.
	Topics status.Selection
	// Rename has new names for some of the selected topics, by their names in the backup.
	Rename map[string]string
	// Until, if not nil, is the time of the newest batches to restore, in milliseconds since 1970.
	Until *int64
	// ClusterID is the ID of the new cluster. If it is empty, the cluster gets a random one.
	ClusterID string
	// Passwords has those of SCRAM users, by name.
	Passwords map[string]string
	// Verify makes Run check all batches before it writes any, even if a bucket must then send them twice.
	Verify bool
	// Quick lets Run check only the ends of the segments if the copies are reflinks.
	Quick bool
	// SkipDamage makes Run restore what is intact. Otherwise, it returns ErrDamaged.
	SkipDamage bool
	// AcceptLoss makes it a warning if the result would lack records, such as a part of a transaction.
	AcceptLoss bool
	// EarlierState is the time of the state that a bucket shows because its newest one is damaged, or zero.
	EarlierState time.Time
	// DryRun makes Run check the backup and the targets, and write nothing. It doesn't check that the targets have room.
	DryRun bool
	// Schemas is for a running cluster.
	Schemas SchemaOptions

	// Warn is called with what the user should know, and Damaged with each damaged place, one call at a time.
	Warn    func(string)
	Damaged func(check.Finding)
	// Progress is called at the start of each step that can take long. The results may be nil. Otherwise, several
	// goroutines call the first with numbers of bytes, and Run calls the second at the end of the step.
	Progress func(step string) (func(done, total int64), func())

	// running is set if the target is a running cluster.
	running bool
	// moving is set for a round of a move.
	moving bool
}

// Report describes a restore.
type Report struct {
	ClusterID string
	// Topics, Partitions and Bytes don't count Kafka's internal topics, or replicas.
	Topics, Partitions, Groups int
	Bytes                      int64
	// Copies describes those topics, and GroupNames has the names of those groups. Both are sorted.
	Copies     []TopicCopy
	GroupNames []string
	// AtUntil has the partitions with a restored record whose timestamp is exactly Options.Until.
	AtUntil []string
	// Shared is set if all copies share their blocks with the backup, and Verified if all batches were read.
	Shared, Verified bool
	// Damage is the number of damaged places that were left out.
	Damage       int
	EarlierState time.Time // as in Options
	// CutOffsets is the number of offsets after Options.Until, or after the moment that was taken of a running mirror.
	CutOffsets int64
	// Aborts and Commits count the partitions in which open transactions were aborted, and committed.
	Aborts, Commits int
	// Newest is the newest timestamp of the restored records, and Complete the time up to which a mirror has everything of
	// its cluster. Both may be zero.
	Newest, Complete time.Time
	// Outage says since when a mirror's cluster has been unreachable, and up to when the backup is complete. It may be empty.
	Outage string
	// OldClusterID is the ID of a mirror's cluster.
	OldClusterID string
	// Release is the oldest release of Kafka that starts on a new cluster's directories, such as 4.0.
	Release string
	// ACLs is how many a new cluster has got.
	ACLs int
	// Defaults has warnings about the settings that the topics get from the new brokers.
	Defaults []string
	// RetentionScript turns on retention and the expiry of offsets. Each target has it in a file with the name
	// RetentionFile. With Options.Existing, the script GroupsFile there configures the groups, and commits their offsets.
	RetentionScript, RetentionFile, GroupsFile string
}

// TopicCopy describes a topic in the targets.
type TopicCopy struct {
	// OldName is the name in the backup.
	Name, OldName string
	// Replicas is the largest number of targets that have one of the partitions. Bytes counts each partition once.
	Partitions, Replicas int
	Bytes                int64
}

// restore is one call of Run.
type restore struct {
	Options
	*input
	targets []*target // the brokers, then the controllers
	report  Report
	// groups has the commits that were restored.
	groups map[commitKey]*commit
	// readsOthers is set for the groups with commits for topics that aren't selected.
	readsOthers map[string]bool
	// schemas is set for a running cluster.
	schemas *schemaCheck
	// leftOutSchemas is nil, or has the backup's schemas if log directories don't get them.
	leftOutSchemas *schemas.Topic
	// checked is set once the backup was checked. skipped has the paths of the damaged files that it has found.
	checked bool
	skipped map[string]bool
	// damaged has the topics with damage, or the files that belong to none.
	damaged []string
}

func newRestore(opts Options) *restore {
	r := &restore{Options: opts, skipped: map[string]bool{}, report: Report{EarlierState: opts.EarlierState}}
	if !opts.EarlierState.IsZero() {
		r.report.Damage++
	}
	return r
}

// UnfinishedError is returned if a restore has failed, and the targets are no longer as they were. It hides its
// cause from errors.Is, so that no advice for that cause says otherwise.
type UnfinishedError struct{ error }

// Run restores a backup. If it returns another error than an *UnfinishedError, the targets are as they were.
func Run(ctx context.Context, opts Options) (_ *Report, err error) {
	r := newRestore(opts)
	if r.targets, err = newTargets(opts); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = cmp.Or(opts.Medium.Failure(), err)
		}
		var closing error
		for _, t := range slices.Backward(r.targets) {
			closing = cmp.Or(closing, t.close(err == nil))
		}
		if closing != nil && err != nil {
			closing = fmt.Errorf("%w; %w", err, closing)
		}
		if closing != nil {
			err = &UnfinishedError{closing}
		}
	}()
	if r.Backup, _, err = findSetAside(opts); err != nil {
		return nil, err
	}
	if r.input, err = openBackup(ctx, r.Options); err != nil {
		return nil, err
	}
	defer r.close()
	if err := r.runSteps(ctx, r.steps()); err != nil {
		return nil, err
	}
	r.warnOfUnseenDefaults(func(text string) { r.report.Defaults = append(r.report.Defaults, text) })
	return &r.report, nil
}

// steps returns the steps of Run.
func (r *restore) steps() []func(context.Context) error {
	switch {
	case r.DryRun:
		return r.dryRunSteps()
	case r.Existing:
		return []func(context.Context) error{
			r.planExisting, r.cut, r.measure, r.prepare, r.verify, r.previewTorn, r.findAtUntil, r.checkDiskSchemas,
			r.copyLogs, r.checkTorn, r.readGroups, r.finishExisting,
		}
	}
	return []func(context.Context) error{
		r.planNew, r.cut, r.measure, r.prepare, r.verify, r.previewTorn, r.findAtUntil, r.checkDiskSchemas,
		r.copyLogs, r.checkTorn, r.restoreGroups, r.restoreShares, r.finishNew,
	}
}

// planNew checks what the new cluster needs, and spreads the replicas over its brokers.
func (r *restore) planNew(context.Context) error {
	brokers, first := r.targets[:len(r.Brokers)], 0
	for _, p := range r.parts {
		for i := range min(p.topic.replicas, len(brokers)) {
			t := brokers[(first+i)%len(brokers)]
			p.targets, t.parts = append(p.targets, t), append(t.parts, p)
		}
		first++
	}
	r.report.ACLs = len(r.cluster.ACLs)
	r.warnOfRenamedACLs()
	return r.setPasswords()
}

// measure adds to the report what will be copied.
func (r *restore) measure(context.Context) error {
	for _, p := range r.copied() {
		if n := len(r.report.Copies); n == 0 || r.report.Copies[n-1].Name != p.Topic {
			r.report.Copies = append(r.report.Copies, TopicCopy{Name: p.Topic, OldName: p.topic.oldName})
		}
		bytes, _ := p.log.Size()
		t := &r.report.Copies[len(r.report.Copies)-1]
		t.Partitions++
		t.Replicas = max(t.Replicas, len(p.targets))
		t.Bytes += bytes
		r.report.Partitions++
		r.report.Bytes += bytes
	}
	r.report.Topics = len(r.report.Copies)
	return nil
}

// prepare creates the staging directories, and checks that they have room.
func (r *restore) prepare(context.Context) error {
	r.nameScripts()
	r.report.Shared = !r.Existing
	for _, t := range r.targets {
		if err := t.stage(); err != nil {
			return err
		}
	}
	for _, p := range r.copied() {
		for _, t := range p.targets {
			shared, err := t.reserve(p, !r.Existing && !r.Medium.IsBucket())
			if err != nil {
				return err
			}
			r.report.Shared = r.report.Shared && shared
		}
	}
	r.report.Shared = r.report.Shared && r.report.Bytes > 0
	return checkRoom(r.targets)
}

// copied returns the partitions whose logs are copied.
func (r *restore) copied() []*part {
	return slices.DeleteFunc(slices.Clone(r.parts), func(p *part) bool { return isInternal(p.Topic) || len(p.targets) == 0 })
}

func (r *restore) copyLogs(ctx context.Context) error {
	progress, end := r.Progress("copy")
	defer end()
	var done atomic.Int64
	return r.reportLogs(ctx, func(ctx context.Context, p *part) (err error) {
		opts := logcopy.Options{Destination: p.destination(), Decided: r.decided, Existing: r.Existing, Verify: r.verifiesCopies()}
		if progress != nil {
			opts.Progress = func(bytes int64) { progress(done.Add(bytes), r.report.Bytes) }
		}
		p.written, err = p.log.Copy(ctx, opts)
		return err
	})
}

// reportLogs calls write for each log that is copied, and adds to the report what it has put into part.written.
func (r *restore) reportLogs(ctx context.Context, write func(context.Context, *part) error) error {
	parts := r.copied()
	err := r.each(ctx, r.inReadingOrder(parts), func(ctx context.Context, p *part) error {
		err := write(ctx, p)
		if err == nil {
			r.sampleIDs(ctx, p)
		}
		return err
	})
	if err == nil {
		r.summarize(parts)
		r.warnOfLeftOutSchemas()
	}
	return err
}

// summarize adds to the report what was copied.
func (r *restore) summarize(parts []*part) {
	var lost, doubtful, deleted []string
	for _, p := range parts {
		ended := p.written.Ended
		if ended[logcopy.Aborted]+ended[logcopy.Torn]+ended[logcopy.Unknown] > 0 {
			r.report.Aborts++
		}
		if ended[logcopy.Committed] > 0 {
			r.report.Commits++
		}
		if newest := time.UnixMilli(p.written.Timestamp); p.written.Timestamp > 0 && newest.After(r.report.Newest) {
			r.report.Newest = newest
		}
		for _, offsets := range p.written.Lost {
			lost = append(lost, fmt.Sprintf("%d to %d of %s", offsets.From, offsets.To-1, p))
		}
		for _, offsets := range p.written.Doubtful {
			doubtful = append(doubtful, fmt.Sprintf("%d to %d of %s", offsets.From, offsets.To-1, p))
		}
		if p.written.Deleted > 0 {
			deleted = append(deleted, fmt.Sprintf("%s before offset %d", p, p.written.Deleted))
		}
	}
	r.report.Complete = r.complete
	r.report.Outage = r.outage
	r.report.OldClusterID = r.clusterID
	warnOf(r.Warn, lost, "these offsets are lost: %s")
	warnOf(r.Warn, doubtful, "can't tell whether the logs are complete: a segment is missing, unless the cleaner has removed the offsets %s")
	warnOf(r.Warn, deleted, "restoring records that the leader epochs don't cover: %s: either they were deleted just before the backup, or the epochs were once lost")
}

// each calls a function for some partitions, several at a time.
func (b *input) each(ctx context.Context, parts []*part, f func(context.Context, *part) error) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(b.atOnce())
	for _, p := range parts {
		g.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			if err := f(ctx, p); err != nil {
				return fmt.Errorf("restore %s: %w", p, err)
			}
			return nil
		})
	}
	return g.Wait()
}

// warnOf warns if a condition holds for some partitions. format has a %s for their names.
func (r *restore) warnOf(parts []*part, condition func(*part) bool, format string) {
	var names []string
	for _, p := range parts {
		if condition(p) {
			names = append(names, p.String())
		}
	}
	warnOf(r.Warn, names, format)
}

// warnOf warns if there are any names. format has a %s for them.
func warnOf(warn func(string), names []string, format string) {
	if len(names) > 0 {
		warn(fmt.Sprintf(format, usertext.Summary(names)))
	}
}

// isInternal reports whether a topic has the state of Kafka's coordinators. Such a log refers to members, producers and
// offsets that the new cluster doesn't have, so it is written anew instead of being copied.
func isInternal(topic string) bool { return coordinator.IsStateTopic(topic) }
