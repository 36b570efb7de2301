package restore

import (
	"context"
	"maps"
	"reflect"
	"slices"

	"klogfs/internal/backup/restore/checklist"
	"klogfs/internal/backup/restore/replay"
)

// recheck looks for members, share groups, settings and deletions in a later state of the backup, so that the checklist holds at Time.
// It returns the reasons for another round.
func (m *MoveReport) recheck(ctx context.Context, b *input) (changes []string, _ error) {
	first, report := m.taken.round, m.taken.report
	r := &round{restore: newRestore(m.taken.opts), journal: first.journal, mirror: m.taken.mirror, groupNotes: maps.Clone(first.groupNotes)}
	r.input = b
	first.recheckSettings(b, &report.Checklist)
	if err := r.eachGroupLog(ctx, r.newGroupRecords, func(*part, *groupLog) error { return nil }); err != nil {
		return nil, err
	}
	known := slices.Concat(m.Active, m.ShareGroups)
	m.setReaders(r.findReaders(), report)
	joined := slices.DeleteFunc(slices.Concat(m.Active, m.ShareGroups), func(group string) bool { return slices.Contains(known, group) })
	if len(joined) > 0 {
		changes = append(changes, "these groups have got members in the old cluster: "+checklist.Words(joined))
	}
	if err := r.findDeletions(ctx); err != nil {
		return nil, err
	}
	err := report.CompareDeletionsAgain(ctx, r.deletions)
	if slices.ContainsFunc(report.Checklist.Blocking(), func(i checklist.Item) bool { return i.Subject == replay.DeletionsSubject }) {
		changes = append(changes, "somebody still deletes records in the old cluster")
	}
	return changes, err
}

// recheckSettings withdraws what the list calls the same if a later state of the backup has other settings,
// or if a mirror has read them only before the command began.
func (r *round) recheckSettings(later *input, list *checklist.List) {
	unchanged := !slices.ContainsFunc(r.parts, func(p *part) bool {
		t := later.topics[p.Topic]
		return !isInternal(p.Topic) && (t == nil || !maps.Equal(t.config, p.topic.config))
	})
	isClaim := func(i checklist.Item) bool {
		return i.Kind == checklist.Same && (i.Subject == "settings" || i.Subject == "access")
	}
	text := "topics, settings or ACLs have just changed in the old cluster: run the command again to compare them"
	if m := later.mirrorFiles; m != nil && r.mirrorFiles != nil {
		unchanged = unchanged && reflect.DeepEqual(r.mirrorFiles.Description.Settings, m.Description.Settings)
		if m.Status == nil || m.Status.SettingsRead.Before(r.begun) {
			unchanged = false
			text = "the newest settings and ACLs: the mirror is from an earlier release, or hasn't read them since this command began"
		}
	}
	if !unchanged {
		*list = slices.DeleteFunc(*list, isClaim)
		list.Add(checklist.Item{Kind: checklist.Unseen, Subject: "settings", Text: text})
	}
}

// setReaders replaces what is known of the old cluster's members and share groups.
func (m *MoveReport) setReaders(found readers, report *replay.Report) {
	m.Active = found.active
	m.ShareGroups = found.shares
	report.Checklist = slices.DeleteFunc(report.Checklist, func(i checklist.Item) bool {
		return i.Kind == checklist.Unseen && (i.Subject == membersSubject || i.Subject == sharesSubject)
	})
	report.Checklist.Add(found.unseen...)
}
