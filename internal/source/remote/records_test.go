package remote

import (
	"fmt"
	"testing"

	"klogfs/internal/source"
)

// TestNewestFetchesEachBatchOnce reads records backward without a cache, as klogfs top does.
func TestNewestFetchesEachBatchOnce(t *testing.T) {
	const batches, lines = 2, 10
	c := newFakeCluster()
	c.fill(batches, lines)
	p := c.open(t, source.Options{})
	records, err := p.s.Newest(t.Context(), p.tp)
	if err != nil || len(records) != batches*lines {
		t.Fatal(records, err)
	}
	for i, r := range records {
		if string(r.Value) != fmt.Sprintf("0/%097d", len(records)-1-i) {
			t.Errorf("record %d: %+v", i, r)
		}
	}
	if fetches := p.s.fetches.Load(); fetches != batches {
		t.Errorf("%d fetches for %d batches", fetches, batches)
	}
}
