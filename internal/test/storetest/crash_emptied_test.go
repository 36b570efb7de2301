package storetest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

// keyedAt returns a batch with one record. A tombstone has expired, as one can have that a mirror has fetched.
func keyedAt(t *testing.T, offset int64, key string, value []byte) []byte {
	t.Helper()
	raw := testbatch.At(t, offset, batch.BuilderOptions{}, func(b *batch.Builder) { b.Append(1000, []byte(key), value, nil) })
	batch.SetPartitionLeaderEpoch(raw, 0)
	raw, _, err := new(batch.Filter).Append(nil, raw, &batch.Retention{Keep: func(*batch.Record) bool { return true }, Horizon: 2000})
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

// openWithSegments returns a store whose compacted log t-0 has some segments.
func openWithSegments(t *testing.T, d *memdisk.Disk, segments map[int64][]byte) *logstore.Store {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s := openUnattended(t, d)
	teststore.NewTopic(t, s, "t", teststore.Compacted())
	teststore.Close(t, s)
	must(layout.WriteFile(d, "/logs/"+layout.MarkerFile, []byte(`{"version":1}`), true)) // so that the log may have gaps
	for base, content := range segments {
		must(layout.WriteFile(d, "/logs/t-0/"+layout.SegmentFile(base, layout.SuffixLog), content, true))
	}
	must(d.SyncDir("/logs/t-0"))
	s = openUnattended(t, d)
	must(s.AlterTopic("t", teststore.Compacted("segment.bytes", "1000")))
	return s
}

// TestCrashWithEmptiedSegments interrupts a pass that keeps nothing of the last segments of a group, so that the new segment
// doesn't show which ones it replaces. No deleted key returns, and the log starts where it did.
func TestCrashWithEmptiedSegments(t *testing.T) {
	t.Parallel()
	for kind, tc := range map[string]struct {
		firstKey string
		next     int64 // the base offset of the second group
	}{
		"a record is left":   {"first", 5},
		"groups are joined":  {"last", 5},
		"a segment is empty": {"last", 1 << 31},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			old, large := []byte("old"), strings.Repeat("x", 900)
			want := map[string]string{tc.firstKey: "old", "active": "old"}
			want["last"] = large
			segments := map[int64][]byte{
				0:           keyedAt(t, 0, tc.firstKey, old),
				1:           keyedAt(t, 1, "a", old),
				2:           slices.Concat(keyedAt(t, 2, "a", nil), keyedAt(t, 3, "b", old)),
				4:           keyedAt(t, 4, "b", nil),
				tc.next:     keyedAt(t, tc.next, "last", []byte(large)),
				tc.next + 1: keyedAt(t, tc.next+1, "active", old),
			}
			eachRecovery(t, func(d *memdisk.Disk) *logstore.Store { return openWithSegments(t, d, segments) }, func(name string, d *memdisk.Disk) {
				s := openUnattended(t, d)
				p := teststore.Partition(t, s, "t-0")
				got, _ := latestOf(t, p)
				maps.DeleteFunc(got, func(_, value string) bool { return value == "" })
				if !maps.Equal(got, want) || p.LogStartOffset() != 0 {
					t.Fatalf("%s: the log starts at %d, and has %.3v", name, p.LogStartOffset(), got)
				}
				if _, err := p.Compact(t.Context()); err != nil {
					t.Fatalf("%s: %v", name, err)
				}
				if got, n := latestOf(t, p); n != len(want) || !maps.Equal(got, want) {
					t.Fatalf("%s: after another pass there are %d records, with %.3v", name, n, got)
				}
				checkLeft(t, d, name)
				teststore.Close(t, s)
			})
		})
	}
}

// TestGapsWithoutCheckpoint: the gaps that a store's cleaner leaves between segments are no damage, even if its checkpoint is lost.
func TestGapsWithoutCheckpoint(t *testing.T) {
	d := memdisk.New()
	s := openUnattended(t, d)
	p := teststore.NewTopic(t, s, "t", teststore.Compacted("segment.bytes", "200"))
	for i := range 3 {
		teststore.Put(t, p, fmt.Sprint(i), "v")
		teststore.Put(t, p, "gap", "v")
	}
	compact(t, p)
	teststore.Close(t, s)
	if err := d.Remove("/logs/" + layout.CleanerFile); err != nil {
		t.Fatal(err)
	}
	checkLeft(t, d, "without the checkpoint")
}
