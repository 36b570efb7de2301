package restore

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"

	"klogfs/internal/backup/restore/checklist"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/status"
	"klogfs/logstore/layout"
)

// readers says which groups read the restored topics in the old cluster.
type readers struct {
	// active and shares are MoveReport.Active and MoveReport.ShareGroups.
	active, shares []string
	unseen         checklist.List
}

// findReaders must be called after readNewGroups.
func (r *round) findReaders() readers {
	if r.mirror != nil && r.mirror.Readers != nil { // the log may still have members from a time when it was copied
		return r.polledReaders(r.mirror.Readers)
	}
	found := readers{active: r.findActiveGroups(), shares: r.findShareGroups()}
	found.missAll(r.whyLogLacksReaders())
	return found
}

// missAll notes that any group may be missing, unless the reason is empty.
func (f *readers) missAll(reason string) {
	if reason != "" {
		f.miss(false, nil, reason)
		f.miss(true, nil, reason)
	}
}

// miss notes that too little is known of some groups, or for nil of any group.
func (f *readers) miss(areShares bool, names []string, reason string) {
	item := checklist.Item{Kind: checklist.Unseen, Subject: membersSubject, Names: names}
	who := "members of groups"
	if areShares {
		item.Subject = sharesSubject
		who = "share groups"
	}
	if names != nil {
		who += " (" + checklist.Words(names) + ")"
	}
	item.Text = usertext.Escape(fmt.Sprintf("whether %s read these topics in the old cluster: %s", who, reason))
	f.unseen.Add(item)
}

func (r *round) polledReaders(polled *status.Readers) (found readers) {
	unknown := map[bool][]string{}
	reasons := map[bool]string{}
	for _, g := range polled.Groups {
		reads := slices.ContainsFunc(g.Topics, r.restoresTopic)
		switch {
		case reads && g.IsShare:
			found.shares = append(found.shares, g.Name)
		case reads && g.HasMembers:
			found.active = append(found.active, g.Name)
		case g.Error != "":
			unknown[g.IsShare] = append(unknown[g.IsShare], g.Name)
			reasons[g.IsShare] = cmp.Or(reasons[g.IsShare], g.Error)
		}
	}
	for _, areShares := range []bool{false, true} {
		if len(unknown[areShares]) > 0 {
			found.miss(areShares, unknown[areShares], "the mirror can't describe them: "+reasons[areShares])
		}
	}
	if polled.Error != "" {
		found.missAll("the cluster may hide groups from the mirror: " + polled.Error)
	}
	return found
}

func (r *round) restoresTopic(oldName string) bool {
	return r.byOldName[oldName] != nil && !isInternal(oldName)
}

// whyLogLacksReaders says why the backup can't show members. It returns "" if the backup has __consumer_offsets, or the old cluster
// is known to lack that topic.
func (r *round) whyLogLacksReaders() string {
	stored := r.contents.Topics[naming.GroupsTopic]
	switch {
	case r.store.IsMirror() && (stored == nil || r.contents.IsPolled(stored) || r.mirror != nil && r.mirror.PollsGroups):
		return "the mirror doesn't copy " + naming.GroupsTopic + ", and hasn't asked for them: run it with this release of klogfs"
	case stored == nil && r.contents.Cluster == nil && !slices.ContainsFunc(r.parts, (*part).isMarked):
		return "the backup has no groups"
	case stored != nil && r.topics[naming.GroupsTopic] == nil:
		return "--exclude leaves out " + naming.GroupsTopic
	case slices.ContainsFunc(r.partsOf(naming.GroupsTopic), r.looksDamaged):
		return "the backup lacks a part of " + naming.GroupsTopic
	}
	return ""
}

// findShareGroups returns MoveReport.ShareGroups. One record of each share group has the IDs of its topics.
func (r *round) findShareGroups() (groups []string) {
	for _, note := range r.groupNotes {
		for _, record := range note.Records {
			group, isShare := coordinator.ShareGroupOf(record.Key)
			if isShare && r.hasTopicIDIn(record.Value) {
				groups = append(groups, group)
			}
		}
	}
	slices.Sort(groups)
	return groups
}

func (r *round) hasTopicIDIn(value []byte) bool {
	for _, t := range r.topics {
		id := layout.ParseUUID(t.id)
		if bytes.Contains(value, id[:]) {
			return true
		}
	}
	return false
}

// findActiveGroups returns MoveReport.Active.
func (r *round) findActiveGroups() []string {
	if r.isStore() && !r.inUse { // its members can't reach it, not even to leave
		return nil
	}
	restored := map[string]bool{}
	for key := range r.groups {
		restored[key.group] = true
	}
	active := map[string]bool{}
	for _, note := range r.groupNotes {
		for _, record := range note.Records {
			m, _ := coordinator.ParseMembership(record.Key, record.Value)
			active[m.Group] = active[m.Group] || m.Active
			restored[m.Group] = restored[m.Group] || slices.ContainsFunc(m.Topics, r.restoresTopic)
		}
	}
	maps.DeleteFunc(active, func(group string, isActive bool) bool { return !isActive || !restored[group] })
	return slices.Sorted(maps.Keys(active))
}
