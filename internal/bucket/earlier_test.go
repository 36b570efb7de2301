package bucket_test

import (
	"testing"

	"klogfs/internal/bucket/blocks"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/history"
)

// TestSearchForIntactStateIsBounded checks that few of many damaged states are read, whether they share a layer or each lacks its own.
func TestSearchForIntactStateIsBounded(t *testing.T) {
	const intact, all = 7, 1500
	for isShared, most := range map[bool]int{true: 10, false: 250} {
		w := newWriter(t, map[string]string{"a-0/file": "tea"})
		for w.state.Number < all {
			if isShared && w.state.Number > intact {
				w.state.Number++
				sealed, err := format.Codec{}.SealState(&w.state)
				w.check(err)
				w.Overwrite(format.StateKey(w.state.Number), sealed)
				continue
			}
			w.commit()
			if w.state.Number > intact {
				w.Remove(w.keys[w.state.Number][2])
			}
		}
		reader := blocks.NewReader(w.Memory, format.Codec{}, blocks.Options{KeepDamage: true})
		found, err := history.Opener{Store: w.Memory, Reader: reader}.Before(t.Context(), all)
		w.check(err)
		w.check(reader.Close())
		if got := w.Counts().Requests; found == nil || found.Number != intact || got > most {
			t.Errorf("shared %v: got %+v with %d requests, want state %d with at most %d", isShared, found, got, intact, most)
		}
	}
}
