package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
)

// History is what a backup knows about the past of a partition.
type History struct {
	// Seen is a time before which the backup has all records.
	Seen time.Time
	// LogStart is the log start offset.
	LogStart int64
	// Cleaned is set if a cleaner has worked on the log, whatever its settings say.
	Cleaned bool
	// Missed has the offsets that a mirror couldn't copy in time.
	Missed []layout.OffsetRange
	// Deletion describes the start of the old cluster's log.
	Deletion Deletion
}

func (p *partition) history() History { return p.topic.source.Histories[p.Partition] }

// lose returns the error for a loss, or only warns if losses are accepted. repair, if not empty, is the way to avoid it.
func (r *replay) lose(what, repair string) error {
	if r.AcceptLoss {
		r.Warn(what)
		return nil
	}
	if repair != "" {
		repair += ", or "
	}
	return Refuse("%s: %sadd --accept-loss to go on all the same", what, repair)
}

// loseRecords is lose for records of some topics, which no later round would notice.
func (r *replay) loseRecords(topics []string, what, repair string) error {
	if r.AcceptLoss {
		r.journal.Remember(AcceptedLoss, topics...)
	}
	return r.lose(what, repair)
}

// mayBeCompacted reports whether the backup compacts the topic, or did so in the last round.
func (t *topic) mayBeCompacted() bool {
	cleaned := slices.ContainsFunc(t.source.Histories, func(h History) bool { return h.Cleaned })
	return cleaned || topicConfig(t.source.Config).compacts() || t.Config.compacts()
}

// isPurgedByDesign reports whether Kafka Streams deletes the records of the topic as soon as it has read them.
func (t *topic) isPurgedByDesign() bool { return naming.IsRepartitionTopic(t.OldName) }

// keepsTombstonesSince reports whether the backup still has the tombstones that it lacked at a time, in milliseconds since 1970.
// A cleaner keeps each one for delete.retention.ms after it has first seen it.
func (t *topic) keepsTombstonesSince(seen int64) bool {
	return KeepsTombstones(t.Config, seen) && KeepsTombstones(t.source.Config, seen)
}

// KeepsTombstones reports whether a topic with some settings still has all tombstones that were written after a time, in
// milliseconds since 1970.
func KeepsTombstones(settings map[string]string, since int64) bool {
	const usual = 24 * time.Hour
	kept := config.Milliseconds(topicConfig(settings).number(deleteRetentionKey, usual.Milliseconds()))
	return time.Since(time.UnixMilli(since)) < kept
}

// checkHistories refuses topics whose records have left the backup between two rounds.
func (r *replay) checkHistories(topics []*topic) error {
	var gone losses
	var outdated, outdatedTopics []string
	for _, t := range topics {
		compacted := t.mayBeCompacted()
		for _, p := range t.parts {
			if p.Sequel == nil { // it is new
				continue
			}
			if !t.isPurgedByDesign() {
				gone.add(p, p.goneOffsets(compacted))
			}
			if compacted && p.source.Gaps > 0 && p.Earlier > 0 && !t.keepsTombstonesSince(p.Seen) {
				outdated = append(outdated, p.String())
				outdatedTopics = append(outdatedTopics, t.Name)
			}
		}
	}
	var errs []error
	if gone.total > 0 {
		what := fmt.Sprintf("since the last run, the backup has lost or missed up to %s that the target lacks: %s",
			usertext.Count(gone.total, "record", "records"), gone.describe())
		errs = append(errs, r.loseRecords(gone.topics, what, ""))
	}
	if len(outdated) > 0 {
		what := "the last run is longer ago than delete.retention.ms, and compaction may have removed tombstones from " +
			usertext.Summary(outdated) + " since, so the target could keep deleted keys"
		errs = append(errs, r.loseRecords(outdatedTopics, what, r.journal.StartOver()))
	}
	return errors.Join(errs...)
}

// goneOffsets returns the number of offsets in the extent that the backup lacks for another reason than compaction. Some may have
// been markers.
func (p *partition) goneOffsets(compacted bool) int64 {
	gone := p.source.Deleted
	if !compacted {
		return gone + p.source.Gaps
	}
	for _, missed := range p.history().Missed {
		gone += max(min(missed.To, p.source.End)-max(missed.From, p.source.Start+p.source.Deleted), 0)
	}
	return gone
}

// checkComplete fails if records have left the backup that the first run of this round had found, and that no run has sent.
func (r *replay) checkComplete(context.Context) error {
	var gone losses
	repair := "add --catch-up, which sends the records that have replaced them"
	for _, p := range r.parts {
		missing := p.Records - p.Mark.Records
		if missing <= 0 {
			continue
		}
		replaced := p.topic.mayBeCompacted() && !p.Deleted && p.topic.keepsTombstonesSince(cmp.Or(p.SeenBefore, p.Seen))
		if r.Interim && (replaced || p.topic.isPurgedByDesign()) {
			continue
		}
		gone.add(p, missing)
		if !replaced || r.journal.Until != nil {
			repair = ""
		}
	}
	if gone.total == 0 {
		return nil
	}
	what := fmt.Sprintf("the restore is incomplete: retention, compaction or a deletion has taken %s from the backup that it had yet to send: %s",
		usertext.Count(gone.total, "record", "records"), gone.describe())
	return r.loseRecords(gone.topics, what, repair)
}

// losses counts missing records.
type losses struct {
	total          int64
	places, topics []string
	// setAside has the directories that may have the records.
	setAside []string
}

func (l *losses) add(p *partition, n int64) {
	if n > 0 {
		l.total += n
		l.topics = append(l.topics, p.Topic)
		l.places = append(l.places, fmt.Sprintf("%s (%d)", p.TopicPartition, n))
		l.setAside = append(l.setAside, p.topic.source.DeletedEarly...)
	}
}

// describe says where records are missing, and where they may be. Those directories may also have records that were sent.
func (l *losses) describe() string {
	text := usertext.Summary(l.places)
	if len(l.setAside) > 0 {
		dirs := slices.Compact(slices.Sorted(slices.Values(l.setAside)))
		text += "; the mirror has set aside deleted records in " + usertext.Summary(dirs) + ", which you can restore with --rename"
	}
	return text
}
