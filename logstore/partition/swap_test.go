package partition

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/layout"
)

// TestDamagedSwapFile checks that a start keeps the old segments if a batch of a cleaned one is
// damaged, even if only its length is wrong, which its checksum doesn't cover.
func TestDamagedSwapFile(t *testing.T) {
	cleaned := slices.Concat(testbatch.Log(t, 0, 1, "a"), testbatch.Log(t, 2, 3, "a"), testbatch.Log(t, 4, 6, "a"))
	size := len(testbatch.Log(t, 0, 1, "a"))
	for _, tc := range []struct {
		name string
		at   int // the position of the damaged byte, −1 for none
		want string
	}{
		{"complete", -1, "a0\na2\na4\na5\n"},
		{"length of a batch", size + 11, "a0\na1\na2\na3\na4\na5\n"},
		{"length of the last batch", 3*size + 11, "a0\na1\na2\na3\na4\na5\n"},
		{"format version", size + 16, "a0\na1\na2\na3\na4\na5\n"},
		{"record", 2*size - 1, "a0\na1\na2\na3\na4\na5\n"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := testbatch.Broker(t, map[int64][]byte{0: testbatch.Log(t, 0, 3, "a"), 3: testbatch.Log(t, 3, 6, "a")})
			takeOver(t, dir)
			swap := slices.Clone(cleaned)
			if tc.at >= 0 {
				swap[tc.at] ^= 4
			}
			log := filepath.Join(dir, "p-0", layout.SegmentFile(0, layout.SuffixLog))
			fixture.WriteFile(t, log+layout.SuffixSwap, swap)
			if got := text(t, openStore(t, dir, options{adopted: true}).log(t, "p-0")); got != tc.want {
				t.Errorf("the log has %q, want %q", got, tc.want)
			}
		})
	}
}

// TestSwapFiles checks which segments a start keeps beside the swap files of any release, or of a broker.
func TestSwapFiles(t *testing.T) {
	type files = map[int64][]byte
	log := func(from, to int64) []byte { return testbatch.Log(t, from, to, "") }
	emptyLast := slices.Concat(log(0, 1), testbatch.Emptied(t, log(3, 4)))
	for _, tc := range []struct {
		name        string
		logs, swaps files
		want        string // the base offsets and the records
	}{
		{"ends early", files{0: log(0, 2), 2: log(2, 4)}, files{0: log(0, 1)}, "[0 2 6] [0 2 3 6]"},
		{"ends with an empty batch", files{0: log(0, 2), 2: log(2, 4)}, files{0: emptyLast}, "[0 6] [0 6]"},
		{"empty, before the deletions", files{0: log(0, 2), 2: log(2, 4)}, files{0: nil}, "[0 2 6] [0 1 2 3 6]"},
		{"empty, after a deletion", files{2: log(2, 4)}, files{0: nil}, "[0 2 6] [2 3 6]"},
		{"empty and outdated", files{0: log(0, 4)}, files{2: nil, 6: nil, 9: nil}, "[0 6] [0 1 2 3 6]"},
		{"split with an empty part", files{0: log(0, 4)}, files{0: nil, 3: log(3, 4)}, "[0 3 6] [3 6]"},
		{"no neighbors", files{0: log(0, 2), 2: log(2, 4)}, files{0: log(1, 2), 4: log(5, 6)}, "[0 2 4 6] [1 2 3 5 6]"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			tc.logs[6] = log(6, 7)
			dir := testbatch.Broker(t, tc.logs)
			takeOver(t, dir)
			for base, content := range tc.swaps {
				fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(base, layout.SuffixLog+layout.SuffixSwap)), content)
			}
			p := openStore(t, dir, options{adopted: true}).log(t, "p-0")
			var bases []int64
			for _, s := range p.Segments() {
				bases = append(bases, s.Base)
			}
			if got := fmt.Sprint(bases, strings.Fields(text(t, p))); got != tc.want {
				t.Errorf("the log has %s, want %s", got, tc.want)
			}
			if left, err := filepath.Glob(p.Path("*" + layout.SuffixSwap)); err != nil || len(left) > 0 {
				t.Errorf("left: %v, %v", left, err)
			}
		})
	}
}
