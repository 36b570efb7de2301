package segment

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/logstore/layout"
)

// walkAll returns the values of all batches, and how many parts of the log are damaged.
func walkAll(t *testing.T, s *Segment) (values []string, damaged int) {
	t.Helper()
	w := s.Walk(0)
	defer w.Close()
	d := batch.NewDecoding()
	defer d.Release()
	for w.Next() {
		if w.Err != nil || w.Decode(&d.Decoder, &d.Records) != nil {
			damaged++
			continue
		}
		var r batch.Record
		for d.Records.Next(&r) {
			values = append(values, fmt.Sprint(r.Offset, string(r.Value)))
		}
	}
	if w.IOErr != nil {
		t.Fatal(w.IOErr)
	}
	return values, damaged
}

// If any bit in a batch's header is wrong, the other batches can be read. The batch itself can be
// read if the checksum is right.
func TestWalkWithFlippedBits(t *testing.T) {
	const length, checksum = 8, 17 // the fields between them aren't covered by the checksum
	batches := [][]string{{"a", "b", "c"}, {"d"}, {"e", "f"}}
	for damaged := range batches {
		s, _ := newSegment(t, nil)
		var want, others []string
		pos := int64(0)
		for i, values := range batches {
			if i == damaged {
				pos = s.Size()
			}
			for j, v := range values {
				want = append(want, fmt.Sprint(s.Next()+int64(j), v))
				if i != damaged {
					others = append(others, want[len(want)-1])
				}
			}
			appendBatch(t, s, 1, values...)
		}
		seal(t, s)
		var header [batch.HeaderSize]byte
		if err := s.ReadFull(header[:], pos); err != nil {
			t.Fatal(err)
		}
		for i := range int64(batch.HeaderSize) {
			for bit := range 8 {
				edit(t, s, layout.SuffixLog, pos+i, header[i]^1<<bit)
				got, n := walkAll(t, reopen(s))
				restored := n == 0 && slices.Equal(got, want)
				if !restored && (i >= length && i < checksum || n != 1 || !slices.Equal(got, others)) {
					t.Errorf("batch %d, byte %d, bit %d: %q and %d damaged parts, want %q", damaged, i, bit, got, n, want)
				}
			}
			edit(t, s, layout.SuffixLog, pos+i, header[i])
		}
	}
}

// A batch that is too large for the kept buffers is also read if only its length or its format version is wrong.
func TestLargeBatchWithFlippedBits(t *testing.T) {
	const lengthEnd, format = 11, 16
	value := strings.Repeat("x", batch.KeptBuffer+100)
	s, _ := newSegment(t, nil)
	s.Env.Shared.Budget = batch.NewBudget(4 * batch.KeptBuffer)
	appendBatch(t, s, 1, value)
	size := int(s.Size())
	appendBatch(t, s, 1, "after")
	seal(t, s)
	header, err := s.Peek(0, s.Size())
	if err != nil {
		t.Fatal(err)
	}
	for _, i := range []int64{lengthEnd, format} {
		for bit := range 3 {
			edit(t, s, layout.SuffixLog, i, header[i]^1<<bit)
			got, n := walkAll(t, reopen(s))
			if n != 0 || !slices.Equal(got, []string{"0" + value, "1after"}) {
				t.Errorf("byte %d, bit %d: %d records and %d damaged parts", i, bit, len(got), n)
			}
			d := batch.NewDecoding()
			if err := reopen(s).DecodeBatch(d, 0, size); err != nil {
				t.Errorf("byte %d, bit %d: %v", i, bit, err)
			}
			d.Release()
		}
		edit(t, s, layout.SuffixLog, i, header[i])
	}
}

// The number of remembered searches for the end of damage is bounded.
func TestSearchesAreBounded(t *testing.T) {
	s, _ := newSegment(t, nil)
	w := s.Walk(0)
	defer w.Close()
	for pos := range int64(maxSearches + 10) {
		if _, err := w.findBatch(pos, 0); err != nil {
			t.Fatal(err)
		}
	}
	if n := len(s.searches); n != 10 {
		t.Errorf("%d searches are remembered, want 10", n)
	}
}
