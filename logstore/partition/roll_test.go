package partition

import (
	"fmt"
	"slices"
	"testing"

	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

// TestRollByTime checks that segments roll by the timestamps of their records, not by the clock. A record begins a new
// segment if it is more than segment.ms younger than the segment's first batch.
func TestRollByTime(t *testing.T) {
	for _, test := range []struct {
		name  string
		times []int64
		want  []int64 // the base offsets of the segments
	}{
		{"within segment.ms", []int64{0, 500, 1000}, []int64{0}},
		{"after it", []int64{0, 1001, 1002}, []int64{0, 1}},
		{"from the first batch on", []int64{0, 600, 1200, 1800, 2201}, []int64{0, 2, 4}},
		{"earlier timestamps roll nothing", []int64{1e9, 0, 5, 1e9, 10}, []int64{0}},
		{"nor do alternating ones", []int64{0, 1e9, 0, 1e9, 0, 1e9}, []int64{0, 1}},
	} {
		s := openStore(t, "/log", options{disk: memdisk.New(), topic: map[string]string{"segment.ms": "1000"}})
		p := s.log(t, "t-0")
		for _, at := range test.times {
			putAt(t, p, testNow+at, "x")
		}
		var got []int64
		for _, s := range p.Segments() {
			got = append(got, s.Base)
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: segments %v, want %v", test.name, got, test.want)
		}
	}
}

// TestRollJitter checks that logs that begin at the same time roll at different times. Each segment subtracts its own random
// part of segment.jitter.ms from segment.ms.
func TestRollJitter(t *testing.T) {
	s := openStore(t, "/log", options{disk: memdisk.New(), topic: map[string]string{"segment.ms": "1000000", "segment.jitter.ms": "500000"}})
	ages := map[int64]bool{}
	const logs = 20
	for i := range logs {
		p := s.log(t, fmt.Sprintf("t-%d", i))
		age := int64(0)
		for ; len(p.Segments()) == 1; age += 10_000 {
			putAt(t, p, testNow+age, "x")
		}
		if age < 500_000 || age > 1_020_000 {
			t.Errorf("a segment was rolled at an age of %d ms", age)
		}
		ages[age] = true
	}
	if len(ages) < logs/4 {
		t.Errorf("%d logs were rolled at only %d ages", logs, len(ages))
	}
}

// TestPreallocate checks that a segment's log file has the size of a full segment while it grows, and afterwards the size of
// its batches. The unused part is removed when the segment is sealed or the store is closed.
func TestPreallocate(t *testing.T) {
	s := openStore(t, "/log", options{disk: memdisk.New(), topic: map[string]string{"preallocate": "true", "segment.bytes": "1000"}})
	p := s.log(t, "t-0")
	size := func(i int) int64 {
		info, err := p.Env.Disk.Stat(p.Segments()[i].Path(layout.SuffixLog))
		if err != nil {
			t.Fatal(err)
		}
		return info.Size
	}
	for len(p.Segments()) < 3 {
		if last := len(p.Segments()) - 1; size(last) != 1000 {
			t.Fatalf("the file has %d bytes, with %d of records", size(last), p.Segments()[last].Size())
		}
		put(t, p, "some text")
	}
	closeStore(t, s)
	for i, seg := range p.Segments() {
		if size(i) != seg.Size() || seg.Size() == 0 {
			t.Errorf("file %d has %d bytes after it was closed, with %d of records", i, size(i), seg.Size())
		}
	}
}
