package restore_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/layout"
)

// unorderedLog returns segments with random timestamps, tombstones, empty batches and transactions, and their end offset.
func unorderedLog(t *testing.T, random *rand.Rand, gaps bool) (segments map[int64][]byte, next int64) {
	t.Helper()
	const batches = 10
	segments = map[int64][]byte{}
	base := int64(0)
	open := false
	for i := range batches {
		records := 1 + random.Int64N(3)
		opts := batch.BuilderOptions{Codec: batch.Codec(random.IntN(2))}
		if random.IntN(3) == 0 {
			opts.Transactional = true
			opts.Producer = &batch.Producer{ID: 7}
			open = true
		}
		b := testbatch.At(t, next, opts, func(b *batch.Builder) {
			for j := range records {
				values := [][]byte{nil, fmt.Append(nil, next+j)}
				b.Append(990+random.Int64N(20), []byte("key"), values[random.IntN(2)], nil)
			}
		})
		next += records
		if i < batches-1 && random.IntN(4) == 0 {
			b = testbatch.Emptied(t, b)
		}
		if open && random.IntN(2) == 0 {
			b = append(b, testbatch.Marker(t, next, 7, batch.ControlType(random.IntN(2)))...)
			next++
			open = false
		}
		segments[base] = append(segments[base], b...)
		if gaps && i < batches-1 {
			next += random.Int64N(3)
		}
		if random.IntN(3) == 0 {
			base = next
		}
	}
	return segments, next
}

// liveRecords describes the records of p-0 between two offsets. It also returns the segments in which a broker's search by time
// can end without a record.
func liveRecords(t *testing.T, dir string, start, end int64) (records []string, hiding []int64) {
	t.Helper()
	segments := teststore.Partition(t, teststore.Open(t, dir, logstore.Options{}), "p-0").Views.Log.Segments()
	var d batch.Decoding
	for i, s := range segments {
		newest := int64(-1)
		w := s.Walk(0)
		for w.Next() {
			if err := w.Decode(&d.Decoder, &d.Records); err != nil {
				t.Fatal(err)
			}
			for r := (batch.Record{}); d.Records.Next(&r); {
				if start <= r.Offset && r.Offset < end {
					newest = max(newest, r.Timestamp)
					records = append(records, fmt.Sprintf("%d %d %q %v", r.Offset, r.Timestamp, r.Value, w.Header.Attributes))
				}
			}
		}
		w.Close()
		claimed, err := s.LargestTimestamp()
		if err != nil {
			t.Fatal(err)
		}
		if claimed > newest && i < len(segments)-1 {
			hiding = append(hiding, s.Base)
		}
	}
	return records, hiding
}

// TestNoSegmentHidesLaterOnes: wherever a log starts, each restored segment has its newest timestamp in a record that can be read.
func TestNoSegmentHidesLaterOnes(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(fixture.Seed(), 1))
	for round := range fixture.Size(4, 24) {
		cleaned := round%2 == 0
		segments, end := unorderedLog(t, random, cleaned)
		for start := range end + 1 {
			t.Run(fmt.Sprintf("log %d from %d", round, start), func(t *testing.T) {
				dir := startingAt(t, start, segments)
				if cleaned {
					markCleaned(t, dir)
				}
				r := run(t, dir, restore.Options{SkipDamage: round%4 >= 2, AcceptLoss: true})
				want, _ := liveRecords(t, dir, start, end)
				got, hiding := liveRecords(t, r.dir, start, end)
				if !slices.Equal(got, want) {
					t.Errorf("got %q, want %q", got, want)
				}
				if len(hiding) > 0 {
					t.Errorf("the segments %v hide later ones in %s", hiding, batchesOf(r))
				}
				if got := teststore.Partition(t, r.open(), "p-0").Views.Log.LogStartOffset(); got != start {
					t.Errorf("the log starts at %d", got)
				}
			})
		}
	}
}

// startingAt returns a broker's directory in which p-0 has a log start offset.
func startingAt(t *testing.T, start int64, segments map[int64][]byte) string {
	t.Helper()
	dir := testbatch.Broker(t, segments)
	fixture.WriteFile(t, filepath.Join(dir, layout.LogStartFile), fmt.Appendf(nil, "0\n1\np 0 %d\n", start))
	return dir
}

// timed returns a batch with a record for each timestamp.
func timed(t *testing.T, base int64, timestamps ...int64) []byte {
	t.Helper()
	return testbatch.At(t, base, batch.BuilderOptions{}, func(b *batch.Builder) {
		for _, timestamp := range timestamps {
			b.AppendValue(timestamp, []byte("v"))
		}
	})
}

func TestFirstSegmentWithDeletedRecords(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name  string
		first []byte
		want  string
		time  int64
	}{
		{"it hides nothing", slices.Concat(timed(t, 0, 10, 10, 10), timed(t, 3, 10, 10)), "0[0 3] 5[5]", 10},
		{"it has nothing else", timed(t, 2, 10), "3[5]", 15},
		{"only they show compaction", slices.Concat(timed(t, 0, 20), timed(t, 2, 10), timed(t, 3, 10)), "3[3] 5[5]", 10},
		{"a batch has nothing else", slices.Concat(testbatch.Cleaned(t, 0, 20, 3, "v"), timed(t, 4, 10)), "3[4] 5[5]", 10},
		{"the others have no timestamps", timed(t, 0, 10, 10, 10, -1, -1), "0[0] 5[5]", 10},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r := run(t, startingAt(t, 3, map[int64][]byte{0: tc.first, 5: timed(t, 5, 15)}), restore.Options{})
			if got := batchesOf(r); got != tc.want {
				t.Errorf("got %s, want %s", got, tc.want)
			}
			first := teststore.Partition(t, r.open(), "p-0").Views.Log.Segments()[0]
			if got, err := first.LargestTimestamp(); err != nil || got != tc.time {
				t.Errorf("it has the time %d, want %d: %v", got, tc.time, err)
			}
		})
	}
}

// copyUnchecked copies p-0 without the check that a restore makes of a small backup.
func copyUnchecked(t *testing.T, dir string, opts logcopy.Options) error {
	t.Helper()
	log, err := logcopy.Freeze(teststore.Partition(t, teststore.Open(t, dir, logstore.Options{}), "p-0").Log, false)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	opts.Dirs = []string{filepath.Join(t.TempDir(), "p-0")}
	_, err = log.Copy(t.Context(), opts)
	return err
}

// TestDamagedBatchIsNotDropped: with reflinks, nothing else reads a batch that seems to be empty or deleted.
func TestDamagedBatchIsNotDropped(t *testing.T) {
	t.Parallel()
	for field, tc := range map[string]struct{ pos, start int64 }{"count": {60, 0}, "last offset delta": {26, 2}} {
		damaged := timed(t, 1, 10, 10, 10)
		damaged[tc.pos] = 0
		dir := startingAt(t, tc.start, map[int64][]byte{0: slices.Concat(timed(t, 0, 20), damaged), 4: timed(t, 4, 15)})
		markCleaned(t, dir)
		if err := copyUnchecked(t, dir, logcopy.Options{}); !batch.IsCorruption(err) {
			t.Errorf("with a wrong %s: got %v, want damage", field, err)
		}
	}
}

// TestSegmentMissingInCopy: a batch without its deleted records doesn't pass for a cleaner's work.
func TestSegmentMissingInCopy(t *testing.T) {
	t.Parallel()
	r := run(t, startingAt(t, 1, map[int64][]byte{0: timed(t, 0, 20, 10), 2: timed(t, 2, 15), 3: timed(t, 3, 16)}), restore.Options{})
	for _, suffix := range []string{layout.SuffixLog, layout.SuffixOffset, layout.SuffixTime} {
		if err := os.Remove(filepath.Join(r.dir, "p-0", layout.SegmentFile(2, suffix))); err != nil {
			t.Fatal(err)
		}
	}
	if err := try(t, r.dir, restore.Options{}).err; !errors.Is(err, restore.ErrDamaged) {
		t.Errorf("the restore: got %v, want damage", err)
	}
	if err := copyUnchecked(t, r.dir, logcopy.Options{Verify: true}); !batch.IsCorruption(err) {
		t.Errorf("the copy: got %v, want damage", err)
	}
}
