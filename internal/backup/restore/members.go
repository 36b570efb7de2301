package restore

import (
	"context"
	"maps"
	"slices"

	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/grouplog"
)

// A broker takes over the members of a store that has stopped and is restored as it is. The members of other backups belong to a
// cluster that has gone on without the backup, or is dead. They are left out, so new members needn't wait for their timeouts.

// isStore reports whether the backup is a store with groups.
func (b *input) isStore() bool {
	return !b.store.IsMirror() && !b.medium.IsBucket() && slices.ContainsFunc(b.partsOf(naming.GroupsTopic), (*part).isMarked)
}

// isMarked reports whether klogfs has written the log directory of a partition.
func (p *part) isMarked() bool { return p.source != nil && p.source.Dir.Marked() }

// keptGroups returns the records of the groups that go on as they were, from a partition of __consumer_offsets and its commits.
// It adds the other groups to dismissed.
func (r *restore) keptGroups(ctx context.Context, p *part, l *groupLog, dismissed dismissals) ([]logcopy.Record, error) {
	if p.source == nil || !r.isStore() {
		return nil, nil
	}
	groups, err := grouplog.Read(ctx, p.source, func(error) {}) // verify has reported the damage
	common := r.whyMembersEnd()
	if err != nil && common == "" { // otherwise the groups are only for a warning
		return nil, err
	}
	moved := l.movedGroups()
	var kept []logcopy.Record
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		switch g := groups[name]; {
		case g.Doubtful || !isClassicOrConsumer(g):
		case common != "":
			dismissed.add(g, common)
		case moved[name]:
			dismissed.add(g, "they have read records that the store has lost")
		default:
			for _, record := range g.Records {
				kept = append(kept, forBroker(record))
			}
		}
	}
	return kept, nil
}

// forBroker returns a record of a group. A broker takes a classic group in a rebalance for a stable one, and would hand out
// outdated assignments. So that gets a generation which no member has, and all must join again.
func forBroker(record coordinator.Record) logcopy.Record {
	g, isClassic := coordinator.ParseClassicGroup(record)
	if isClassic && len(g.Members) > 0 && g.Changed == coordinator.InRebalance {
		g.Generation++
		record = g.Record()
	}
	return logcopy.Record{Key: record.Key, Value: record.Value}
}

// whyMembersEnd returns why no member can go on with the broker. It returns "" if members can.
func (r *restore) whyMembersEnd() string {
	switch {
	case r.inUse:
		return "the store is in use"
	case r.Until != nil:
		return "--until goes back in time"
	case slices.Contains(slices.Collect(maps.Values(r.unselected)), true):
		return "some topics are left out"
	case len(r.Rename) > 0:
		return "topics are renamed"
	case r.report.Damage > 0:
		return "the store is damaged"
	}
	return ""
}

// movedGroups returns the groups with a commit that was after the end of its partition.
func (l *groupLog) movedGroups() map[string]bool {
	moved := map[string]bool{}
	for _, c := range l.commits {
		if c.Offset != c.original {
			moved[c.Group] = true
		}
	}
	return moved
}

// isClassicOrConsumer returns false for the share groups and streams groups of a store that was a broker's directory.
func isClassicOrConsumer(g *grouplog.Group) bool {
	const classicGroup, consumerGroup = 2, 3 // the types of their main records
	return slices.ContainsFunc(g.Records, func(r coordinator.Record) bool {
		_, typ, _ := coordinator.GroupOf(r.Key)
		return typ == classicGroup || typ == consumerGroup
	})
}

// dismissals has the names of the groups whose members are left out, by the reason.
type dismissals map[string][]string

func (d dismissals) add(g *grouplog.Group, reason string) {
	if g.HasMembers {
		d[reason] = append(d[reason], usertext.ShellWord(g.Name))
	}
}

func (d dismissals) warn(warn func(string)) {
	for _, reason := range slices.Sorted(maps.Keys(d)) {
		warnOf(warn, d[reason], "the members of these groups aren't restored, because "+reason+": %s; restart their consumers")
	}
}
