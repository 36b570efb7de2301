package topictext

import (
	"context"
	"slices"
)

// mostStops limits the stops that wait for a reader, who may ask for the size again and again.
const mostStops = 16

// A stop is where a round must end: at the ends that the logs had when a file was opened, or when somebody got its size. Otherwise a
// late record could get before that size, which would then end within a line.
type stop struct {
	ends offsets
	// told is that size, or 0.
	told int64
}

// addStop makes a round end at the ends of the last look.
func (t *Text) addStop(told int64) {
	if last := len(t.stops) - 1; last >= 0 && slices.Equal(t.stops[last].ends, t.ends()) {
		t.stops[last].told = max(t.stops[last].told, told)
		return
	}
	if len(t.stops) == mostStops { // programs go by the first sizes, or by the last ones
		t.stops = slices.Delete(t.stops, mostStops/2, mostStops/2+1)
	}
	t.stops = append(t.stops, stop{t.ends(), told})
}

// nextEnds returns the ends of the next round.
func (t *Text) nextEnds() offsets {
	if len(t.stops) > 0 {
		return t.stops[0].ends
	}
	return t.ends()
}

// endRound is called when the index has all text of its round. That tells the true size up to there.
func (t *Text) endRound() {
	ends, length := t.index.next.ends, t.index.end
	if len(t.stops) > 0 && slices.Equal(t.stops[0].ends, ends) {
		if length < t.stops[0].told {
			t.size.shortAt = length
			t.size.overstated = t.size.bytes
		}
		t.stops = t.stops[1:]
	}
	if ends != nil && isWithin(t.size.ends, ends) {
		t.size.bytes = length
		t.size.ends = ends
		t.size.isExact = true
	}
}

// lowerEnds is called when a log has met an open transaction below its end. It ends the rounds there, but not before what was
// read or measured.
func (t *Text) lowerEnds(ctx context.Context) error {
	t.stopMerge()
	for i := range t.logs {
		t.logs[i].End = min(t.logs[i].End, max(t.index.next.from.of(i), t.size.ends.of(i)))
	}
	if err := t.look(ctx, false); err != nil {
		return err
	}
	lower := func(ends offsets) offsets {
		ends = slices.Clone(ends)
		for i := range ends {
			ends[i] = min(ends[i], t.logs[i].End)
		}
		return ends
	}
	x := &t.index
	x.next.ends = lower(x.next.ends)
	for _, p := range x.pieces {
		if p.mark != nil && p.round == x.next.round {
			p.mark.ends = x.next.ends
		}
	}
	for i := range t.stops {
		t.stops[i].ends = lower(t.stops[i].ends)
	}
	return nil
}

// isWithin reports whether no end of a is after that of b.
func isWithin(a, b offsets) bool {
	for i, end := range a {
		if end > b.of(i) {
			return false
		}
	}
	return true
}
