package view

import (
	"context"
	"errors"
	"math"
	"sync/atomic"

	"klogfs/internal/base/fingerprint"
	"klogfs/logstore/layout"
	"klogfs/logstore/locks"
	"klogfs/logstore/segment"
)

// generation changes whenever text may have shifted. Each generation has its own views, so that the gaps of
// earlier readers don't affect new ones.
type generation struct {
	start int64 // the log start offset, or the first selected offset if that is higher
	// replaced is how many segments were cleaned or truncated since the log was opened.
	replaced int64
}

// generation returns the current generation of the records from an offset on.
func (v *Views) generation(from int64) generation {
	return generation{max(v.Log.LogStartOffset(), from), v.replacements.count.Load()}
}

// Generation returns a number that views of the same records share as long as their positions are the same. It is
// valid until the store is closed.
func (v *View) Generation() uint64 {
	return fingerprint.Of(v.generation.start, v.generation.replaced, int64(v.format.Edition()))
}

// replacements counts the segments that were cleaned or truncated.
type replacements struct {
	count atomic.Int64

	mu locks.Mutex[locks.ViewCounting]
	// files is the fingerprint of the log when it was last seen to change, and before the count at that time.
	files  uint64
	seen   bool
	before int64
}

// since returns how many segments were replaced since the log has had a fingerprint. The next mount sees only
// the fingerprint, so the result is 0 as often as possible.
func (r *replacements) since(files uint64) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.seen && files != r.files {
		r.before = r.count.Load()
	}
	r.files, r.seen = files, true
	return r.count.Load() - r.before
}

// Numbering returns a number that changes when records get other positions in the text, but not when the log
// grows. It is the same after the store was opened again, unless the log was truncated: that leaves no trace in its files.
func (v *View) Numbering(ctx context.Context) (uint64, error) {
	log, only := v.views.Log, Everything()
	if v.selection != nil {
		only = *v.selection
	}
	first := v.generation.start
	if only.Since != math.MinInt64 { // older records may be deleted without an effect
		if err := log.AwaitTransactions(ctx); err != nil {
			return 0, err
		}
		found, err := log.OffsetForTime(only.Since)
		if errors.Is(err, layout.ErrNoRecord) {
			found.Offset, err = log.EndOffset(), nil
		}
		if err != nil {
			return 0, err
		}
		first = max(found.Offset, only.From)
	}
	cleanedTo, _ := log.Dir.Cleaned(log.TopicPartition())
	segments, truncations := log.Segments(), log.TimesShortened()
	replaced := v.views.replacements.since(fingerprint.Of(log.LogStartOffset(), cleanedSizes(segments, cleanedTo), truncations))
	number := fingerprint.Of(first, cleanedSizes(only.segments(segments), cleanedTo), replaced, truncations, max(int64(v.format.Edition())-1, 0))
	if v.generation == v.views.generation(only.From) {
		v.numbering.Store(&number)
		return number, nil
	}
	if last := v.numbering.Load(); last != nil { // the log has changed, but the readers keep their positions
		return *last, nil
	}
	return fingerprint.Of(int64(v.Generation()), -1), nil
}

// cleanedSizes returns a fingerprint of the sizes of the segments below the cleaner's checkpoint. Each pass that
// removes a record changes it.
func cleanedSizes(segments []*segment.Segment, cleanedTo int64) int64 {
	var sum uint64
	for _, s := range segments {
		if !s.Sealed() || s.Base >= cleanedTo {
			break
		}
		sum = fingerprint.Of(int64(sum), s.Base, s.Size())
	}
	return int64(sum)
}
