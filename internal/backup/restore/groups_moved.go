package restore

import (
	"maps"
	"slices"

	"klogfs/internal/backup/restore/checklist"
)

// fit moves a commit into the restored log. Outside of it, auto.offset.reset would decide, and by default skip the whole log.
// A commit below the log's start stays if the group had that fate in the old cluster, too.
func (r *restore) fit(c *commit) {
	p := r.part(c.Topic, c.Partition)
	if r.Until != nil && c.Offset >= 0 {
		c.Offset = max(c.Offset, p.log.Start)
	}
	c.Offset = min(c.Offset, p.end())
}

// noteMovedGroups names each group that doesn't go on with the record that it would have read next.
func (r *restore) noteMovedGroups() {
	byGroup := map[string][]*commit{}
	for key, c := range r.groups {
		byGroup[key.group] = append(byGroup[key.group], c)
	}
	for _, group := range slices.Sorted(maps.Keys(byGroup)) {
		r.noteMovedGroup(group, byGroup[group])
	}
}

func (r *restore) noteMovedGroup(group string, commits []*commit) {
	var late, below, ahead checklist.Tally
	for _, c := range commits {
		p := r.part(c.Topic, c.Partition)
		switch {
		case isInternal(p.Topic), r.running && p.selection == nil:
		case c.late && r.Until != nil:
			late.Add(p.String(), c.Offset-p.log.Start)
		default:
			below.Add(p.String(), c.Offset-c.original)
			ahead.Add(p.String(), c.original-c.Offset)
		}
	}
	if late.Records > 0 {
		r.note(late.Item(checklist.GroupSkips, group, "group %s may skip %s, because its offsets are newer than --until, "+
			"and the backup has no older ones: to be safe, reset its offsets with --to-earliest of klogfs groups, and it repeats records instead"))
	}
	if below.Records > 0 {
		r.note(below.Item(checklist.GroupSkips, group, "group %s skips %s, which it hadn't read at --until, and which the backup no longer has: "+
			"it is moved to the log's start; to get them, restore an archive, a -stray directory, or a bucket with --as-of"))
	}
	if ahead.Records > 0 {
		r.note(ahead.Item(checklist.GroupRepeats, group, "group %s is ahead of the restored records, and is moved back, so it repeats %s "+
			"if these are sent again: restore a later state, or then skip them with klogfs groups --reset-offsets --shift-by"))
	}
}
