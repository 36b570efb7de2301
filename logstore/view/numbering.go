package view

import (
	"context"
	"errors"
	"math"

	"klogfs/batch"
	"klogfs/internal/base/fingerprint"
	"klogfs/logstore/layout"
	"klogfs/logstore/shifts"
)

// generation changes whenever text may have shifted. Each generation has its own views, so that the gaps of
// earlier readers don't affect new ones.
type generation struct {
	start int64 // the log start offset, or the first selected offset if that is higher
	// replaced is how many segments were cleaned or truncated since the log was opened, plus its late commits.
	replaced int64
}

// generation returns the current generation of the records from an offset on.
func (v *Views) generation(from int64) generation {
	return generation{max(v.Log.LogStartOffset(), from), v.replaced.Load() + v.Log.LateCommits()}
}

// Cleanings returns how many segments were cleaned or truncated since the log was opened.
func (v *Views) Cleanings() int64 { return v.replaced.Load() }

// Generation returns a number that views of the same records share as long as their positions are the same. It is
// valid until the store is closed.
func (v *View) Generation() uint64 {
	number := fingerprint.Of(v.generation.start, v.generation.replaced, int64(v.format.Edition()))
	if v.selection.isStable() {
		return ^number
	}
	return number
}

// Numbering returns a number that changes when records get other positions in the text, but not when the log
// grows. It is the same after the store was opened again. For that, it saves the history of the log beside it. That
// of a broker's log is saved in Options.CacheDir; without one, the next store can't know what the log has lost.
func (v *View) Numbering(ctx context.Context) (uint64, error) {
	only := Everything()
	if v.selection != nil {
		only = *v.selection
	}
	first, err := v.firstOffset(ctx, only)
	if err != nil {
		return 0, err
	}
	w, err := v.views.updatedWatch(ctx)
	if err != nil {
		return 0, err
	}
	schemaChanges, current := w.file.SchemaChanges(v.format)
	if !current || v.generation != v.views.generation(only.From) { // the readers keep their positions
		if last := v.numbering.Load(); last != nil {
			return *last, nil
		}
		return fingerprint.Of(int64(v.Generation()), -1), nil
	}
	known := w.file.History()
	cleaned := known.Removals.Newest(first, only.To)
	if cleaned == 0 {
		cleaned = sizesOf(known.Cleaned, max(only.From, v.generation.start), only.To)
	}
	// Log shippers store the number. If these arguments or their order change, they repeat all records.
	number := fingerprint.Of(first, cleaned, v.leftOut(), known.Losses.Newest(first, only.To), schemaChanges)
	v.numbering.Store(&number)
	return number, nil
}

// firstOffset returns the offset at which the text begins.
func (v *View) firstOffset(ctx context.Context, only Selection) (int64, error) {
	log := v.views.Log
	if only.Since == math.MinInt64 {
		return v.generation.start, nil
	}
	if err := log.AwaitTransactions(ctx); err != nil {
		return 0, err
	}
	found, err := log.OffsetForTime(only.Since) // older records may be deleted without an effect
	if v.views.opts.SkipCorrupt && batch.IsCorruption(err) {
		return max(found.Offset, v.generation.start), nil
	}
	if errors.Is(err, layout.ErrNoRecord) {
		return max(log.EndOffset(), only.From), nil
	}
	return max(found.Offset, only.From), err
}

// sizesOf returns a fingerprint of the sizes of those segments that have offsets from one up to another.
func sizesOf(segments []shifts.Segment, from, to int64) int64 {
	var sum uint64
	for _, s := range segments {
		if s.Next > from && s.Base < to {
			sum = fingerprint.Of(int64(sum), s.Base, s.Size)
		}
	}
	return int64(sum)
}
