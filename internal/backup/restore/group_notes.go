package restore

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/kafka/coordinator"
)

// groupNotesFile is in the directory of a restore. It spares a catch-up the old part of __consumer_offsets.
const groupNotesFile = "groups.json"

// groupNote is a partition of __consumer_offsets as compaction would leave it, up to its first open transaction. It has the
// commits for all topics, because a later round may have more of them.
type groupNote struct {
	TopicID string         `json:"topicId"`
	Sequel  logcopy.Sequel `json:"sequel"`
	// Seen is History.Seen in milliseconds since 1970.
	Seen    int64         `json:"seen"`
	Records []notedRecord `json:"records"`
	// HasSubscriptions isn't set by earlier releases, which left out patterns and topologies.
	HasSubscriptions bool `json:"hasSubscriptions"`
}

type notedRecord struct {
	Offset int64  `json:"offset"`
	Key    []byte `json:"key"`
	Value  []byte `json:"value"`
}

// readNewGroups reads the groups. It goes on from the notes of the last round.
func (r *round) readNewGroups(ctx context.Context) error {
	if r.opts.Interim {
		return nil
	}
	if r.journal.Round == 0 || r.journal.ReadNote(groupNotesFile, &r.groupNotes) != nil {
		r.groupNotes = map[int32]*groupNote{}
	}
	if r.Until != nil { // no catch-up follows
		return r.readGroups(ctx)
	}
	return r.eachGroupLog(ctx, r.newGroupRecords, func(*part, *groupLog) error { return nil })
}

// newGroupRecords is a groupReader that uses and renews the note of a partition.
func (r *round) newGroupRecords(ctx context.Context, p *part, visit func(logcopy.Record)) error {
	newest := map[string]notedRecord{}
	add := func(record logcopy.Record) {
		last, known := newest[string(record.Key)]
		if isNoted(record.Key) && (!known || record.Offset > last.Offset) {
			newest[string(record.Key)] = notedRecord{record.Offset, record.Key, record.Value}
		}
		visit(record)
	}
	note := r.usableNote(ctx, p)
	for _, noted := range note.Records {
		add(logcopy.Record{Offset: noted.Offset, Key: noted.Key, Value: noted.Value})
	}
	pending, err := p.log.RecordsFrom(ctx, note.Sequel.End, r.decided, add)
	if err != nil {
		return err
	}
	end := p.log.End
	for _, record := range pending {
		end = min(end, record.Offset)
		if c, ok := coordinator.ParseOffsetCommit(record.Key, record.Value); ok && r.partFrom(c.Topic, c.Partition) != nil {
			r.pendingCommits++
		}
	}
	maps.DeleteFunc(newest, func(_ string, noted notedRecord) bool { return noted.Value == nil })
	note = &groupNote{TopicID: p.topic.id, Seen: r.historyOf(p).Seen.UnixMilli(), HasSubscriptions: true}
	note.Records = slices.SortedFunc(maps.Values(newest), func(a, b notedRecord) int { return cmp.Compare(a.Offset, b.Offset) })
	note.Sequel, err = p.log.SequelAt(ctx, end)
	r.groupNotes[p.Partition] = note
	return err
}

// isNoted reports whether a key is that of a commit, of members, or of a share group.
func isNoted(key []byte) bool {
	if coordinator.IsCommitKey(key) {
		return true
	}
	_, isShare := coordinator.ShareGroupOf(key)
	_, isMembership := coordinator.ParseMembership(key, nil)
	return isShare || isMembership
}

// usableNote returns the note of a partition if its log goes on from there, and otherwise an empty one.
func (r *round) usableNote(ctx context.Context, p *part) *groupNote {
	note := r.groupNotes[p.Partition]
	if note == nil || note.TopicID != p.topic.id || note.Sequel.End < p.log.Start || !replay.KeepsTombstones(p.topic.config, note.Seen) {
		return &groupNote{}
	}
	if !note.HasSubscriptions || p.log.CheckSequel(ctx, &note.Sequel, true) != nil {
		return &groupNote{}
	}
	return note
}

func (r *round) saveGroupNotes() error {
	if len(r.groupNotes) == 0 {
		return nil
	}
	return r.journal.SaveNote(groupNotesFile, r.groupNotes)
}
