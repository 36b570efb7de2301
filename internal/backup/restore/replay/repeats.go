package replay

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
)

// repeatSearch looks for selected records that another command has sent, and that the cluster still has. A mirror's records are
// first in its logs and then set aside, so two backups can have them.
type repeatSearch struct {
	*replay
	metadata cluster.Metadata
	// appended has the topics that have records, and get more. starts has their log start offsets in the cluster.
	appended []*topic
	starts   map[*partition]int64
	// known is set for the topics that were empty before a restore of this backup.
	known map[*topic]bool
}

// checkRepeats refuses to send records again that were deleted early, and warns of any others.
func (r *replay) checkRepeats(ctx context.Context, m cluster.Metadata, topics []*topic) (err error) {
	s := &repeatSearch{replay: r, metadata: m, known: map[*topic]bool{}}
	s.appended = filter(topics, func(t *topic) bool { return t.Append && t.totals.Records > 0 })
	warned := r.journal.Finished != "" && !r.IsDeletedEarly // by findRecords
	if len(s.appended) == 0 || warned {
		return nil
	}
	var parts []*partition
	for _, t := range s.appended {
		parts = append(parts, t.parts...)
	}
	s.starts, err = r.logStarts(ctx, parts)
	if err != nil {
		return err
	}
	for _, dir := range r.journal.finishedDirs() {
		if err := s.checkJournal(ctx, dir); err != nil {
			return err
		}
	}
	return s.warnOfUnknown(ctx)
}

func (s *repeatSearch) checkJournal(ctx context.Context, dir string) error {
	shown := usertext.ShellPath(dir)
	repeated, err := s.searchJournal(ctx, dir)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case len(repeated) > 0 && (s.IsDeletedEarly || s.IsLost):
		return Refuse("some of these records are already in %s, from the restore in %s: restore them into a new topic with --rename, "+
			"or give another --state-dir to have them twice", usertext.Summary(repeated), shown)
	case len(repeated) > 0:
		s.Warn(fmt.Sprintf("some of these records are already in %s, from the restore in %s: --append adds them again",
			usertext.Summary(repeated), shown))
	case err != nil:
		s.Warn(fmt.Sprintf("can't tell whether the restore in %s has sent some of these records: %v", shown, err))
	}
	return nil
}

// searchJournal returns the partitions to which a finished restore has sent some of the records.
func (s *repeatSearch) searchJournal(ctx context.Context, dir string) ([]string, error) {
	other, err := readState(dir, finishedFile)
	if err != nil || other.ClusterID != s.journal.ClusterID {
		return nil, err
	}
	byRow := map[int64]*partition{}
	for _, t := range s.appended {
		o := other.Topics[t.Name]
		if o == nil || o.ID != s.metadata.Topics[t.Name].ID || o.OldName != t.OldName || o.OldID != t.OldID {
			continue
		}
		s.known[t] = s.known[t] || !o.Append && slices.Equal(other.Backup, s.journal.Backup)
		for number := range min(len(t.parts), len(o.Partitions)) {
			byRow[int64(o.Partitions[number].Row)] = t.parts[number]
		}
	}
	if len(byRow) == 0 {
		return nil, nil
	}
	journal, err := openFinished(dir, other)
	if err != nil {
		return nil, err
	}
	repeated, err := s.searchRows(ctx, s.rowReaderOf(journal, byRow))
	return repeated, errors.Join(err, journal.Close())
}

func (s *repeatSearch) searchRows(ctx context.Context, in *rowReader) (repeated []string, err error) {
	found := map[*partition]bool{}
	var rows []placedRow
	for block := range in.journal.blocks() {
		rows, err = in.read(rows[:0], block)
		if err != nil {
			return repeated, err
		}
		for _, w := range rows {
			if found[w.p] {
				continue
			}
			found[w.p], err = s.repeats(ctx, w.p, w.row)
			if err != nil {
				return repeated, err
			}
			if found[w.p] {
				repeated = append(repeated, w.p.String())
			}
		}
	}
	return repeated, nil
}

// repeats reports whether a record of a row is selected, and is within the cluster's log.
func (s *repeatSearch) repeats(ctx context.Context, p *partition, w row) (bool, error) {
	from := max(w.new, s.starts[p])
	to := min(w.new+w.count, p.Start)
	shift := w.old - w.new
	return p.source.HasBetween(ctx, from+shift, to+shift)
}

// warnOfUnknown names the topics that may have the records although no journal shows it. Once records are back in their own
// topic, a mirror has them under new offsets.
func (s *repeatSearch) warnOfUnknown(ctx context.Context) error {
	if s.IsLost {
		others := filter(s.appended, func(t *topic) bool { return s.metadata.Topics[t.Name].ID != s.LostFrom && !s.known[t] })
		s.warnOf(namesOf(others), "another topic than the cluster's %s may have lost these records: if that is a copy with them, it gets them twice")
	}
	if !s.IsDeletedEarly {
		return nil
	}
	var unknown []string
	for _, t := range s.appended {
		original, err := s.isOriginal(ctx, t)
		if err != nil {
			return err
		}
		if !original && !s.known[t] {
			unknown = append(unknown, t.Name)
		}
	}
	s.warnOf(unknown, "these records were deleted from another topic than the cluster's %s: "+
		"if that is a copy from before their deletion, or from after they were brought back, it gets them twice")
	return nil
}

// isOriginal reports whether the selected records were deleted from a topic. One that was restored to disks has the same ID.
func (s *repeatSearch) isOriginal(ctx context.Context, t *topic) (bool, error) {
	for _, p := range t.parts {
		has, err := p.source.HasBetween(ctx, s.starts[p], p.Start)
		if has || err != nil {
			return false, err
		}
	}
	id := s.metadata.Topics[t.Name].ID
	return id == "" || id == t.OldID, nil
}
