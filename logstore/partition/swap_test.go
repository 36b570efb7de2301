package partition

import (
	"path/filepath"
	"slices"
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
