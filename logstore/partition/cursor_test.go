package partition

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
)

// TestDamagedRecord reads a batch with a right checksum whose second record is damaged.
func TestDamagedRecord(t *testing.T) {
	damaged := testbatch.Values(t, 1, 1001, "b", "c")
	damaged[len(damaged)-4] = 77 // the length of the value
	binary.BigEndian.PutUint32(damaged[17:], crc32.Checksum(damaged[21:], crc32.MakeTable(crc32.Castagnoli)))
	log := slices.Concat(testbatch.Log(t, 0, 1, "a"), damaged, testbatch.Log(t, 3, 4, "a"))
	p := openStore(t, testbatch.Broker(t, map[int64][]byte{0: log}), options{}).log(t, "p-0")
	var values []string
	errs := 0
	for r, err := range p.Records(0) {
		if err == nil {
			values = append(values, string(r.Value))
		} else if errs++; !batch.IsCorruption(err) {
			t.Error(err)
		}
	}
	if want := []string{"a0", "b", "a3"}; !slices.Equal(values, want) || errs != 1 {
		t.Errorf("%d errors, and %q", errs, values)
	}
}
