package topictext

import "slices"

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

// isWithin reports whether no end of a is after that of b.
func isWithin(a, b offsets) bool {
	for i, end := range a {
		if end > b.of(i) {
			return false
		}
	}
	return true
}
