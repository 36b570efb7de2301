package restore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"klogfs/internal/backup/restore/checklist"
	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
)

// commitKey identifies what a commit is for.
type commitKey struct {
	group string
	naming.TopicPartition
}

// commit is the offset of a group, and the record that it is from.
type commit struct {
	coordinator.OffsetCommit
	offset int64 // of the record
	late   bool
	// original is Offset before it was moved into the restored log.
	original int64
}

// replaces reports whether a commit counts instead of an old one, which may be nil. The newest one before the cut
// counts. Without one, compaction may have removed it, and the first one after the cut is closest.
func (c *commit) replaces(old *commit) bool {
	switch {
	case old == nil || old.late && !c.late:
		return !c.late || !c.Tombstone
	case !c.late:
		return c.offset > old.offset
	case old.late:
		return c.offset < old.offset && !c.Tombstone
	}
	return false
}

// groupLog is what a partition of __consumer_offsets says about the restored partitions.
type groupLog struct {
	commits map[commitKey]*commit
	// shareGroups has the newest record of each key that a share group needs.
	shareGroups map[string]logcopy.Record
}

// groupReader calls visit with the committed records of a partition of __consumer_offsets.
type groupReader func(ctx context.Context, from *part, visit func(logcopy.Record)) error

// allGroupRecords is a groupReader that reads the whole log.
func (r *restore) allGroupRecords(ctx context.Context, from *part, visit func(logcopy.Record)) error {
	return from.log.Records(ctx, r.decided, visit)
}

// readGroupLog reads a partition of __consumer_offsets.
func (r *restore) readGroupLog(ctx context.Context, read groupReader, from *part) (*groupLog, error) {
	l, invalid := &groupLog{map[commitKey]*commit{}, map[string]logcopy.Record{}}, 0
	err := read(ctx, from, func(record logcopy.Record) {
		parsed, ok := coordinator.ParseOffsetCommit(record.Key, record.Value)
		if !ok && coordinator.IsCommitKey(record.Key) {
			invalid++
		} else if !ok {
			// A share group that has lost its records would lose its state, too. Later ones do no harm.
			if _, share := coordinator.ShareGroupOf(record.Key); share && (!record.Late || record.Value != nil) {
				l.shareGroups[string(record.Key)] = record
			}
		}
		p := r.partFrom(parsed.Topic, parsed.Partition)
		if ok && r.unselected[parsed.Topic] {
			r.readsOthers[parsed.Group] = true
		}
		if !ok || p == nil || parsed.TopicID != [16]byte{} && layout.FormatUUID(parsed.TopicID) != p.topic.id && !p.topic.adopted {
			return
		}
		p.seenEpoch, parsed.Topic = max(p.seenEpoch, parsed.LeaderEpoch), p.Topic
		key, c := commitKey{parsed.Group, p.TopicPartition}, &commit{parsed, record.Offset, record.Late, parsed.Offset}
		if c.replaces(l.commits[key]) {
			l.commits[key] = c
		}
	})
	maps.DeleteFunc(l.commits, func(_ commitKey, c *commit) bool { return c.Tombstone })
	maps.DeleteFunc(l.shareGroups, func(_ string, record logcopy.Record) bool { return record.Value == nil })
	if err != nil {
		return nil, fmt.Errorf("restore %s: %w", from, err)
	}
	if invalid > 0 {
		text := fmt.Sprintf("%d commits in %s can't be decoded, so groups may have older offsets or none", invalid, from)
		r.note(checklist.Item{Kind: checklist.Unseen, Subject: "groups", Text: text, Count: int64(invalid)})
	}
	return l, nil
}

// eachGroupLog reads the groups, moves them into the restored logs, and calls a function with each
// partition of __consumer_offsets.
func (r *restore) eachGroupLog(ctx context.Context, read groupReader, f func(*part, *groupLog) error) error {
	r.groups, r.readsOthers = map[commitKey]*commit{}, map[string]bool{}
	names, late := map[string]bool{}, []string{}
	for _, p := range r.partsOf(naming.GroupsTopic) {
		l, err := r.readGroupLog(ctx, read, p)
		if err != nil {
			return err
		}
		for key, c := range l.commits {
			r.fit(c)
			r.groups[key], names[c.Group] = c, true
			if c.late && r.Until == nil && !r.store.IsMirror() {
				late = append(late, c.Group)
			}
		}
		for key := range l.shareGroups {
			name, _ := coordinator.ShareGroupOf([]byte(key))
			names[name] = names[name] || !r.Existing && !r.running
		}
		if err := f(p, l); err != nil {
			return fmt.Errorf("restore %s: %w", p, err)
		}
	}
	var lost []string
	for name, restored := range names {
		if restored {
			r.report.Groups++
			r.report.GroupNames = append(r.report.GroupNames, name)
		} else {
			lost = append(lost, name)
		}
	}
	slices.Sort(r.report.GroupNames)
	if len(lost) > 0 {
		slices.Sort(lost)
		text := "share groups can't be restored into an existing cluster: " + checklist.Words(lost)
		r.note(checklist.Item{Kind: checklist.Differs, Subject: sharesSubject, Text: text, Names: lost})
	}
	warnOf(r.Warn, late, "the store is in use, and some offsets of these groups are newer than the restored transactions: %s; "+
		"restore it again, or stop its daemon first")
	r.noteMovedGroups()
	return nil
}

func (b *input) partsOf(topic string) []*part {
	if t := b.topics[topic]; t != nil {
		return t.parts
	}
	return nil
}

// readGroups only reads the groups.
func (r *restore) readGroups(ctx context.Context) error {
	return r.eachGroupLog(ctx, r.allGroupRecords, func(*part, *groupLog) error { return nil })
}

// restoreGroups writes __consumer_offsets with the offsets of the groups, and with the members that can go on.
// It also writes __transaction_state, in which no transaction is open.
func (r *restore) restoreGroups(ctx context.Context) error {
	states, err := r.transactionRecords(time.Now().UnixMilli())
	if err != nil {
		return err
	}
	for _, p := range r.partsOf(naming.TransactionsTopic) {
		if err := p.create(states[p.Partition]); err != nil {
			return fmt.Errorf("restore %s: %w", p, err)
		}
	}
	dismissed := dismissals{}
	defer dismissed.warn(r.Warn)
	return r.eachGroupLog(ctx, r.allGroupRecords, func(p *part, l *groupLog) error {
		// The groups come before their commits, for which a broker would otherwise create classic groups.
		records, err := r.keptGroups(ctx, p, l, dismissed)
		if err != nil {
			return err
		}
		shares := slices.SortedFunc(maps.Values(l.shareGroups), func(a, b logcopy.Record) int { return cmp.Compare(a.Offset, b.Offset) })
		records = append(records, shares...)
		for _, c := range slices.SortedFunc(maps.Values(l.commits), func(a, b *commit) int { return cmp.Compare(a.offset, b.offset) }) {
			records = append(records, logcopy.Record{Key: c.Key(), Value: c.LastingValue()})
		}
		return p.create(records)
	})
}

// create writes a new log for a partition.
func (p *part) create(records []logcopy.Record) (err error) {
	p.written, err = logcopy.Create(p.destination(), records, time.Now().UnixMilli())
	return err
}
