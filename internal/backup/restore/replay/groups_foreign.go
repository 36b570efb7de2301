package replay

import (
	"context"
	"errors"
	"maps"
	"slices"

	"klogfs/batch"
	"klogfs/internal/backup/restore/checklist"
)

// A foreign record is one that another producer has written to the cluster's topic. No group of the backup has read it. So a group
// gets no offset after the first foreign record: it repeats restored records, and skips none.

// stopAtForeign moves the translations back to the first foreign record that was written during the restore.
func (r *replay) stopAtForeign(ctx context.Context, groups map[string][]*translation) error {
	shared := map[*partition][]*translation{}
	for _, commits := range groups {
		for _, t := range commits {
			if t.p.Mark.Offset > t.p.Start+t.p.Mark.Records { // the other offsets have foreign records or markers
				shared[t.p] = append(shared[t.p], t)
			}
		}
	}
	if len(shared) == 0 {
		return nil
	}
	first, err := r.findForeign(ctx, slices.Collect(maps.Keys(shared)))
	if err != nil {
		return err
	}
	for p, commits := range shared {
		for _, t := range commits {
			t.repeats = max(t.new-first[p].end, 0)
			t.new -= t.repeats
		}
	}
	return nil
}

// findForeign returns a cursor for each of some partitions. It ends at the first foreign record between Start and the mark, or
// else at the mark. Only the logs can tell foreign records from markers, also after an interruption.
func (r *replay) findForeign(ctx context.Context, parts []*partition) (map[*partition]*cursor, error) {
	cursors := map[*partition]*cursor{}
	for _, p := range parts {
		c := &cursor{at: p.Start, end: p.Mark.Offset}
		c.others = func(_ *partition, h *batch.Header, _ []byte) error {
			if !h.Attributes.Control() {
				c.end = min(c.end, h.BaseOffset)
			}
			return nil
		}
		cursors[p] = c
	}
	err := r.eachRow(r.journal.RoundRow, func(p *partition, w row) {
		if c := cursors[p]; c != nil && c.at == w.new { // these offsets have restored records, and needn't be read
			c.at += w.count
		}
	})
	if err != nil {
		return nil, err
	}
	starts, err := r.logStarts(ctx, parts)
	if err != nil {
		return nil, err
	}
	for p, start := range starts {
		cursors[p].at = max(cursors[p].at, start)
	}
	cursorOf := func(p *partition) *cursor { return cursors[p] }
	return cursors, r.onLeaders(ctx, parts, func(p *partition) bool { return !cursors[p].isDone() }, func(s share) {
		r.read(ctx, s, cursorOf, func(*partition, *batch.Header, []byte) error { return nil })
	})
}

// checkUnread is for the records that a topic had before the restore. It returns errUnread if a group is in their midst. Where the
// group has no offset, it moves the translation back to the first of them.
func (r *replay) checkUnread(ctx context.Context, group string, commits []*translation) error {
	commits = slices.DeleteFunc(slices.Clone(commits), func(t *translation) bool {
		return !t.p.topic.Append || t.p.earliest() >= t.p.Origin
	})
	if len(commits) == 0 {
		return nil
	}
	current, err := r.Cluster.Commits(ctx, group)
	if err != nil {
		return err
	}
	var unread []*translation
	for _, t := range commits {
		c, hasOffset := current[group][t.TopicPartition]
		switch {
		case hasOffset && c.Offset >= t.p.Origin:
			t.readsEarlier = false
		case hasOffset && !t.readsEarlier:
			return errUnread
		default:
			unread = append(unread, t)
		}
	}
	for _, t := range unread {
		t.readsEarlier = true
		t.new = t.p.earliest()
	}
	if r.DryRun || len(unread) == 0 {
		return nil
	}
	return r.journal.update(func() { // after the commit, no run could tell the offset from one of the group
		for _, t := range unread {
			s := t.p.Groups[group]
			s.ReadsEarlier = true
			s.Ours = append(s.Ours, t.new)
		}
	})
}

// earliest returns the log start offset in the cluster.
func (p *partition) earliest() int64 { return max(p.FirstLogStart, p.logStart) }

// listRepeats adds the groups to the checklist that were moved back to foreign records.
func (r *replay) listRepeats(groups map[string][]*translation) {
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		var earlier, repeated checklist.Tally
		for _, t := range groups[group] {
			if t.readsEarlier {
				earlier.Add(t.p.String(), t.p.Origin-t.p.earliest())
			} else {
				repeated.Add(t.p.String(), t.repeats)
			}
		}
		if earlier.Records > 0 && !errors.Is(r.report.Left[group], errOwn) {
			r.report.Checklist.Add(earlier.Item(checklist.GroupRepeats, group, "group %s begins with %s, which the target had "+
				"before --append, and then reads all restored records, also those that it had read"))
		}
		if repeated.Records > 0 {
			r.report.Checklist.Add(repeated.Item(checklist.GroupRepeats, group, "group %s repeats %s, because it goes on at the "+
				"first record that another producer has written during the restore"))
		}
	}
}
