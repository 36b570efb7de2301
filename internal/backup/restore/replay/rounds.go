package replay

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/layout"
)

// A catch-up is another round of the same restore. It has its own extents, producer and marks, and is sent, verified and
// resumed like the first one. The rows and the table go on.

// RefusalError is returned if the same command would fail again. Its text names the way out.
type RefusalError struct{ error }

// Refuse returns a *RefusalError.
func Refuse(format string, args ...any) error { return &RefusalError{fmt.Errorf(format, args...)} }

// UseState notes the time that chooses the state of a bucket, in a form that doesn't depend on the clock. It refuses to finish a
// round from another state, because that would send the records of the first one. A catch-up may go on with the newest.
func (j *Journal) UseState(asOf string) error {
	if !j.Resumes || j.Round > 0 && asOf == "" || asOf == j.AsOf {
		j.AsOf = asOf
		return nil
	}
	begun := "without --as-of"
	if j.AsOf != "" {
		begun = "with --as-of " + usertext.Escape(j.AsOf)
	}
	return Refuse("the unfinished restore in %s has begun %s: run it so again, or, "+giveUp, usertext.ShellPath(j.Dir), begun)
}

// Continue makes the next Run a new round of the last restore that has finished.
func (j *Journal) Continue() error {
	if j.Finished == "" {
		return Refuse("--catch-up goes on after a restore, but %s has none of %s into this cluster: "+
			"give the same backup, selection and --state-dir as then (topics may be left out, but not added), or restore without --catch-up first",
			usertext.ShellPath(j.stateDir), j.Command)
	}
	s, err := readState(j.Finished, finishedFile)
	if layout.IsGone(err) {
		return Refuse("the restore in %s has kept no journal, as with klogfs 0.1.0, so --catch-up can't go on: "+
			"delete its topics, and restore them again", usertext.ShellPath(j.Finished))
	}
	if err != nil {
		return Refuse("read the journal in %s: %w: delete its topics, and restore them again", usertext.ShellPath(j.Finished), err)
	}
	s.AsOf = j.AsOf
	j.state = *s
	j.Dir = j.Finished
	j.Finished = ""
	j.Resumes = false
	j.Continues = true
	j.Round++
	j.RoundRow = j.RowBytes
	j.Producer = nil // the leaders may have forgotten the last one
	j.Narrowed = j.narrowed
	selection := ParseCommand(j.Narrowed).Topics
	for _, t := range j.Topics {
		t.Again = true
		t.LeftOut = t.Gone || !selection.Has(t.OldName)
	}
	return nil
}

// canContinue reports whether a catch-up can follow the last restore that has finished.
func (j *Journal) canContinue() bool {
	if j.Finished == "" || j.Until != nil {
		return false
	}
	_, err := os.Stat(filepath.Join(j.Finished, finishedFile))
	return err == nil
}

// Sequels returns where the records of each partition of a topic go on after the journal's round. They may be nil.
func (j *Journal) Sequels(topic string) (sequels []*logcopy.Sequel) {
	if t := j.Topics[topic]; t != nil {
		for _, p := range t.Partitions {
			sequels = append(sequels, p.Sequel)
		}
	}
	return sequels
}

// ForgetDeleted removes the topics that the cluster doesn't have, so that a new round sends them whole. It
// must be called before their records are selected.
func ForgetDeleted(ctx context.Context, opts Options, journal *Journal, warn func(string)) error {
	r := newReplay(opts, Backup{Warn: warn}, journal)
	return r.watch(ctx, func(ctx context.Context) error {
		return r.withMetadata(ctx, func(m cluster.Metadata, _ cluster.Broker) error { return r.forgetDeleted(m) })
	})
}

func (r *replay) forgetDeleted(m cluster.Metadata) error {
	var deleted []string
	for _, name := range slices.Sorted(maps.Keys(r.journal.Topics)) {
		t := r.journal.Topics[name]
		current, exists := m.Topics[name]
		switch {
		case t.LeftOut && (!exists || current.Err == nil && current.ID != t.ID):
			r.journal.Forget(name)
		case t.LeftOut:
		case !exists && !t.HasBegun():
			delete(r.journal.Topics, name)
		case !exists:
			deleted = append(deleted, name)
		case !t.HasBegun():
		case current.Err != nil:
			return fmt.Errorf("%s: %w", name, current.Err)
		case current.ID != t.ID:
			return Refuse("topic %s was deleted and created again in the target: stop its clients there; then %s", name, r.journal.StartOver())
		}
	}
	for _, name := range deleted {
		r.journal.Forget(name)
	}
	r.warnOf(deleted, "the target no longer has %s: sending all that the backup has of it")
	return nil
}

// Forget removes a topic from the journal, and from the table of offsets.
func (j *Journal) Forget(topic string) {
	delete(j.Topics, topic)
	j.forgetFindings(topic)
	j.Table = table{}
}

// beginRound prepares the state of a topic for the records that follow the last round.
func (t *topic) beginRound(j *Journal) {
	t.Plan = Plan{Append: t.Append, Replicas: t.Replicas, Retention: t.Retention}
	t.Committed = map[string]bool{}
	hasGrown := len(t.source.Logs) != len(t.Partitions)
	for number, log := range t.source.Logs {
		if number == len(t.Partitions) {
			start := t.Others[int32(number)]
			delete(t.Others, int32(number))
			t.Partitions = append(t.Partitions, &partitionState{Row: j.newRow(), Origin: start, LogStart: start, Start: start, Mark: mark{Offset: start}})
		}
		t.Partitions[number].beginRound(log)
		hasGrown = hasGrown || log.Records > 0
	}
	if hasGrown {
		t.enter(reopened)
	}
}

func (p *partitionState) beginRound(log *logcopy.Selection) {
	p.Extent = log.Extent
	p.Records = log.Records
	p.Start += p.Mark.Records // the log ends later if somebody else has written to it
	p.Earlier += p.Mark.Records
	p.Mark = mark{Next: log.Start, Offset: p.Start}
	if log.Records == 0 {
		p.Mark.Next = log.End
	}
	p.Deleted = false
	for _, g := range p.Groups {
		if g.Old > log.Start { // late records may now come before it
			g.Old = untranslated
		}
	}
}

// planRound checks that a later round can go on with the topics of earlier ones, and plans their settings.
func (r *replay) planRound(ctx context.Context, m cluster.Metadata) error {
	topics := filter(r.topics, func(t *topic) bool { return t.Again })
	if len(topics) == 0 {
		return nil
	}
	if err := r.checkUntouched(ctx, m); err != nil {
		return err
	}
	if !r.journal.Continues {
		return r.planReleased(ctx, topics)
	}
	current, err := r.readConfigs(ctx, namesOf(topics))
	if err != nil {
		return err
	}
	if err := errors.Join(r.checkLogStarts(topics, current), r.checkHistories(topics), r.checkOrder(ctx, topics)); err != nil {
		return err
	}
	if err := r.planSettingsAgain(ctx, topics, current); err != nil {
		return err
	}
	return r.registerProducer(ctx, topics[0])
}

// noteSelections adds to the state what the next round must know about this one.
func (r *replay) noteSelections() {
	for _, t := range r.topics {
		t.Largest = max(t.Largest, int64(t.totals.Largest))
		if t.Config == nil {
			t.Config = topicConfig(t.source.Config).with(nil)
		}
		for _, p := range t.parts {
			switch {
			case r.journal.Continues || !t.HasBegun() && p.Sequel == nil:
				p.Sequel = &p.source.Sequel
				p.SeenBefore = p.Seen
				p.Seen = p.history().Seen.UnixMilli()
			case p.Sequel == nil: // version 1 has begun it, at an unknown time
				p.Sequel = &p.source.Sequel
			}
			if !t.Again {
				p.OldOrigin = p.Extent.Start
			}
			p.Shrunk = p.Shrunk || p.hasShrunk()
			p.Deleted = p.Deleted || p.hasShrunk() && p.source.Start+p.source.Deleted > p.Mark.Next
		}
	}
}

// checkOrder notes the transactions that come after later records, because the first round has passed them while they were open.
// It refuses them if that would give a key an outdated value.
func (r *replay) checkOrder(ctx context.Context, topics []*topic) error {
	for _, t := range topics {
		for _, p := range t.parts {
			if err := p.findReordered(ctx, r.journal.StartOver()); err != nil {
				return err
			}
		}
	}
	return nil
}

// findReordered sets Reordered if this round sends such records.
func (p *partition) findReordered(ctx context.Context, startOver string) error {
	if len(p.source.Late) == 0 {
		return nil
	}
	first := p.Sequel.After
	for record, err := range p.records(ctx, p.source.Start) {
		if err != nil {
			return err
		}
		first = record.Offset
		break
	}
	if first >= p.Sequel.After {
		return nil
	}
	p.Reordered = layout.OffsetRange{From: first, To: p.Sequel.After}
	offset, err := p.source.Overtaken(ctx)
	if err == nil && offset >= 0 {
		err = Refuse("%s: the record at offset %d was in an open transaction during the first restore, and would now replace a later value of its key: "+
			"catch up when that key has a newer record, or %s", p.TopicPartition, offset, startOver)
	}
	return err
}
