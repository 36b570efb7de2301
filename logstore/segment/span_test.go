package segment

import (
	"bytes"
	"testing"

	"klogfs/logstore/disk/memdisk"
)

func TestSpanAndPositionAfter(t *testing.T) {
	s := sealedSegment(t) // each batch has one record, and all have the same size
	each := s.Size() / s.Next()
	for from := range s.Next() {
		if end, got := (from+1)*each, s.PositionAfter(from); got < end || got > min(end+each, s.Size()) {
			t.Errorf("the batch with offset %d ends at %d, not at %d", from, end, got)
		}
		for _, batches := range []int64{0, 1, 10, 1000} {
			next, size, err := s.Span(from, batches*each)
			want := min(from+max(batches, 1), s.Next())
			if err != nil || next <= from || next < want-1 || next > min(want+1, s.Next()) || size < (next-from)*each || size > (next-from+1)*each {
				t.Errorf("%d batches from %d end at %d and have %d bytes: %v", batches, from, next, size, err)
			}
		}
	}
}

// The sizes are around those of the buffers that readEntries tries.
func TestReadEntries(t *testing.T) {
	for _, entries := range []int{0, 24, 3<<10 - 24, 3 << 10, 3<<10 + 24, 12 << 10, 48<<10 + 24} {
		for _, zeros := range []int{0, 1, 1 << 20} {
			d, want, parsed := memdisk.New(), bytes.Repeat([]byte{1}, entries), 0
			f, err := d.Create("/index")
			if err == nil {
				_, err = f.WriteAt(append(bytes.Clone(want), make([]byte, zeros)...), 0)
			}
			if err != nil {
				t.Fatal(err)
			}
			got, err := readEntries(d, "/index", func(b []byte) int {
				parsed += len(b)
				return len(bytes.TrimRight(b, "\x00"))
			})
			if err != nil || !bytes.Equal(got, want) || parsed > 6*entries+3<<10 {
				t.Errorf("%d bytes and %d zeros: got %d after reading %d, %v", entries, zeros, len(got), parsed, err)
			}
		}
	}
}
