package restore

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/status"
)

// RunningOptions are the options of IntoCluster besides Options.
type RunningOptions struct {
	replay.Options
	// Since, if not nil, makes each partition begin with its first record of this time or a later one.
	Since *int64
	// CatchUp sends what the backup has gained since the last restore that has finished. It implies HoldBack.
	CatchUp bool
	// HoldBack ends each partition before its first open transaction. It excludes Options.Until.
	HoldBack bool
	// Final is set for the last catch-up of a move.
	Final bool
}

// RunningReport describes a restore into a running cluster.
type RunningReport struct {
	*replay.Report
	// Backup has what Report says about any backup.
	Backup Report
	// Move is set with HoldBack.
	Move *MoveReport
}

// round is a restore into a running cluster, or a catch-up.
type round struct {
	*restore
	opts    RunningOptions
	journal *replay.Journal
	// setAside is as in replay.Topic.
	setAside string
	// begun is when the round began. mirror is the status of a mirror before its logs were taken, or nil.
	begun  time.Time
	mirror *status.Status
	// early is for a backup with records that were deleted early.
	early earlyRecords
	// groupNotes has what is known of each partition of __consumer_offsets.
	groupNotes map[int32]*groupNote
	// deletions has what the old cluster has deleted of each partition, by its new name.
	deletions map[naming.TopicPartition]replay.Deletion
	// pendingCommits counts the offsets for restored partitions in open transactions.
	pendingCommits int
}

// IntoCluster restores a backup into a running cluster, or goes on with the restore in the journal. It can return both a report
// and an error. The caller must finish the journal.
func IntoCluster(ctx context.Context, opts Options, running RunningOptions, journal *replay.Journal) (*RunningReport, error) {
	run := runRound
	if running.CatchUp {
		run = catchUp
	} else if journal.Round > 0 {
		return nil, replay.Refuse("a catch-up of this restore is unfinished: add --catch-up")
	}
	report, err := run(ctx, opts, running, journal)
	return report, cmp.Or(opts.Medium.Failure(), err)
}

func runRound(ctx context.Context, opts Options, running RunningOptions, journal *replay.Journal) (*RunningReport, error) {
	r := &round{restore: newRestore(opts), opts: running, journal: journal, begun: time.Now()}
	if err := r.open(ctx); err != nil {
		return nil, err
	}
	defer r.close()
	if !r.store.IsMirror() {
		r.mirror = nil // a store may have been one
	}
	r.schemas = r.newSchemaCheck(running.Options, journal)
	steps := []func(context.Context) error{
		r.checkStateOrder, r.selectLost, r.cut, r.checkQuickly, r.checkSequels, r.skipRestored, r.schemas.prepare, r.selectRecords,
		r.checkTornOnce, r.findAtUntil, r.warnOfUnended, r.schemas.finish, r.readNewGroups, r.findDeletions,
	}
	if err := r.runSteps(ctx, steps); err != nil {
		return nil, err
	}
	journal.Remember(replay.SkippedDamage, r.damaged...)
	report, err := replay.Run(ctx, running.Options, r.toReplay(), journal)
	err = r.vouch(err)
	if report == nil {
		return nil, err
	}
	report.Checklist.Add(r.listLeftOut()...)
	if err == nil && !running.DryRun {
		err = r.saveGroupNotes()
	}
	report.Checklist.Add(r.noted...)
	result := &RunningReport{report, r.report, r.describeMove(report)}
	if result.Move != nil {
		result.listMove(running)
	}
	return result, err
}

// open opens the backup that the journal is for.
func (r *round) open(ctx context.Context) (err error) {
	j := r.journal
	if j.Round > 0 {
		err = replay.ForgetDeleted(ctx, r.opts.Options, j, r.Warn)
	} else if !j.Resumes {
		j.Since = r.opts.Since
		j.Until = r.Until
		j.Backup, r.setAside, err = findSetAside(r.Options)
	}
	if err != nil {
		return err
	}
	r.Backup = j.Backup
	r.Until = j.Until
	r.running = true
	r.Options.moving = r.opts.HoldBack
	if err := r.readEarlyEnds(); err != nil {
		return err
	}
	if r.opts.HoldBack {
		return r.openNewest(ctx)
	}
	r.mirror, _ = status.Read(r.Medium.Disk(), r.Backup[0]) // only a mirror has one, and chooseMoment warns if it lacks it
	r.input, err = openBackup(ctx, r.Options)
	return err
}

// checkQuickly finds the damage that selectRecords can't, such as missing segments. Of the topics that an earlier round has
// checked, only the new offsets matter, and selectRecords counts the missing ones.
func (r *round) checkQuickly(ctx context.Context) error {
	if r.Verify || r.SkipDamage {
		return r.check(ctx, true)
	}
	return r.checkTopics(ctx, false, func(t *topic) bool {
		planned := r.journal.Topics[t.name]
		wasChecked := planned != nil && planned.Again || r.journal.Round > 0 && isInternal(t.name)
		return !wasChecked || slices.ContainsFunc(t.parts, r.looksDamaged)
	})
}

// looksDamaged reports whether a log couldn't be opened, or lacks records that were durable.
func (r *round) looksDamaged(p *part) bool {
	return p.source == nil || p.source.Offline() != nil || p.source.EndOffset() < r.recoveryPoints[p.origin()]
}

// surveys says which records of each partition are wanted. A later run of a round takes the same ones, even if the backup has grown.
func (r *round) surveys() (parts []*part, _ map[*part]logcopy.Survey) {
	surveys := map[*part]logcopy.Survey{}
	for _, t := range r.topics {
		extents := r.journal.Extents(t.name)
		sequels := r.journal.Sequels(t.name)
		for number, p := range t.parts {
			s := logcopy.Survey{Since: r.journal.Since, Decided: r.decided, Stable: r.opts.HoldBack}
			known := number < len(extents)
			switch {
			case isInternal(t.name), r.journal.Resumes && !known:
				continue
			case r.journal.Resumes:
				s.Earlier = extents[number]
			case known:
				s.After = sequels[number]
			}
			surveys[p] = r.early.adapt(p, s)
		}
	}
	for _, p := range r.parts {
		if _, wanted := surveys[p]; wanted {
			parts = append(parts, p)
		}
	}
	return parts, surveys
}

// selectRecords finds the committed records of each partition.
func (r *round) selectRecords(ctx context.Context) error {
	parts, surveys := r.surveys()
	var total int64
	for p, s := range surveys {
		total += p.log.SizeFrom(s.From())
	}
	r.warnOfSmallCache(total)
	progress, end := r.Progress(stepCheck)
	var done atomic.Int64
	err := r.each(ctx, parts, func(ctx context.Context, p *part) (err error) {
		s := surveys[p]
		s.Progress = func(bytes int64) {
			if progress != nil {
				progress(min(done.Add(bytes), total), total)
			}
		}
		p.selection, err = p.log.Select(ctx, r.schemas.adapt(p, s))
		return err
	})
	end()
	if batch.IsCorruption(err) {
		return cmp.Or(r.check(ctx, true), err) // that names all damage
	}
	if err == nil {
		r.summarizeSelections(parts)
	}
	return err
}

func (r *round) summarizeSelections(parts []*part) {
	for _, p := range parts {
		p.written = logcopy.Result{Ended: p.selection.Ended, Torn: p.selection.Torn, Timestamp: p.selection.Newest}
	}
	isLimited := r.journal.Round == 0 && (r.journal.Since != nil || r.journal.Until != nil)
	if isLimited && !slices.ContainsFunc(parts, func(p *part) bool { return p.selection.Records > 0 }) {
		r.Warn("no committed record is within --since and --until, so all topics are empty")
	}
	r.summarize(parts)
}

// toReplay returns the selected records, and the groups that read them.
func (r *round) toReplay() replay.Backup {
	b := replay.Backup{IsDeletedEarly: r.isDeletedEarly(), SourceFlags: r.Medium.Flags, Warn: r.Warn, Progress: r.Progress}
	b.Access = r.oldAccess()
	if r.fragment != nil {
		b.IsLost = true
		b.LostFrom = r.fragment.TopicID
	}
	deletedEarly := findDeletedEarly(r.Medium, r.Backup)
	for _, p := range r.parts {
		if p.selection == nil {
			continue
		}
		if t := p.topic; p.Partition == 0 {
			b.Topics = append(b.Topics, replay.Topic{
				Name: t.name, OldName: t.oldName, Replicas: t.replicas, Config: t.config, Unused: t.unused,
				Inherited: t.inherited, Adapted: t.adapted, OldReplicas: t.oldReplicas,
				Unsaved:  r.mirror != nil && r.mirror.UnsavedSettings[t.oldName] != "",
				SetAside: r.setAside, DeletedEarly: deletedEarly[t.oldName],
			})
		}
		t := &b.Topics[len(b.Topics)-1]
		t.Logs = append(t.Logs, p.selection)
		t.Histories = append(t.Histories, r.historyOf(p))
		if p.source != nil {
			t.OldID = cmp.Or(t.OldID, p.source.TopicID(), r.early.history)
		}
	}
	for key, c := range r.groups {
		if r.part(key.Topic, key.Partition).selection != nil {
			b.Commits = append(b.Commits, replay.Commit{Group: key.group, TopicPartition: key.TopicPartition, Offset: c.original, Metadata: c.Metadata})
		}
	}
	return b
}
