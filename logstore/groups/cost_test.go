package groups

import (
	"fmt"
	"testing"

	"klogfs/batch"
)

// The end of a transaction must not read the commits of the others again, and a commit must not copy its group.
func TestCostsDontGrow(t *testing.T) {
	allocations := func(n int) float64 {
		s := newStore(t, t.TempDir(), true)
		for i := range n {
			must(t, s.RecordInTransaction(int64(i), 0, "g", commitsFor(1, 0, "")))
			must(t, s.Record(fmt.Sprint("g", i), commitsFor(1, 0, "")))
		}
		must(t, s.Record("g", commitsFor(int32(n), 0, "")))
		oldest := int64(0)
		return testing.AllocsPerRun(20, func() {
			must(t, s.endTransaction("g", oldest, batch.ControlCommit))
			must(t, s.Record("g", commitsFor(1, 1, "")))
			oldest++
		})
	}
	if few, many := allocations(50), allocations(500); many > 2*few {
		t.Errorf("a marker and a commit take %.0f allocations with 50 groups and transactions, but %.0f with 500", few, many)
	}
}
