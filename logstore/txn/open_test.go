package txn

import (
	"testing"

	"pgregory.net/rapid"

	"klogfs/internal/test/fixture"
)

func TestStableOffsetFollowsOpenTransactions(t *testing.T) {
	fixture.Check(t, func(t *rapid.T) {
		st := newState(nil, 0)
		st.setOpen(map[int64]int64{0: 1, 1: 0})
		for i, producer := range rapid.SliceOf(rapid.Int64Range(0, 5)).Draw(t, "producers") {
			offset := int64(i + 2)
			if _, open := st.Open[producer]; open {
				st.removeOpen(producer)
			} else {
				st.addOpen(producer, offset)
			}
			want := offset + 1
			for _, first := range st.Open {
				want = min(want, first)
			}
			if got := st.stable(offset + 1); got != want || len(st.begun) > 2*len(st.Open) {
				t.Fatalf("got %d, want %d; %d beginnings are kept for %v", got, want, len(st.begun), st.Open)
			}
		}
	})
}
