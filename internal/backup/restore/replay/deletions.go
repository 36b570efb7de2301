package replay

import (
	"context"
	"errors"
	"math"
	"slices"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
)

// Deletion is what a backup knows about the records that the old cluster has deleted from a partition.
type Deletion struct {
	// Start is the old cluster's log start offset, and Bytes the size of its log from there on.
	Start, Bytes int64
	// MayBeLarger is set if Bytes lacks tiered storage.
	MayBeLarger bool
	// Hidden is the reason if Start may be too low.
	Hidden string
	// IsArchive is set if the backup keeps records before Start on purpose.
	IsArchive bool
	// ByRequest is set if no retention can have ended at Start.
	ByRequest bool
	// Early has offsets that a mirror has found to be deleted early.
	Early []layout.OffsetRange
	// Former has the retentions that a mirror has lately seen replaced.
	Former []layout.Retention
	// HasDefaults is set if the keys that the topic's settings lack have Kafka's defaults. Otherwise they are unknown.
	HasDefaults bool
}

// deletionState is what the rounds so far have found out about the deletions of a partition.
type deletionState struct {
	// Judged is the offset in the backup up to which deletions are dealt with.
	Judged int64 `json:"judged,omitempty"`
	// Early and Doubtful are the offsets in the cluster after the last deletion that was early, and that may have been.
	Early    int64 `json:"early,omitempty"`
	Doubtful int64 `json:"doubtful,omitempty"`
}

// deletedRange has the restored records that the old cluster has deleted, and that no round has judged.
type deletedRange struct {
	// old and new are their offsets in the backup and in the cluster. Both end at 0 if there are none.
	old, new layout.OffsetRange
	// cut is the offset in the cluster of the first restored record that the old cluster still has. It is before the end of new
	// only if the order has changed.
	cut int64
}

func (d *deletedRange) add(w row, judged, start int64) {
	if w.old+w.count > start {
		d.cut = min(d.cut, w.new+max(start-w.old, 0))
	}
	from := max(w.old, judged)
	to := min(w.old+w.count, start)
	if from < to {
		shift := w.new - w.old
		d.old = layout.OffsetRange{From: min(d.old.From, from), To: max(d.old.To, to)}
		d.new = layout.OffsetRange{From: min(d.new.From, from+shift), To: to + shift}
	}
}

// findDeleted translates the old cluster's log start offsets of some partitions. No rows may be buffered.
func (r *replay) findDeleted(parts []*partition) (_ map[*partition]*deletedRange, err error) {
	found := map[*partition]*deletedRange{}
	if len(parts) == 0 {
		return found, nil
	}
	byRow := map[int64]*partition{}
	none := layout.OffsetRange{From: math.MaxInt64}
	for _, p := range parts {
		byRow[int64(p.Row)] = p
		found[p] = &deletedRange{old: none, new: none, cut: p.Mark.Offset}
	}
	journal, err := openFinished(r.journal.Dir, &r.journal.state) // a plan has no open file
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, journal.Close()) }()
	in := r.rowReaderOf(journal, byRow)
	var rows []placedRow
	for block := range journal.blocks() {
		rows, err = in.read(rows[:0], block)
		if err != nil {
			return nil, err
		}
		for _, w := range rows {
			found[w.p].add(w.row, w.p.Deletions.Judged, w.p.history().Deletion.Start)
		}
	}
	return found, nil
}

// compareDeletions adds to the checklist of a later round what the old cluster has deleted early, and the cluster still has.
func (r *replay) compareDeletions(ctx context.Context) error {
	if r.journal.Round == 0 || r.Interim {
		return nil
	}
	parts := slices.DeleteFunc(slices.Clone(r.parts), func(p *partition) bool {
		isNew := p.history().Deletion.Start > p.Deletions.Judged
		isPending := max(p.Deletions.Early, p.Deletions.Doubtful) > p.LogStart
		return p.topic.isPurgedByDesign() || p.Earlier+p.Mark.Records == 0 || !isNew && !isPending
	})
	if err := r.journal.flushRows(); err != nil {
		return err
	}
	deleted, err := r.findDeleted(parts)
	if err != nil {
		return err
	}
	err = r.onLeaders(ctx, parts, func(*partition) bool { return true }, func(s share) { r.judgeDeletions(ctx, s, deleted) })
	if err != nil {
		return err
	}
	r.journal.mu.Lock()
	for _, t := range r.topics {
		t.noteRetentions()
	}
	r.journal.mu.Unlock()
	return r.listDeletions(ctx, parts)
}

// judgeDeletions sets logStart and Deletions.
func (r *replay) judgeDeletions(ctx context.Context, s share, deleted map[*partition]*deletedRange) {
	left := map[*partition]layout.OffsetRange{}
	for p, start := range r.ends(ctx, s, cluster.Earliest) {
		p.logStart = start
		d := deleted[p]
		left[p] = layout.OffsetRange{From: max(d.new.From, start), To: min(d.new.To, d.cut)}
	}
	surely := r.findYoung(ctx, s, left, (*partition).surelyKeptSince)
	perhaps := r.findYoung(ctx, s, left, (*partition).perhapsKeptSince)
	r.journal.mu.Lock()
	defer r.journal.mu.Unlock()
	for p := range left {
		d := deleted[p]
		known := p.history().Deletion
		isSetAside := slices.ContainsFunc(known.Early, func(e layout.OffsetRange) bool { return e.From < d.old.To && d.old.From < e.To })
		if isSetAside || surely[p] || perhaps[p] && known.ByRequest {
			p.Deletions.Early = d.cut
		}
		if perhaps[p] || d.new.To > d.cut {
			p.Deletions.Doubtful = max(p.Deletions.Doubtful, d.new.To)
		}
		p.Deletions.Judged = max(p.Deletions.Judged, min(known.Start, p.source.End))
	}
}

// CompareDeletionsAgain renews that part of the checklist with what the backup knows by now, by the partitions of the cluster.
func (r *Report) CompareDeletionsAgain(ctx context.Context, now map[naming.TopicPartition]Deletion) error {
	for _, p := range r.run.parts {
		if d, ok := now[p.TopicPartition]; ok {
			p.topic.source.Histories[p.Partition].Deletion = d
		}
	}
	return r.run.watch(ctx, r.run.compareDeletions)
}
