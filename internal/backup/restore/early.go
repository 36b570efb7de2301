package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"klogfs/internal/backup/aside"
	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/base/usertext"
)

// earlyRecords says which records are restored from a directory in which a mirror has set aside early deletions. Later deletions
// join that directory, and the mirror prints the same command for them. So that command sends only what has joined since.
type earlyRecords struct {
	// ends has the offset at which the last deletion has ended, by partition. It is nil for any other backup.
	ends []int64
	// sequels has where the last restore has ended.
	sequels map[*part]*logcopy.Sequel
	// history stands for the topic ID of a fragment. The topic itself, and other fragments, have other records at the same offsets.
	history string
}

func (r *round) isDeletedEarly() bool {
	return len(r.Backup) == 1 && r.Medium.HasDeletedEarly(r.Backup[0])
}

// readEarlyEnds must be called before the logs are opened, so that these have all records below the ends.
func (r *round) readEarlyEnds() (err error) {
	if r.isDeletedEarly() && r.Until == nil {
		r.early.ends, err = aside.Ends(r.Medium.Disk(), r.Backup[0])
	}
	return err
}

func (e *earlyRecords) end(p *part) int64 {
	if int(p.Partition) >= len(e.ends) {
		return 0
	}
	return e.ends[p.Partition]
}

// adapt limits a survey to the records that are wanted.
func (e *earlyRecords) adapt(p *part, s logcopy.Survey) logcopy.Survey {
	if e.ends != nil {
		s.End = new(e.end(p))
		s.After = e.sequels[p]
		s.Stable = false // the next run sends the open transactions anyway
	}
	return s
}

// skipRestored leaves out the records that an earlier restore of the directory has sent to the topic.
func (r *round) skipRestored(ctx context.Context) error {
	if r.early.ends == nil || r.journal.Resumes {
		return nil
	}
	r.journal.FollowMove(slices.Collect(maps.Keys(r.topics)))
	last := r.journal.Finished
	if last == "" {
		return nil
	}
	r.early.sequels = map[*part]*logcopy.Sequel{}
	for _, t := range r.topics {
		restored, err := replay.FindRestored(ctx, r.opts.Options, r.journal, t.name)
		if err != nil {
			return err
		}
		for _, p := range t.parts {
			if err := r.early.goOn(ctx, p, restored[p.Partition]); err != nil {
				return err
			}
		}
		t.unused = t.unused || restored != nil // so a topic that the last run has created needs no --append
	}
	r.journal.Finished = "" // nothing is doubled, so there is no reason for a warning of that
	if len(r.early.sequels) > 0 {
		r.Warn(fmt.Sprintf("leaving out the records that were restored before, and any that were then skipped as damaged, see %s: "+
			"to send them again, give another --state-dir", usertext.ShellPath(last)))
	}
	return nil
}

// goOn lets a partition continue the last restore, unless it needs the same records again.
func (e *earlyRecords) goOn(ctx context.Context, p *part, last replay.Restored) error {
	// If the mirror has set the restored records aside, too, they are among the new ones.
	setAsideAgain := last.IsOriginal && e.end(p) >= last.End
	if last.Sequel == nil || last.Sequel.End == 0 || last.Deleted && !setAsideAgain {
		return nil
	}
	err := p.log.CheckSequel(ctx, last.Sequel, false)
	if errors.Is(err, logcopy.ErrShorter) || errors.Is(err, logcopy.ErrOtherRecords) {
		return nil // another directory has taken its place
	}
	e.sequels[p] = last.Sequel
	return err
}

// warnOfUnended says if records are left out because nobody knows whether they were committed.
func (r *round) warnOfUnended(context.Context) error {
	isUnended := func(p *part) bool {
		return r.early.ends != nil && p.selection != nil && p.selection.Ended[logcopy.Unknown] > 0
	}
	if r.fragment != nil {
		r.warnOf(r.parts, isUnended, "leaving out transactions in %s whose end isn't among the lost records: "+
			"they may have been committed later, and only klogfs cat shows them")
		return nil
	}
	r.warnOf(r.parts, isUnended, "leaving out transactions in %s whose end the mirror lacks: if they are still open, "+
		"the same command sends them once they are committed; if it has missed their end, only klogfs cat shows them")
	return nil
}
