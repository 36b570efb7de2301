package restore

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"

	"klogfs/batch"
	"klogfs/internal/restore/logcopy"
	"klogfs/internal/restore/replay"
)

// RunningOptions are the options of IntoCluster besides Options.
type RunningOptions struct {
	replay.Options
	// Since, if not nil, makes each partition begin with its first record of this time or a later one.
	Since *int64
}

// RunningReport describes a restore into a running cluster.
type RunningReport struct {
	*replay.Report
	// Backup has what Report says about any backup.
	Backup Report
}

// IntoCluster restores a backup into a running cluster, or goes on with the restore in the journal. It can return both a report
// and an error. The caller must finish the journal.
func IntoCluster(ctx context.Context, opts Options, running RunningOptions, journal *replay.Journal) (_ *RunningReport, err error) {
	var setAside string
	if !journal.Resumes {
		journal.Since, journal.Until = running.Since, opts.Until
		if journal.Backup, setAside, err = findSetAside(opts); err != nil {
			return nil, err
		}
	}
	opts.Backup, opts.Until, opts.running = journal.Backup, journal.Until, true
	r := &restore{Options: opts}
	if r.backup, err = openBackup(ctx, opts); err != nil {
		return nil, err
	}
	defer r.close()
	r.schemas = r.newSchemaCheck(running.Options, journal)
	selectRecords := func(ctx context.Context) error { return r.selectRecords(ctx, journal) }
	for _, step := range []func(context.Context) error{r.cut, r.checkQuickly, r.schemas.prepare, selectRecords, r.schemas.finish, r.readGroups} {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	report, err := replay.Run(ctx, running.Options, r.toReplay(setAside), journal)
	if report == nil {
		return nil, err
	}
	return &RunningReport{report, r.report}, err
}

// checkQuickly finds the damage that selectRecords can't, such as missing segments.
func (r *restore) checkQuickly(ctx context.Context) error {
	return r.check(ctx, r.Verify || r.SkipDamage)
}

// selectRecords finds the committed records of each partition. A later run takes the same ones, even if the backup has grown.
func (r *restore) selectRecords(ctx context.Context, journal *replay.Journal) error {
	earlier, parts, total := map[*part]*logcopy.Extent{}, []*part(nil), int64(0)
	for name, planned := range journal.Topics {
		if t := r.topics[name]; t == nil || len(t.parts) < len(planned.Partitions) {
			return journal.Outdated(planned.OldName)
		}
		for number, extent := range journal.Extents(name) {
			earlier[r.topics[name].parts[number]] = extent
		}
	}
	for _, p := range r.parts {
		if !isInternal(p.Topic) && (!journal.Resumes || earlier[p] != nil) {
			bytes, _ := p.log.Size()
			parts, total = append(parts, p), total+bytes
		}
	}
	progress, end := r.Progress(stepCheck)
	var done atomic.Int64
	err := each(ctx, parts, func(ctx context.Context, p *part) (err error) {
		p.selection, err = p.log.Select(ctx, r.schemas.adapt(p, logcopy.Survey{Since: journal.Since, Decided: r.decided, Earlier: earlier[p], Progress: func(bytes int64) {
			if progress != nil {
				progress(done.Add(bytes), total)
			}
		}}))
		return err
	})
	if end(); batch.IsCorruption(err) {
		return cmp.Or(r.check(ctx, true), err) // that names all damage
	} else if err != nil {
		return err
	}
	for _, p := range parts {
		p.written = logcopy.Result{Ended: p.selection.Ended, Torn: p.selection.Torn, Timestamp: p.selection.Newest}
	}
	if (journal.Since != nil || journal.Until != nil) && !slices.ContainsFunc(parts, func(p *part) bool { return p.selection.Records > 0 }) {
		r.Warn("no committed record is within --since and --until, so all topics are empty")
	}
	r.summarize(parts)
	return nil
}

// toReplay returns the selected records, and the groups that read them. setAside is as in replay.Topic.
func (r *restore) toReplay(setAside string) replay.Backup {
	b := replay.Backup{Warn: r.Warn, Progress: r.Progress}
	for _, p := range r.parts {
		if p.selection == nil {
			continue
		}
		if t := p.topic; p.Partition == 0 {
			b.Topics = append(b.Topics, replay.Topic{Name: t.name, OldName: t.oldName, Replicas: t.replicas, Config: t.config, SetAside: setAside, Unused: t.unused})
		}
		t := &b.Topics[len(b.Topics)-1]
		if t.Logs = append(t.Logs, p.selection); p.source != nil {
			t.OldID = cmp.Or(t.OldID, p.source.TopicID())
		}
	}
	for key, c := range r.groups {
		if r.part(key.Topic, key.Partition).selection != nil {
			b.Commits = append(b.Commits, replay.Commit{Group: key.group, TopicPartition: key.TopicPartition, Offset: c.Offset, Metadata: c.Metadata})
		}
	}
	return b
}
