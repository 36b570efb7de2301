package index_test

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"klogfs/index"
	"klogfs/internal/test/fixture"
)

// batchInfo has the arguments of Builder.Add.
type batchInfo struct {
	lastOffset, timestamp, position int64
	size                            int
}

// segment returns batches of a segment with the base offset 1000. Their timestamps
// increase, stay the same and decrease. Some batches have none.
func segment(n int) []batchInfo {
	rnd := rand.New(rand.NewPCG(3, 4))
	var all []batchInfo
	next := batchInfo{lastOffset: 999}
	for range n {
		next.position += int64(next.size)
		next.lastOffset += 1 + rnd.Int64N(20)
		next.size = 61 + rnd.IntN(400)
		next.timestamp = next.lastOffset - 30 + rnd.Int64N(60)
		if rnd.IntN(10) == 0 {
			next.timestamp = index.NoTimestamp
		}
		all = append(all, next)
	}
	return all
}

func build(batches []batchInfo, interval int) *index.Builder {
	b := index.NewBuilder(1000, interval)
	for _, a := range batches {
		b.Add(a.lastOffset, a.timestamp, a.position, a.size)
	}
	return b
}

// TestBuilderEntries compares the entries with the batches.
func TestBuilderEntries(t *testing.T) {
	batches := segment(500)
	for _, interval := range []int{0, 100, 512, 4096, 1 << 20} {
		b := build(batches, interval)
		b.Close()
		if !bytes.Equal(index.ParseOffsets(b.Offsets()), b.Offsets()) || !bytes.Equal(index.ParseTimes(b.Times()), b.Times()) {
			t.Fatalf("interval %d: the entries do not increase", interval)
		}
		byPosition := map[int64]batchInfo{}
		for _, a := range batches {
			byPosition[a.position] = a
		}
		last := int64(0)
		for i := range b.Offsets().Len() {
			e := b.Offsets().At(i)
			a, ok := byPosition[int64(e.Position)]
			if !ok || a.lastOffset != 1000+int64(e.RelativeOffset) || a.position-last <= int64(interval) {
				t.Fatalf("interval %d: entry %+v for %+v", interval, e, a)
			}
			last = a.position
		}
		for i := range b.Times().Len() {
			e := b.Times().At(i)
			for _, a := range batches {
				upTo := a.lastOffset <= 1000+int64(e.RelativeOffset)
				if upTo && a.timestamp > e.Timestamp || a.lastOffset == 1000+int64(e.RelativeOffset) && a.timestamp != e.Timestamp {
					t.Fatalf("interval %d: entry %+v against %+v", interval, e, a)
				}
			}
		}
		timestamp, offset := b.MaxTimestamp()
		if n := b.Times().Len(); b.Times().At(n-1) != (index.TimeEntry{Timestamp: timestamp, RelativeOffset: int32(offset - 1000)}) {
			t.Errorf("interval %d: the final entry is not (%d, %d)", interval, timestamp, offset)
		}
		closed := b.Times().Len()
		if b.Close(); b.Times().Len() != closed {
			t.Errorf("interval %d: a second close adds an entry", interval)
		}
	}
}

// TestResume resumes a builder after each batch. The result must be the same as without
// interruption, except that the bytes since the last entry start from zero, and that the
// time index has the final entry.
func TestResume(t *testing.T) {
	const interval = 512
	batches := segment(200)
	for at := range batches {
		b := build(batches[:at], interval)
		b.Close()
		offsets, times := b.Offsets(), b.Times()
		before := append([]byte{}, offsets...)
		timestamp, offset := b.MaxTimestamp()
		r := index.Resume(1000, interval, offsets, times, timestamp, offset)
		since := 0
		want := append([]byte{}, offsets...)
		for _, a := range batches[at:] {
			if since > interval {
				want = index.OffsetEntry{RelativeOffset: int32(a.lastOffset - 1000), Position: int32(a.position)}.Append(want)
				since = 0
			}
			since += a.size
			r.Add(a.lastOffset, a.timestamp, a.position, a.size)
		}
		r.Close()
		if !bytes.Equal(r.Offsets(), want) || !bytes.HasPrefix(r.Times(), times) || !bytes.Equal(index.ParseTimes(r.Times()), r.Times()) {
			t.Fatalf("resumed at batch %d: %d and %d entries", at, r.Offsets().Len(), r.Times().Len())
		}
		if !bytes.Equal(offsets, before) {
			t.Fatal("Resume has changed the given entries")
		}
	}
}

// TestResumedAddsNoSecondEntry adds the batch of the last entry again, as recovery does.
// The result must be the same as without interruption.
func TestResumedAddsNoSecondEntry(t *testing.T) {
	const interval = 512
	batches := segment(200)
	whole := build(batches, interval)
	whole.Close()
	for at := range batches {
		b := build(batches[:at], interval)
		n := b.Offsets().Len()
		if n == 0 {
			continue
		}
		from := 0
		for batches[from].position != int64(b.Offsets().At(n-1).Position) {
			from++
		}
		entry := build(batches[:from], interval) // its largest timestamp comes before the batch of the entry
		timestamp, offset := entry.MaxTimestamp()
		r := index.Resume(1000, interval, b.Offsets(), b.Times(), timestamp, offset)
		for _, a := range batches[from:] {
			r.Resumed(a.lastOffset, a.timestamp, a.position, a.size)
		}
		r.Close()
		if !bytes.Equal(r.Offsets(), whole.Offsets()) || !bytes.Equal(r.Times(), whole.Times()) {
			t.Fatalf("resumed at batch %d from %d: %d and %d entries, want %d and %d", at, from,
				r.Offsets().Len(), r.Times().Len(), whole.Offsets().Len(), whole.Times().Len())
		}
	}
}

// TestIndexExample shows both indexes of three batches of 70 bytes. Only the third comes after more than 100 bytes, so only it
// gets entries. Closing adds no time entry, because that time is already there.
func TestIndexExample(t *testing.T) {
	b := index.NewBuilder(0, 100)
	for i := range int64(3) {
		b.Add(i*10+9, 1000+i, i*70, 70)
	}
	b.Close()
	want := fixture.Hex(`
00 00 00 1d 00 00 00 8c                .index: offset 29, position 140
00 00 00 00 00 00 03 ea 00 00 00 1d    .timeindex: time 1002, offset 29
`)
	if got := slices.Concat([]byte(b.Offsets()), b.Times()); !bytes.Equal(got, want) {
		t.Errorf("got % x, want % x", got, want)
	}
}

// TestTextExample shows the text index of four batches. The second is a control batch, which has no text. The third has an
// entry, because its text starts after 64 KiB. The fourth is too close to it.
func TestTextExample(t *testing.T) {
	text := index.Text{Interval: 64 << 10}
	text.Add(70000, 69000)
	text.Add(78, 0)
	text.Add(300, 200)
	text.Add(300, 200)
	text.Last = index.TextBatch{70378, 0x8d41c6f2}
	want := fixture.Hex(`
6b 6c 6f 67 74 78 74 33                 "klogtxt3"
00 00 00 00 00 01 14 16                 log size 70678
18 ed 0e e3 6b e1 7a 40                 log mtime 1796108196321000000
00 00 00 00 00 00 03 e8                 next offset 1000
5e 0c 2f 7a 91 d3 b8 46                 format
00 00 00 00 00 01 12 ea                 last batch at position 70378
00 00 00 00 8d 41 c6 f2                 its CRC
00 00 00 00 00 01 0f 18                 text size 69400
00 00 00 00 00 00 00 00                 first batch at position 0
00 00 00 00 00 00 00 00                 text 0
00 00 00 00 00 00 00 00                 at position 0
00 00 00 00 00 01 0d 88                 text 69000
00 00 00 00 00 01 11 be                 at position 70078
f0 ac 70 49                             CRC-32C
`)
	if got := text.Append(nil, index.TextLog{70678, 1796108196321000000, 1000, 0x5e0c2f7a91d3b846, ""}); !bytes.Equal(got, want) {
		t.Errorf("got % x, want % x", got, want)
	}
}
