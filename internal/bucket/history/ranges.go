package history

import (
	"cmp"
	"log/slog"
	"maps"
	"math"
	"slices"
	"time"

	"klogfs/internal/bucket/format"
)

// Range is states with consecutive numbers. AsOf takes both of its times.
type Range struct {
	From   time.Time `json:"from"`
	To     time.Time `json:"to"`
	States int       `json:"states"`
	// Hidden is set if somebody has deleted or overwritten them, but the bucket has their versions.
	Hidden bool `json:"hidden"`
}

// Ranges returns the ranges, oldest first. It reads only the states at their ends, and warns of what it leaves out.
func (t *Timeline) Ranges(log *slog.Logger) (ranges []Range, _ error) {
	t.has(math.MaxInt)
	top, newest := t.readable(0, len(t.seen))
	if newest == nil {
		return nil, cmp.Or(t.err, t.unreadable[0])
	}
	own, doubt := t.compareTimes(top, newest)
	if doubt != "" {
		log.Warn(doubt)
	}
	pauses := t.findPauses(top, len(t.seen)-1, max(newest.History/500, time.Minute), own) // which bounds their number
	for end := top + 1; end <= len(t.seen); end++ {
		isLast := end == len(t.seen)
		if !isLast && !slices.Contains(pauses, end) && !t.isBeforeGap(end) && t.seen[end].hidden == t.seen[top].hidden {
			continue
		}
		r := t.rangeOf(top, end, own)
		if r.States > 0 {
			ranges = append(ranges, r)
			if t.isBeforeGap(top) {
				log.Warn("states are missing, or later ones are forged", slog.String("after", show(r.To)))
			}
		}
		top = end
	}
	if bad := slices.Sorted(maps.Keys(t.unreadable)); len(bad) > 0 {
		log.Warn("some states can't be read", slog.Any("cause", t.unreadable[bad[0]]))
	}
	slices.Reverse(ranges)
	return ranges, t.err
}

// rangeOf returns the states from top to before end, without those at its ends that AsOf can't open.
func (t *Timeline) rangeOf(top, end int, own bool) Range {
	newest, _ := t.readable(top, end)
	isUnusable := func(i int, s *format.State) bool { return s.Unfinished || t.wasSwept(i, s) }
	oldest := t.bisect(newest, end, isUnusable, newest, end-1) - 1
	for oldest > newest && t.state(oldest) == nil {
		oldest--
	}
	if oldest < newest {
		return Range{}
	}
	to := t.timeOf(newest, own)
	from := slices.MinFunc([]time.Time{t.timeOf(oldest, own), to}, time.Time.Compare) // a copy has any order
	return Range{From: RoundUp(from), To: RoundUp(to), States: oldest - newest + 1, Hidden: t.seen[newest].hidden}
}

// compareTimes judges by the newest and the oldest states whether the own times count, and returns a reason to doubt the times.
func (t *Timeline) compareTimes(newest int, state *format.State) (own bool, doubt string) {
	isCopy := t.isCopied(newest) || t.isCopied(len(t.seen)-2) || t.precedesLayers(newest, state)
	switch {
	case t.trusts:
		return true, ""
	case isCopy && t.hasVersions():
		return false, doubtLate
	case isCopy:
		return true, doubtOwn
	case t.lead(newest) > tolerance:
		return false, doubtClock
	}
	return false, ""
}

// isCopied reports whether a state was stored in a way that a slow upload can't explain.
func (t *Timeline) isCopied(i int) bool {
	state := t.state(i)
	overlaps := state != nil && t.has(i+1) && t.seen[i+1].stored.Sub(state.Time) > time.Second // a writer first stores the state before
	return overlaps || t.lead(i) < -MaxSkew
}

// precedesLayers reports whether a state was stored before its newest layer. Only a copy has that order.
func (t *Timeline) precedesLayers(i int, state *format.State) bool {
	key := format.NewDataKey(0) // no object has it
	for _, shard := range state.Shards {
		for _, layer := range shard.Layers {
			key = max(key, layer.Object)
		}
	}
	layer, err := first(t.store.Versions(t.ctx, key))
	t.err = cmp.Or(t.err, err)
	return layer.Stored.After(t.seen[i].stored)
}

// findPauses returns the states after which the mirror has paused for longer than least. Own times need requests, so for those it
// looks only where states are rarer than an idle mirror's, and can miss a pause.
func (t *Timeline) findPauses(low, high int, least time.Duration, own bool) []int {
	const idle = 25 * time.Second
	length := t.seen[low].stored.Sub(t.seen[high].stored)
	if own {
		length = t.timeOf(low, own).Sub(t.timeOf(high, own)) - time.Duration(high-low)*idle
	}
	switch {
	case length <= least:
		return nil
	case high == low+1:
		return []int{high}
	}
	middle := (low + high) / 2
	return append(t.findPauses(low, middle, least, own), t.findPauses(middle, high, least, own)...)
}
