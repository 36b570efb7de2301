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
			table, want := table{budget: budget}, map[uint64]entry{}
			defer table.close()
			random := rand.New(rand.NewPCG(1, 2))
			hash := func() uint64 { return random.Uint64N(5000) * 0x0123456789abcdef >> random.IntN(2) }
			values := 0
			for _, offset := range random.Perm(40_000) { // the highest offset counts, not the last one
				e := newEntry(hash(), int64(offset), random.Int64(), random.IntN(3) > 0)
				if err := table.put(e, 0); err != nil {
					t.Fatal(err)
				}
				if e.offset() > want[e.hash].offset() {
					want[e.hash] = e
				}
			}
			for _, e := range want {
				if e.hasValue() {
					values++
				}
			}
			if table.used != len(want) || table.values != values || len(want) < 3000 {
				t.Errorf("%d entries and %d values, want %d and %d", table.used, table.values, len(want), values)
			}
			for range 20_000 {
				h := hash()
				if got, err := table.get(h); got != want[h] || err != nil {
					t.Fatalf("%x: %v, %v, want %v", h, got, err, want[h])
				}
			}
			_, inFile := table.slots.(*fileSlots)
			if inFile != (name != "memory") || budget.used.Load() > memory {
				t.Errorf("in a file: %v; %d bytes of memory", inFile, budget.used.Load())
			}
			if err := table.grow(30_000); err != nil {
				t.Fatal(err)
			}
			for h, e := range want {
				if e.offset() < 30_000 {
					e = entry{}
				}
				if got, err := table.get(h); err != nil || got != e {
					t.Fatalf("%x, after the log start moved: %v, %v, want %v", h, got, err, e)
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
		if err := table.put(newEntry(random.Uint64(), offset, 0, true), max(offset-kept, 0)); err != nil {
			t.Fatal(err)
		}
	}
	if most := int64(8 * kept * entrySize); budget.used.Load() > most {
		t.Errorf("%d bytes for %d keys", budget.used.Load(), kept)
	}
}
