package restore_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/layout"
)

// batchesOf returns the base offsets of the segments of p-0 and of their batches. A minus follows an empty batch.
func batchesOf(r *result) string {
	var all []string
	for _, s := range teststore.Partition(r.t, r.open(), "p-0").Views.Log.Segments() {
		var batches []string
		w := s.Walk(0)
		for w.Next() {
			name := fmt.Sprint(w.Header.BaseOffset)
			if w.Header.Count == 0 {
				name += "-"
			}
			batches = append(batches, name)
		}
		w.Close()
		all = append(all, fmt.Sprintf("%d%v", s.Base, batches))
	}
	return strings.Join(all, " ")
}

func markCleaned(t *testing.T, dir string) {
	t.Helper()
	fixture.WriteFile(t, filepath.Join(dir, layout.CleanerFile), []byte("0\n1\np 0 3\n"))
}

// TestEmptyBatchesAndSegments: up to the last batch of a restored log, each segment ends with a record.
func TestEmptyBatchesAndSegments(t *testing.T) {
	t.Parallel()
	type files = map[int64][]byte
	full := func(offset int64) []byte { return testbatch.Values(t, offset, 1000+offset, "v") }
	empty := func(offset int64) []byte { return testbatch.Emptied(t, full(offset)) }
	emptyTxn := func(offset int64) []byte { return testbatch.Emptied(t, testbatch.Txn(t, offset, 7, 1)) }
	abort := testbatch.Marker(t, 3, 7, batch.ControlAbort)
	long := full(0) // it has index entries for empty batches
	for i := range int64(100) {
		long = append(long, empty(1+i)...)
	}
	for _, tc := range []struct {
		name     string
		segments files
		cleaned  bool
		want     string
	}{
		{"empty batches", files{0: empty(0), 1: slices.Concat(full(1), empty(2)), 3: empty(3), 4: full(4)}, true, "0[1] 4[4]"},
		{"many", files{0: long, 101: full(101)}, true, "0[0] 101[101]"},
		{"empty segments", files{0: nil, 1: nil, 2: full(2), 3: nil, 4: full(4)}, true, "0[2] 4[4]"},
		{"the end of the log", files{0: full(0), 1: empty(1), 2: empty(2), 3: nil}, true, "0[0] 2[2-] 3[]"},
		{"a producer's last batch", files{0: slices.Concat(full(0), emptyTxn(1)), 2: emptyTxn(2), 3: abort}, true, "0[0] 2[2- 3]"},
		{"discarded damage", files{0: slices.Concat(full(0), empty(1)), 2: full(2)}, false, "0[0] 1[1- 2]"},
		{"too far apart", files{0: empty(0), 1 << 31: full(1 << 31)}, true, "0[] 2147483648[2147483648]"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := testbatch.Broker(t, tc.segments)
			if tc.cleaned {
				markCleaned(t, dir)
			}
			for _, rewrite := range []bool{false, true} {
				if got := batchesOf(run(t, dir, restore.Options{SkipDamage: rewrite})); got != tc.want {
					t.Errorf("with SkipDamage %v: got %s, want %s", rewrite, got, tc.want)
				}
			}
		})
	}
}

// TestAgeOfSegments: where a broker goes by a file's time, that isn't the time of the restore.
func TestAgeOfSegments(t *testing.T) {
	t.Parallel()
	const far, written = 1 << 31, 1_500_000_000_000
	dir := testbatch.Broker(t, map[int64][]byte{0: nil, far: testbatch.Values(t, far, -1, "v"), far + 1: nil})
	markCleaned(t, dir)
	if err := os.Chtimes(filepath.Join(dir, "p-0", layout.SegmentFile(far, layout.SuffixLog)), time.Time{}, time.UnixMilli(written)); err != nil {
		t.Fatal(err)
	}
	segments := teststore.Partition(t, run(t, dir, restore.Options{}).open(), "p-0").Views.Log.Segments()
	for i, want := range []int64{0, written} {
		if got, err := segments[i].LargestTimestamp(); err != nil || got != want {
			t.Errorf("segment %d has the time %d, want %d: %v", segments[i].Base, got, want, err)
		}
	}
}

// TestStoreWithoutCleanerCheckpoint: the gaps between its segments are no damage, in the copy either.
func TestStoreWithoutCleanerCheckpoint(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := teststore.Open(t, dir, logstore.Options{})
	p := teststore.NewTopic(t, s, "p", teststore.Compacted("segment.bytes", "150"))
	for _, key := range strings.Fields("a x b x c x d") {
		teststore.Put(t, p, key, key)
	}
	if _, err := p.Compact(t.Context()); err != nil {
		t.Fatal(err)
	}
	teststore.Close(t, s)
	if err := os.Remove(filepath.Join(dir, layout.CleanerFile)); err != nil {
		t.Fatal(err)
	}
	if got, want := batchesOf(run(t, dir, restore.Options{})), "0[0] 2[2] 4[4 5] 6[6]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
