package partition

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/layout"
)

// TestEmptyBatches checks that batches without records count for the end offset.
func TestEmptyBatches(t *testing.T) {
	empty := testbatch.Cleaned(t, 100, 0, 9)
	for _, tc := range []struct {
		name string
		log  []byte
		want string
		end  int64
	}{
		{"only", empty, "", 110},
		{"first", append(empty[:len(empty):len(empty)], testbatch.Values(t, 110, 5, "a")...), "a\n", 111},
		{"last", append(testbatch.Values(t, 99, 5, "a"), empty...), "a\n", 110},
		{"middle", append(append(testbatch.Values(t, 99, 5, "a"), empty...), testbatch.Values(t, 110, 5, "b")...), "a\nb\n", 111},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := testbatch.Broker(t, map[int64][]byte{99: tc.log})
			s := openStore(t, dir, options{})
			p := s.log(t, "p-0")
			if got := text(t, p); got != tc.want || p.EndOffset() != tc.end {
				t.Errorf("%q, end %d", got, p.EndOffset())
			}
			for offset := int64(100); offset < 110; offset++ {
				if _, err := p.Locate(offset); !errors.Is(err, layout.ErrNoRecord) {
					t.Errorf("offset %d: %v", offset, err)
				}
			}
			closeStore(t, s)
			// If we take over the log, the next record gets the next offset.
			takeOver(t, dir)
			s = openStore(t, dir, options{adopted: true})
			p = s.log(t, "p-0")
			put(t, p, "next")
			if got := value(t, p, tc.end); got != "next" {
				t.Errorf("offset %d is %q", tc.end, got)
			}
		})
	}
}

// TestCompactedBatches reads batches from which the cleaner has removed records.
func TestCompactedBatches(t *testing.T) {
	// Offsets 10 to 19, of which only 10 and 11 have records, and 20.
	log := append(testbatch.Cleaned(t, 10, 5, 9, "ten", "eleven"), testbatch.Values(t, 20, 5, "twenty")...)
	s := openStore(t, testbatch.Broker(t, map[int64][]byte{10: log}), options{})
	p := s.log(t, "p-0")
	o := p.Offsets(12)
	defer o.Close()
	var got []int64
	for o.Next() {
		got = append(got, o.Offset())
	}
	if fmt.Sprint(got) != "[20]" {
		t.Errorf("the offsets from 12 on are %v", got)
	}
	if _, err := p.Locate(16); !errors.Is(err, layout.ErrNoRecord) {
		t.Errorf("offset 16: %v", err)
	}
	if latest, err := p.Latest(); err != nil || latest.Offset != 20 {
		t.Errorf("latest %d, %v", latest.Offset, err)
	}
	if from, err := p.NewestOffsets(2); err != nil || from != 11 {
		t.Errorf("the newest 2 from %d, %v", from, err)
	}
}

// TestOffsetSpan checks that a segment can be read whose offsets differ by more than 31 bits, and
// that our own log rolls before.
func TestOffsetSpan(t *testing.T) {
	const far = 1 << 31
	log := append(testbatch.Values(t, 0, 5, "near"), testbatch.Values(t, far, 6, "far")...)
	dir := testbatch.Broker(t, map[int64][]byte{0: log})
	fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(0, layout.SuffixOffset)), []byte{0x80, 0, 0, 0, 0, 0, 0, 73})
	s := openStore(t, dir, options{})
	p := s.log(t, "p-0")
	if got := value(t, p, far); got != "far" {
		t.Errorf("%q", got)
	}
	closeStore(t, s)
	fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(0, layout.SuffixLog)), testbatch.Cleaned(t, 0, 5, far-3, "near"))
	takeOver(t, dir)
	s = openStore(t, dir, options{adopted: true})
	p = s.log(t, "p-0")
	put(t, p, "a", "b", "c")
	if segs := p.Segments(); len(segs) != 2 || segs[1].Base != far-2 {
		t.Errorf("%d segments, the last at %d", len(segs), segs[len(segs)-1].Base)
	}
	if got := value(t, p, far); got != "c" {
		t.Errorf("%q", got)
	}
}

// TestRottenIndexes checks that damaged index files don't lead to wrong answers.
func TestRottenIndexes(t *testing.T) {
	var log []byte
	b := index.NewBuilder(0, 100)
	for i := range int64(200) {
		raw := testbatch.Cleaned(t, i*10, 1000+i, 9, fmt.Sprint("value ", i))
		b.Add(i*10+9, 1000+i, int64(len(log)), len(raw))
		log = append(log, raw...)
	}
	b.Close()
	zeros := make([]byte, 4096)
	for name, tc := range map[string]struct {
		offsets, times []byte
		rebuilt        bool
	}{
		"missing":      {nil, nil, true},
		"right":        {b.Offsets(), b.Times(), false},
		"preallocated": {append(append([]byte{}, b.Offsets()...), zeros...), append(append([]byte{}, b.Times()...), zeros...), false},
		"zeros":        {zeros, zeros, true},
		"torn":         {b.Offsets()[:21], b.Times()[:31], true},
		"a byte short": {b.Offsets(), b.Times()[:len(b.Times())-1], true},
		"another log":  {index.OffsetEntry{RelativeOffset: 19, Position: 10}.Append(nil), index.TimeEntry{Timestamp: 5000, RelativeOffset: 19}.Append(nil), true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := testbatch.Broker(t, map[int64][]byte{0: log, 2000: testbatch.Values(t, 2000, 2000, "last")})
			if tc.offsets != nil {
				fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(0, layout.SuffixOffset)), tc.offsets)
				fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(0, layout.SuffixTime)), tc.times)
			}
			s := openStore(t, dir, options{})
			p := s.log(t, "p-0")
			for i := range int64(200) {
				if got := value(t, p, i*10); got != fmt.Sprint("value ", i) {
					t.Fatalf("offset %d is %q", i*10, got)
				}
				if loc, err := p.OffsetForTime(1000 + i); err != nil || loc.Offset != i*10 {
					t.Fatalf("time %d is %d, %v", 1000+i, loc.Offset, err)
				}
			}
			if loc, err := p.OffsetForTime(1500); err != nil || loc.Offset != 2000 {
				t.Errorf("time 1500 is %d, %v", loc.Offset, err)
			}
			if got := strings.Contains(s.output.String(), "index rebuilt"); got != tc.rebuilt {
				t.Errorf("rebuilt: %v, want %v", got, tc.rebuilt)
			}
		})
	}
}

// TestRecords checks that Records yields each record once, and an error for a damaged batch.
func TestRecords(t *testing.T) {
	damaged := testbatch.Values(t, 2, 1000, "c")
	damaged[len(damaged)-1] ^= 1
	dir := testbatch.Broker(t, map[int64][]byte{
		0: testbatch.Values(t, 0, 1000, "a", "b"), 2: damaged, 3: testbatch.Values(t, 3, 1000, "d", "e"),
	})
	p := openStore(t, dir, options{}).log(t, "p-0")
	got := ""
	for r, err := range p.Records(1) {
		switch {
		case batch.IsCorruption(err):
			got += " damage"
		case err != nil:
			t.Fatal(err)
		default:
			got += fmt.Sprintf(" %d:%s", r.Offset, r.Value)
		}
		if r.Offset == 3 {
			break
		}
	}
	if want := " 1:b damage 3:d"; got != want {
		t.Errorf("records are%s, want%s", got, want)
	}
}

func BenchmarkRecords(b *testing.B) {
	p := openStore(b, b.TempDir(), options{}).log(b, "t-0")
	const batches, each = 8, 6250
	for range batches {
		put(b, p, slices.Repeat([]string{strings.Repeat("x", 98)}, each)...)
	}
	for b.Loop() {
		n := 0
		for _, err := range p.Records(0) {
			if err != nil {
				b.Fatal(err)
			}
			n++
		}
		if n != batches*each {
			b.Fatal(n)
		}
	}
}
