package remote

import (
	"fmt"
	"testing"
)

// TestLocateNear reads records backward without a cache, as klogfs top does.
func TestLocateNear(t *testing.T) {
	const batches, lines = 2, 10
	c := newFakeCluster()
	c.fill(batches, lines)
	p := c.open(t, Options{})
	locate := p.Locate
	for offset := int64(batches*lines - 1); offset >= 0; offset-- {
		r, err := locate(t.Context(), offset)
		if err != nil {
			t.Fatal(err)
		}
		if whole, err := r.ReadRecord(t.Context()); err != nil || string(whole.Value) != fmt.Sprintf("0/%097d", offset) {
			t.Fatalf("offset %d: %+v, %v", offset, whole, err)
		}
		locate = r.LocateNear
	}
	if fetches := p.s.fetches.Load(); fetches != batches {
		t.Errorf("%d fetches for %d batches", fetches, batches)
	}
}
