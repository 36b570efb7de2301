package index_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"strings"
	"testing"

	"klogfs/index"
	"klogfs/internal/test/fixture"
)

// TestTextOfNothing checks the index of a segment without text.
func TestTextOfNothing(t *testing.T) {
	text := index.Text{Interval: 1000}
	text.Add(78, 0)
	file := text.Append([]byte("before"), index.TextLog{78, 5, 9, 7, ""})
	got, log, err := index.ParseText(file[6:], 1000)
	if err != nil || log != (index.TextLog{78, 5, 9, 7, ""}) || got.Size() != 0 || got.Covered() != 78 || got.Search(0) != (index.TextEntry{}) || got.SearchPosition(78) != (index.TextEntry{}) {
		t.Errorf("%+v, %v", got, err)
	}
}

// TestTextStartsLater checks the index of a text that doesn't begin with the log.
func TestTextStartsLater(t *testing.T) {
	text := index.Text{Interval: 1000}
	text.Begin(500)
	text.Add(100, 0)
	text.Add(100, 40)
	got, _, err := index.ParseText(text.Append(nil, index.TextLog{Size: 700}), 1000)
	if err != nil || got.From() != 500 || got.Size() != 40 || got.Covered() != 700 || got.SearchPosition(0) != (index.TextEntry{Position: 500}) {
		t.Errorf("%+v, %v", got, err)
	}
	got.Reset()
	if got.From() != 500 || got.Size() != 0 || got.Covered() != 500 || got.Search(0) != (index.TextEntry{Position: 500}) {
		t.Errorf("after a reset: %+v", got)
	}
}

// TestTextGoesOn adds batches to an index that was read from its file. The result must be
// the same as without the file.
func TestTextGoesOn(t *testing.T) {
	whole, first := index.Text{Interval: 300}, index.Text{Interval: 300}
	const n = 50
	for i := range int64(n) {
		whole.Add(100+i, i*7%90)
	}
	for at := range int64(n) {
		log := index.TextLog{Size: first.Covered()}
		got, _, err := index.ParseText(first.Append(nil, log), 300)
		if err != nil {
			t.Fatal(err)
		}
		for i := at; i < n; i++ {
			got.Add(100+i, i*7%90)
		}
		if !bytes.Equal(got.Append(nil, log), whole.Append(nil, log)) || got.Covered() != whole.Covered() {
			t.Fatalf("read after batch %d: %d bytes of text, want %d", at, got.Size(), whole.Size())
		}
		first.Add(100+at, at*7%90)
	}
}

// TestTextStaysSmall checks that the memory for a long text is limited, and that searches still find a batch
// nearby.
func TestTextStaysSmall(t *testing.T) {
	const batches, size = 1_000_000, 100
	text := index.Text{Interval: 1000}
	for range batches {
		text.Add(size, size)
	}
	if n := len(text.Append(nil, index.TextLog{})); n > 20_000 {
		t.Errorf("the index has %d bytes", n)
	}
	for at := int64(0); at < batches*size; at += 1_234_567 {
		if e := text.Search(at); e.Text > at || at-e.Text > 2*batches*size/1024*2 || e.Position != e.Text {
			t.Errorf("text %d is at %+v", at, e)
		}
	}
}

// TestTextWithSchemas checks the field schemas at each length, and that all damage of such a file is found.
func TestTextWithSchemas(t *testing.T) {
	text := index.Text{Interval: 100}
	for range 5 {
		text.Add(150, 80)
	}
	for n := range 20 {
		want, magic := index.TextLog{750, 99, 20, 7, strings.Repeat("s", n)}, []string{"klogtxt3", "klogtxt4"}[min(n, 1)]
		file := text.Append([]byte("before"), want)[len("before"):]
		got, log, err := index.ParseText(file, 100)
		if err != nil || log != want || got.Size() != 400 || got.Search(399) != text.Search(399) || string(file[:8]) != magic {
			t.Fatalf("%q: %+v, %+v, %v", file, got, log, err)
		}
		for at := range file {
			for _, damaged := range [][]byte{file[:at], fixture.Flip(at)(bytes.Clone(file))} {
				if _, _, err := index.ParseText(damaged, 100); !errors.Is(err, index.ErrText) {
					t.Fatalf("damage at byte %d of %d: %v", at, len(file), err)
				}
			}
		}
	}
}

// FuzzParseText parses any bytes with a right checksum, so that the parser reaches the fields.
// Encoding a parsed index must return the same bytes.
func FuzzParseText(f *testing.F) {
	text := index.Text{Interval: 100}
	for range 20 {
		text.Add(150, 80)
	}
	f.Add(text.Append(nil, index.TextLog{3000, 99, 20, 7, ""}), int64(500))
	f.Add(text.Append(nil, index.TextLog{3000, 99, 20, 7, `{"values":{}}`}), int64(500))
	f.Add((&index.Text{}).Append(nil, index.TextLog{}), int64(0))
	f.Fuzz(func(t *testing.T, b []byte, at int64) {
		const magic, checksum = 8, 4
		if len(b) < magic+8*8+checksum {
			return
		}
		b = append([]byte{}, b...)
		body := len(b) - checksum
		binary.BigEndian.PutUint32(b[body:], crc32.Checksum(b[:body], crc32.MakeTable(crc32.Castagnoli)))
		got, log, err := index.ParseText(b, 100)
		if err != nil {
			return
		}
		if again := got.Append(nil, log); !bytes.Equal(again, b) {
			t.Fatalf("%x\nis encoded as\n%x", b, again)
		}
		got.Search(at)
		got.SearchPosition(at)
	})
}

// FuzzParseOffsets checks that ParseOffsets returns the longest valid prefix, and that
// parsing this prefix again returns all of it.
func FuzzParseOffsets(f *testing.F) {
	f.Add(append(offsets(index.OffsetEntry{RelativeOffset: 9, Position: 100}, index.OffsetEntry{RelativeOffset: 19, Position: 200}), make([]byte, 20)...))
	f.Fuzz(func(t *testing.T, b []byte) {
		got := index.ParseOffsets(b)
		if !bytes.HasPrefix(b, got) || !bytes.Equal(index.ParseOffsets(got), got) {
			t.Fatal("not a prefix, or another one when parsed again")
		}
		next := len(got) + index.OffsetEntrySize
		if next > len(b) {
			return
		}
		last, e := index.OffsetEntry{RelativeOffset: -1}, index.Offsets(b[:next]).At(got.Len())
		if n := got.Len(); n > 0 {
			last = got.At(n - 1)
		}
		if e.RelativeOffset > last.RelativeOffset && e.Position > last.Position {
			t.Fatalf("%+v after %+v was left out", e, last)
		}
	})
}

// FuzzParseTimes is like FuzzParseOffsets, for ParseTimes.
func FuzzParseTimes(f *testing.F) {
	f.Add(append(times(index.TimeEntry{Timestamp: 1000, RelativeOffset: 9}, index.TimeEntry{Timestamp: 1001, RelativeOffset: 9}), make([]byte, 30)...))
	f.Add(times(index.TimeEntry{}, index.TimeEntry{Timestamp: 1, RelativeOffset: 0}))
	f.Fuzz(func(t *testing.T, b []byte) {
		got := index.ParseTimes(b)
		if !bytes.HasPrefix(b, got) || !bytes.Equal(index.ParseTimes(got), got) {
			t.Fatal("not a prefix, or another one when parsed again")
		}
		next := len(got) + index.TimeEntrySize
		if next > len(b) {
			return
		}
		last, e := index.TimeEntry{Timestamp: index.NoTimestamp}, index.Times(b[:next]).At(got.Len())
		if n := got.Len(); n > 0 {
			last = got.At(n - 1)
		}
		if e.Timestamp > last.Timestamp && e.RelativeOffset >= last.RelativeOffset && e != (index.TimeEntry{}) {
			t.Fatalf("%+v after %+v was left out", e, last)
		}
	})
}
