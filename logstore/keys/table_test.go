package keys

import (
	"math/rand/v2"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/logstore/disk"
)

// TestKeyTable compares tables in memory and in files with a map.
func TestKeyTable(t *testing.T) {
	fixture.Long(t)
	for name, memory := range map[string]int64{"memory": 1 << 30, "file": 0, "both": 40 << 10} {
		t.Run(name, func(t *testing.T) {
			budget := NewBudget(memory, disk.OS{}, t.TempDir())
			table, want := table{budget: budget}, map[uint64]int64{}
			defer table.close()
			random, logStart := rand.New(rand.NewPCG(1, 2)), int64(0)
			hash := func() uint64 { return random.Uint64N(5000) * 0x0123456789abcdef >> random.IntN(2) }
			for offset := range int64(40_000) {
				h := hash()
				if random.IntN(3) == 0 {
					table.remove(h)
					delete(want, h)
				} else if err := table.put(h, offset, logStart); err != nil {
					t.Fatal(err)
				} else {
					want[h] = offset
				}
			}
			if table.used != len(want) || len(want) < 3000 {
				t.Errorf("%d entries, want %d", table.used, len(want))
			}
			for range 20_000 {
				h := hash()
				offset, ok := want[h]
				if !ok {
					offset = -1
				}
				if got, err := table.get(h); got != offset || err != nil {
					t.Fatalf("%x: %d, %v, want %d", h, got, err, offset)
				}
			}
			_, inFile := table.slots.(*fileSlots)
			if inFile != (name != "memory") || budget.used.Load() > memory {
				t.Errorf("in a file: %v; %d bytes of memory", inFile, budget.used.Load())
			}
			if err := table.grow(30_000); err != nil {
				t.Fatal(err)
			}
			for h, offset := range want {
				if got, err := table.get(h); err != nil || offset >= 30_000 && got != offset || offset < 30_000 && got != -1 {
					t.Fatalf("%x, after the log start moved: %d, %v, was %d", h, got, err, offset)
				}
			}
		})
	}
}

// TestKeyTableStaysSmall checks that a table drops keys whose records were deleted.
func TestKeyTableStaysSmall(t *testing.T) {
	budget := NewBudget(1<<30, disk.OS{}, "")
	table := table{budget: budget}
	defer table.close()
	const kept = 1000
	random := fixture.Rand(0)
	for offset := range int64(1_000_000) {
		if err := table.put(random.Uint64(), offset, max(offset-kept, 0)); err != nil {
			t.Fatal(err)
		}
	}
	if most := int64(8 * kept * slotSize); budget.used.Load() > most {
		t.Errorf("%d bytes for %d keys", budget.used.Load(), kept)
	}
}
