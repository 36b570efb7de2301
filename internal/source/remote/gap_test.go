package remote

import (
	"errors"
	"testing"

	"klogfs/batch"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
)

func newCompactedCluster() *fakeCluster {
	c := newFakeCluster()
	c.config["cleanup.policy"] = "compact"
	return c
}

// TestEmptyAnswersOfCompactedLog checks that no number of empty answers makes a reader skip records. klogfs asks the leader
// again until --timeout. It skips offsets only at the end of a compacted log on the leader's disk, while the leader sends
// earlier records and knows of no later one.
func TestEmptyAnswersOfCompactedLog(t *testing.T) {
	for _, firstTimestamp := range []int64{0, 1 << 40} { // the record with the largest one comes last, or first
		for empty := range int64(8) {
			fixture.Synctest(t, func(t *testing.T) {
				c := newCompactedCluster()
				want := c.add(batch.BuilderOptions{}, firstTimestamp, "first") + c.fill(5, 10)
				p := c.open(t, source.Options{})
				if _, _, err := p.Bounds(t.Context()); err != nil {
					t.Fatal(err)
				}
				c.change(func() { c.empty = 3 * empty })
				checkText(t, "range", openText(t, p, offsets(1, 100)).rest(0), want[len("first\n"):])
			})
		}
	}
}

// TestTieredStorageIsNoGap checks that a read fails if the leader sends only the records on its disk.
func TestTieredStorageIsNoGap(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newCompactedCluster()
		c.fill(5, 10)
		c.localStart, c.tierDown = 40, true
		if _, _, err := c.open(t, source.Options{}).Fetch(t.Context(), 10, 1); !errors.Is(err, source.ErrTimeout) {
			t.Errorf("got %v, want %v", err, source.ErrTimeout)
		}
	})
}

// TestGapAtEndOfCompactedLog reads logs whose last batches the cleaner of an older broker has removed.
func TestGapAtEndOfCompactedLog(t *testing.T) {
	for _, batches := range []int{0, 3} {
		fixture.Synctest(t, func(t *testing.T) {
			c := newCompactedCluster()
			want := c.fill(batches, 10)
			c.gap = 7
			checkText(t, "all", openAll(t, c.open(t, source.Options{})).rest(0), want)
		})
	}
}
