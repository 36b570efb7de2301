package replay

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/layout"
)

// This file applies backup.KeptSince to the topic's retentions of the last 7 days. The backup no longer has the deleted records,
// so the target tells their age.
// A retention that has come since the last round may have come after the deletion, so it only raises a doubt.

const week = 7 * 24 * time.Hour

// The retentions that keep the least and the most, and Kafka's default.
var (
	leastRetention   = layout.Retention{Ms: 0, Bytes: 1}
	mostRetention    = layout.Retention{Ms: -1, Bytes: -1}
	defaultRetention = layout.Retention{Ms: week.Milliseconds(), Bytes: -1}
)

// unknownLimit stands in for a value of a retention that the backup lacks.
const unknownLimit = math.MinInt32

// retentionIn returns the retention in some settings of the old topic.
func (t *topic) retentionIn(c topicConfig) layout.Retention {
	if !c.deletes() {
		return mostRetention
	}
	unset := layout.Retention{Ms: unknownLimit, Bytes: unknownLimit}
	if t.source.Histories[0].Deletion.HasDefaults {
		unset = defaultRetention
	}
	return layout.Retention{Ms: c.number(retentionTimeKey, unset.Ms), Bytes: c.number(retentionSizeKey, unset.Bytes)}
}

// noteRetentions sets OldRetentions for the next round.
func (t *topic) noteRetentions() {
	now := time.Now().UTC().Truncate(time.Second)
	all := []layout.Retention{t.retentionIn(t.source.Config)}
	for _, former := range slices.Concat(t.OldRetentions, t.source.Histories[0].Deletion.Former) {
		if former.Until.IsZero() {
			former.Until = now
		}
		isListed := slices.ContainsFunc(all, func(r layout.Retention) bool { return r.Ms == former.Ms && r.Bytes == former.Bytes })
		if !isListed && now.Sub(former.Until) < week {
			all = append(all, former)
		}
	}
	t.OldRetentions = all
}

// beginDeletions notes what later rounds need to judge deletions. It must be called before this round changes Config.
func (t *topic) beginDeletions() {
	switch {
	case t.OldRetentions != nil:
	case t.Config != nil: // an earlier release has begun the journal
		t.OldRetentions = []layout.Retention{t.retentionIn(t.Config)}
	default:
		t.noteRetentions()
	}
	t.Undated = t.Undated || t.totals.Records > 0 && t.totals.Oldest < 0
	for _, p := range t.parts {
		if p.Sequel != nil {
			continue
		}
		p.Deletions.Judged = p.source.Start
		if known := p.history().Deletion; known.IsArchive { // its older records are wanted
			p.Deletions.Judged = known.Start
		}
	}
}

// keptSince returns the timestamp from which on one of some retentions keeps the records that are followed by some bytes.
// assumed has the values for unknown limits.
func keptSince(retentions []layout.Retention, assumed layout.Retention, bytes int64, now time.Time) int64 {
	since := int64(backup.NoneKept)
	for _, r := range retentions {
		if r.Ms == unknownLimit {
			r.Ms = assumed.Ms
		}
		if r.Bytes == unknownLimit {
			r.Bytes = assumed.Bytes
		}
		since = min(since, backup.KeptSince(r, bytes, now))
	}
	return since
}

func (p *partition) surelyKeptSince(now time.Time) int64 {
	bytes := p.history().Deletion.Bytes
	if p.history().Deletion.MayBeLarger || p.topic.mayBeCompacted() { // the cleaner may have shrunk the log since
		bytes = math.MaxInt64
	}
	return keptSince(p.topic.OldRetentions, leastRetention, bytes, now)
}

func (p *partition) perhapsKeptSince(now time.Time) int64 {
	t := p.topic
	known := p.history().Deletion
	all := append(slices.Concat(t.OldRetentions, known.Former), t.retentionIn(t.source.Config))
	since := keptSince(all, mostRetention, known.Bytes, now)
	if t.Undated && since != backup.NoneKept {
		return backup.AllKept
	}
	return since
}

// findYoung reports for some ranges of the cluster's offsets whether they have a record with a timestamp, or a later one. It
// removes the ranges of partitions that fail.
func (r *replay) findYoung(
	ctx context.Context, s share, ranges map[*partition]layout.OffsetRange, timestampOf func(*partition, time.Time) int64,
) map[*partition]bool {
	now := time.Now()
	young := map[*partition]bool{}
	asked := map[int64][]*partition{}
	for p, offsets := range ranges {
		switch since := timestampOf(p, now); {
		case offsets.From >= offsets.To, since == backup.NoneKept:
		case since == backup.AllKept:
			young[p] = true
		default:
			asked[since] = append(asked[since], p)
		}
	}
	for since, parts := range asked {
		firsts := r.ends(ctx, share{s.pass, s.broker, parts}, since)
		for _, p := range parts {
			var err error
			first, answered := firsts[p]
			if answered && first >= 0 && first < ranges[p].From { // the leader finds only the first one of the log
				first, err = r.readToTimestamp(ctx, p, ranges[p], since)
			}
			young[p] = first >= 0 && first < ranges[p].To
			if err != nil {
				s.fail(p, err)
			}
			if err != nil || !answered {
				delete(ranges, p)
			}
		}
	}
	return young
}

// readToTimestamp returns the first of some offsets in the cluster with a timestamp or a later one. Otherwise it returns −1.
func (r *replay) readToTimestamp(ctx context.Context, p *partition, offsets layout.OffsetRange, since int64) (int64, error) {
	d := batch.NewDecoding()
	defer d.Release()
	for at := offsets.From; at < offsets.To; {
		fetched, err := r.Cluster.Fetch(ctx, p.leader, at, defaultMaxBatch, 0)
		if errors.Is(err, cluster.ErrOutOfRange) { // the target's retention is on
			err = cluster.Again(err)
		}
		if err != nil || len(fetched.Batches) == 0 && fetched.End >= offsets.To { // or the cleaner has removed the rest
			return -1, err
		}
		asked := at
		for h, bytes := range batch.All(fetched.Batches) {
			at = max(at, h.NextOffset())
			if h.MaxTimestamp < since {
				continue
			}
			if err := d.Decoder.Decode(bytes, &d.Records); err != nil {
				return -1, err
			}
			for record := (batch.Record{}); d.Records.Next(&record); {
				if record.Timestamp >= since && offsets.From <= record.Offset && record.Offset < offsets.To {
					return record.Offset, nil
				}
			}
		}
		if at == asked {
			return -1, errWithheld
		}
		r.progress()
		r.readLimit.Wait(ctx, len(fetched.Batches), r.progress)
	}
	return -1, nil
}
