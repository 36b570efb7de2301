package recycle

import (
	"bytes"
	"runtime"
	"runtime/debug"
	"testing"
	"weak"
)

func TestSizes(t *testing.T) {
	for size := 2 * mostBytes; size > 0; size = size * 9 / 10 {
		for _, size := range []int{size, size + 1} {
			b := Get(size)
			if len(b) != size || cap(b) > 2*size {
				t.Fatalf("for %d bytes, got %d with a capacity of %d", size, len(b), cap(b))
			}
			Put(b[:0:size])
		}
	}
}

func TestEachBufferHasOneUser(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	runtime.GC()
	want := bytes.Repeat([]byte("x"), 100_000)
	old := Clone(want)
	grown := Grow(old, 1<<20)
	first := Get(len(want))
	second := Get(len(want))
	if &first[0] != &old[0] || &second[0] == &old[0] {
		t.Error("the old buffer isn't used again exactly once")
	}
	clear(first)
	if !bytes.Equal(grown, want) || cap(grown)-len(grown) < 1<<20 {
		t.Errorf("the grown buffer has %d of %d bytes, or other ones", len(grown), cap(grown))
	}
}

func TestUnusedBuffersAreFreed(t *testing.T) {
	b := Get(1 << 20)
	watched := weak.Make(&b[0])
	Put(b)
	runtime.GC()
	if watched.Value() != nil {
		t.Error("the buffer has outlived a garbage collection")
	}
}
