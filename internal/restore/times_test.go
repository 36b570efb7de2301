package restore_test

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"

	"klogfs/batch"
	"klogfs/internal/restore"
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
				dir := testbatch.Broker(t, segments)
				fixture.WriteFile(t, filepath.Join(dir, layout.LogStartFile), fmt.Appendf(nil, "0\n1\np 0 %d\n", start))
				if cleaned {
					markCleaned(t, dir)
				}
				r := run(t, dir, restore.Options{SkipDamage: round%4 >= 2})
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
