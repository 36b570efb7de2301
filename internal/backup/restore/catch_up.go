package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"klogfs/internal/backup"
	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/backup/restore/replay"
)

// catchUp runs a new round of the restore in a journal. If the last one is unfinished, it finishes that first.
func catchUp(ctx context.Context, opts Options, running RunningOptions, journal *replay.Journal) (*RunningReport, error) {
	running.HoldBack = true
	if journal.Resumes && running.DryRun {
		opts.Warn("the last run is unfinished: this is its plan, and the catch-up follows it")
		return runRound(ctx, withTopicsOfRound(opts, journal), running, journal)
	}
	var interim *RunningReport
	if journal.Resumes {
		var err error
		interim, err = finishRound(ctx, opts, running, journal)
		if err != nil {
			return nil, err
		}
	}
	if err := journal.Continue(); err != nil {
		return nil, err
	}
	if opts.Medium.HasDeletedEarly(journal.Backup[0]) { // the next deletion may add records before its end
		return nil, replay.Refuse("--catch-up needs a mirror, but %s has records that were set aside: restore it without that flag",
			shellDirs(journal.Backup[0]))
	}
	report, err := runRound(ctx, withTopicsOfRound(opts, journal), running, journal)
	if report != nil && interim != nil {
		report.add(interim)
	}
	return report, err
}

func finishRound(ctx context.Context, opts Options, running RunningOptions, journal *replay.Journal) (*RunningReport, error) {
	running.Interim = true
	report, err := runRound(ctx, withTopicsOfRound(opts, journal), running, journal)
	if _, isOther := journal.RoundChoice(); err != nil && isOther {
		return nil, fmt.Errorf("finish the interrupted round, with the topics that it had: %w", err)
	}
	if err != nil {
		return nil, err
	}
	if err := journal.Finish(); err != nil {
		return nil, err
	}
	return report, opts.Medium.Renew(ctx)
}

// add adds the records of an earlier round.
func (r *RunningReport) add(earlier *RunningReport) {
	byName := map[string]replay.TopicReport{}
	for _, t := range earlier.Topics {
		byName[t.Name] = t
	}
	for i := range r.Topics {
		t := &r.Topics[i]
		t.Add(byName[t.Name].Totals)
		t.Restored += byName[t.Name].Restored
	}
}

// openNewest opens the backup with all that it has. It needs no moment at which transactions are whole, because the next round
// sends their rest.
func (r *round) openNewest(ctx context.Context) (err error) {
	if err := r.awaitNewMirror(ctx); err != nil {
		return err
	}
	r.input, err = describeBackup(ctx, r.Options, false)
	if err != nil {
		return err
	}
	if err := r.freezeLogs(ctx); err != nil {
		r.close()
		return err
	}
	return nil
}

// awaitNewMirror sets mirror. If a mirror runs, and isn't far behind, it waits until that has what the cluster had when the round
// began.
func (r *round) awaitNewMirror(ctx context.Context) (err error) {
	wait := backup.Wait{Until: r.begun, NewSettings: r.opts.Final, MostLag: 30 * time.Second, UnlessProblems: true, Waiting: r.showWaiting}
	if r.opts.Interim { // the next round waits
		wait.Until = time.Time{}
	}
	r.mirror, _, err = r.Medium.AwaitMirror(ctx, r.Backup[0], wait)
	return err
}

// checkSequels refuses topics that aren't those of the journal any more.
func (r *round) checkSequels(ctx context.Context) error {
	var parts []*part
	sequels := map[*part]*logcopy.Sequel{}
	for _, name := range slices.Sorted(maps.Keys(r.journal.Topics)) {
		if t := r.journal.Topics[name]; t.LeftOut {
			if r.topics[name] != nil { // another topic has taken its name
				r.journal.Forget(name)
			}
			continue
		}
		if r.topics[name] == nil && r.journal.Topics[name].Again {
			if err := r.giveUpTopic(name); err != nil {
				return err
			}
			continue
		}
		if !r.stillHas(name) {
			return r.journal.Outdated(r.journal.Topics[name].OldName)
		}
		for number, s := range r.journal.Sequels(name) {
			if p := r.topics[name].parts[number]; s != nil {
				parts = append(parts, p)
				sequels[p] = s
			}
		}
	}
	return r.each(ctx, parts, func(ctx context.Context, p *part) error { return r.checkSequel(ctx, p, sequels[p]) })
}

// stillHas reports whether the backup has a topic of the journal, and not a new one with its name.
func (r *round) stillHas(name string) bool {
	planned := r.journal.Topics[name]
	t := r.topics[name]
	if t == nil || len(t.parts) < len(planned.Partitions) {
		return false
	}
	source := t.parts[0].source
	return source == nil || source.TopicID() == "" || source.TopicID() == planned.OldID
}

func (r *round) checkSequel(ctx context.Context, p *part, s *logcopy.Sequel) error {
	compacted := p.topic.compacted() || p.source != nil && logcopy.WasCleaned(p.source)
	err := p.log.CheckSequel(ctx, s, compacted)
	shorter := errors.Is(err, logcopy.ErrShorter)
	switch {
	case !shorter && !errors.Is(err, logcopy.ErrOtherRecords):
		return err
	case r.journal.Round == 0 && shorter:
		return nil // the restore counts the records that it lacks
	case r.journal.Round == 0:
		return r.journal.Outdated(p.topic.oldName)
	case shorter:
		return replay.Refuse("its log in the backup %w: if the mirror is copying it again, wait for that; otherwise %s", err, r.journal.StartOver())
	}
	return replay.Refuse("its log in the backup %w, as after an unclean election: %s", err, r.journal.StartOver())
}
