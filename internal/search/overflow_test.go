package search_test

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/search"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
)

// interleaved returns logs that take turns for each record, and the lines of all.
func interleaved(t *testing.T, partitions, batches, perBatch int) (logs []testLog, text string) {
	t.Helper()
	value := func(n int, offset int64) []byte { return fmt.Appendf(nil, "%d-%0*d", n, 1+offset%200, offset) }
	for n := range partitions {
		var all [][]byte
		for base := int64(0); len(all) < batches; base += int64(perBatch) {
			all = append(all, testbatch.At(t, base, batch.BuilderOptions{}, func(b *batch.Builder) {
				for i := range int64(perBatch) {
					b.AppendValue(base+i, value(n, base+i))
				}
			}))
		}
		logs = append(logs, newLog(n, all...))
	}
	var lines []byte
	for i := range partitions * batches * perBatch {
		lines = append(append(lines, value(i%partitions, int64(i/partitions))...), '\n')
	}
	return logs, string(lines)
}

// The first batch of a partition is decoded once more, to find out when it is its turn.
func TestDecodesPerBatch(t *testing.T) {
	cases := []struct{ partitions, batches, perBatch int }{{20, 3, 2000}, {200, 2, 300}, {2000, 2, 30}}
	for _, c := range fixture.Sample(cases, 3) {
		t.Run(fmt.Sprint(c.partitions), func(t *testing.T) {
			dir := t.TempDir()
			t.Setenv("TMPDIR", dir)
			logs, text := interleaved(t, c.partitions, c.batches, c.perBatch)
			src, opts := newFake(logs...), allValues()
			opts.Memory = 256 << 10
			run(t, src, opts).check(t, text, nil)
			if got, most := src.decodes.Load(), int64(c.partitions*(c.batches+2)); got > most {
				t.Errorf("%d decodes for %d batches, want at most %d", got, c.partitions*c.batches, most)
			}
			if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
				t.Errorf("files are left: %v, %v", left, err)
			}
		})
	}
}

// The temporary file holds about one batch of each partition, however many there are.
func TestSpillIsReused(t *testing.T) {
	const partitions, block = 5, 64 << 10
	t.Setenv("TMPDIR", t.TempDir())
	logs, _ := interleaved(t, partitions, 30, 300)
	opts := allValues()
	opts.Memory = 16 << 10
	s := search.New(newFake(logs...), opts, io.Discard)
	if _, err := s.Run(t.Context()); err != nil || s.SpillSize() == 0 || s.SpillSize() > 2*partitions*block {
		t.Errorf("the file has %d bytes: %v", s.SpillSize(), err)
	}
}

func TestWithoutTemporaryFile(t *testing.T) {
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	logs, text := interleaved(t, 10, 2, 500)
	src, opts := newFake(logs...), allValues()
	opts.Memory = 64 << 10
	run(t, src, opts).check(t, text, nil)
	if got := src.decodes.Load(); got < 100 {
		t.Errorf("%d decodes, so the batches weren't read again", got)
	}
}

// Whether lines are added at once, saved or read again, those before a damaged record are printed, and then the error.
func TestDamagedRecordAfterLines(t *testing.T) {
	values := strings.Fields(strings.Repeat("0123456789 ", 500))
	damaged := testbatch.Values(t, 0, 100, values...)
	damaged[len(damaged)-1] = 2 // the last record lacks its header
	const crc, checked = 17, 21 // positions in the header of the batch
	binary.BigEndian.PutUint32(damaged[crc:], crc32.Checksum(damaged[checked:], crc32.MakeTable(crc32.Castagnoli)))
	log := newLog(0, damaged, testbatch.Values(t, 500, 1000, "next"))
	before := strings.Repeat("0123456789\n", 499)
	for _, memory := range []int64{0, 1000} {
		opts := allValues()
		opts.Memory = memory
		run(t, newFake(log), opts).check(t, before, search.ErrIncomplete, "batch at offset 0")
		opts.SkipCorrupt = true
		run(t, newFake(log), opts).check(t, before+"next\n", nil, "skipped")
	}
}
