package clean

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"klogfs/internal/test/fixture"
)

// TestOffsetMap: the map has the newest offset of each key that it took, takes as
// many as its bytes allow, and needs no more of them.
func TestOffsetMap(t *testing.T) {
	t.Parallel()
	fixture.Check(t, func(rt *rapid.T) {
		bytes := rapid.Int64Range(0, 1<<22).Draw(rt, "bytes")
		m := newOffsetMap(100, bytes, rapid.Float64Range(0, 1).Draw(rt, "load"))
		want, keys := map[string]int64{}, rapid.IntRange(1, 20_000).Draw(rt, "keys")
		offset := int64(100)
		for i := 0; i < 3*keys; i++ {
			key := fmt.Sprint(i * 7919 % keys)
			if !m.put(m.hash([]byte(key)), offset) {
				break
			}
			want[key] = offset
			offset += int64(1 + i%3)
		}
		for key, offset := range want {
			if got := m.get(m.hash([]byte(key))); got != offset {
				rt.Fatalf("key %s is at %d, want %d", key, got, offset)
			}
			if m.newest.covers(offset) && !m.newest.has(offset) {
				rt.Fatalf("offset %d is not known for the newest of its key", offset)
			}
		}
		if m.get(m.hash([]byte("absent"))) != -1 || len(want) == 0 {
			rt.Fatalf("a key that is not there is at %d, of %d", m.get(m.hash([]byte("absent"))), len(want))
		}
		live := 0
		for at := int64(100); at < offset; at++ {
			if m.newest.has(at) {
				live++
			}
		}
		if all := m.newest.covers(offset); all && live != len(want) {
			rt.Fatalf("%d offsets are the newest of their key, of %d keys", live, len(want))
		}
		const slot = 24
		if used := int64(len(m.slots)*slot + 8*len(m.newest.words)); used > max(bytes, leastSlots*slot) {
			rt.Fatalf("%d bytes are used, of %d", used, bytes)
		}
	})
}

// TestOffsetSet holds hasAny against has.
func TestOffsetSet(t *testing.T) {
	t.Parallel()
	fixture.Check(t, func(rt *rapid.T) {
		s := offsetSet{from: 1000, mostWords: 10}
		for _, at := range rapid.SliceOfN(rapid.Int64Range(900, 2000), 0, 6).Draw(rt, "offsets") {
			s.add(at)
		}
		first := rapid.Int64Range(1000, 1700).Draw(rt, "first")
		last := first + rapid.Int64Range(0, 400).Draw(rt, "more")
		want := false
		for at := first; at <= last; at++ {
			want = want || s.has(at)
		}
		if got := s.hasAny(first, last); got != want {
			rt.Fatalf("%d to %d: %v", first, last, got)
		}
	})
}
