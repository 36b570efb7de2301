package txn

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"klogfs/index"
	"klogfs/internal/test/fixture"
)

func TestAbortedBetweenFindsOverlaps(t *testing.T) {
	l := newTestLog(t)
	l.own = true
	fixture.Check(t, func(t *rapid.T) {
		ps := NewProducers(nil, 0)
		txns := Transactions{Log: l}
		txns.Track(ps)
		var want []index.AbortedTxn
		random := rapid.Int64Range(0, 600)
		for offset := range int64(600) {
			producer := rapid.Int64Range(0, 9).Draw(t, "producer")
			if _, open := ps.Open[producer]; open {
				want = append(want, ps.end(producer, offset, nil))
			} else {
				ps.addOpen(producer, offset)
			}
		}
		start := random.Draw(t, "start")
		from := random.Draw(t, "from")
		to := from + random.Draw(t, "length")
		ps.Forget(start)
		want = slices.DeleteFunc(want, func(a index.AbortedTxn) bool { return a.LastOffset < max(start, from) || a.FirstOffset >= to })
		slices.SortFunc(want, func(a, b index.AbortedTxn) int { return int(a.FirstOffset - b.FirstOffset) })
		if got, err := txns.AbortedBetween(from, to); err != nil || !slices.Equal(got, want) {
			t.Fatalf("got %v, %v, want %v", got, err, want)
		}
	})
}

// One transaction spans all others, so the last stable offset of their markers doesn't tell where to stop.
func TestFindingAbortsLooksAtFew(t *testing.T) {
	const producers = 50_000
	st := newState(nil, 0)
	st.addOpen(0, 0)
	for producer := int64(1); producer < producers; producer++ {
		st.addOpen(producer, 2*producer)
		st.end(producer, 2*producer+1, nil)
	}
	st.end(0, 2*producers, nil)
	looks := 0
	found := st.byOffset.find(func(s span) bool {
		looks++
		return s.first <= 5000 && s.last >= 5000
	})
	if len(found) != 2 || looks > 200 {
		t.Errorf("%d looks have found %v", looks, found)
	}
}
