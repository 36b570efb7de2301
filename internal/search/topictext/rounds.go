package topictext

import (
	"context"
	"slices"
)

// mostRoundEnds limits the rounds that wait for a reader, because a program may ask for the size again and again.
const mostRoundEnds = 16

// A roundEnd is where a round must end: at the snapshot of an open, or of a size that a program has got. Otherwise a late record could
// be sorted in before that size, which would then end within a line.
type roundEnd struct {
	ends offsets
	// told is that size, or 0.
	told int64
}

// addRoundEnd makes a round end at the latest snapshot.
func (t *Text) addRoundEnd(told int64) {
	if last := len(t.roundEnds) - 1; last >= 0 && slices.Equal(t.roundEnds[last].ends, t.ends()) {
		t.roundEnds[last].told = max(t.roundEnds[last].told, told)
		return
	}
	if len(t.roundEnds) == mostRoundEnds { // programs go by the first sizes, or by the last ones
		t.roundEnds = slices.Delete(t.roundEnds, mostRoundEnds/2, mostRoundEnds/2+1)
	}
	t.roundEnds = append(t.roundEnds, roundEnd{t.ends(), told})
}

// nextEnds returns the ends of the next round.
func (t *Text) nextEnds() offsets {
	if len(t.roundEnds) > 0 {
		return t.roundEnds[0].ends
	}
	return t.ends()
}

// endRound is called when the index has all text of its round. That tells the true size up to there.
func (t *Text) endRound() {
	ends, length := t.index.next.ends, t.index.end
	if len(t.roundEnds) > 0 && slices.Equal(t.roundEnds[0].ends, ends) {
		if length < t.roundEnds[0].told {
			t.size.shortAt = length
			t.size.overstated = t.size.bytes
		}
		t.roundEnds = t.roundEnds[1:]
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
	if t.isLatest {
		return errChanged
	}
	for i := range t.logs {
		t.logs[i].End = min(t.logs[i].End, max(t.index.next.from.of(i), t.size.ends.of(i)))
	}
	if err := t.refresh(ctx, false); err != nil {
		return err
	}
	lower := func(ends offsets) offsets {
		ends = slices.Clone(ends)
		for i := range ends {
			ends[i] = min(ends[i], t.logs[i].End)
		}
		return ends
	}
	t.index.lowerEnds(lower(t.index.next.ends))
	for i := range t.roundEnds {
		t.roundEnds[i].ends = lower(t.roundEnds[i].ends)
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
