package index

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"sort"
)

// A text index maps positions in the text of a view to batches of a segment. The text has a
// line for each record. Only klogfs reads the file, and it can always be rebuilt from the
// log:
//
//	+---------------+---------------------------------+
//	| "klogtxt3"    | 8 bytes                         |
//	| log size      | int64, bytes                    |
//	| log mtime     | int64, nanoseconds since 1970   |
//	| next offset   | int64, offset after the segment |
//	| format        | uint64, see TextLog             |
//	| last batch    | position int64, CRC int64       |
//	| text size     | int64, bytes                    |
//	| first batch   | position int64, see From        |
//	| schemas       | length uint32, see TextLog      |
//	| entries       | text int64, position int64 each |
//	| CRC-32C       | uint32, of all bytes before it  |
//	+---------------+---------------------------------+
//
// Only a file that begins with "klogtxt4" has the field schemas: a JSON object with a checksum of each schema, or of the
// reason why it was missing. The format is the first 8 bytes of a SHA-256. It covers the version of the text formats, the line
// of an empty record, and with read_committed the segment's aborted transactions.
//
// The first batch with text has an entry, and so has each one whose text starts at least 64 KiB after the last entry. Beyond
// 1,024 entries, every second one is dropped, and the distance doubles.
//
// A store uses the file only if format and schemas are the same, and the last batch is still in the log. If the log hasn't
// grown, its mtime and next offset must be the same, too.
const (
	textMagic     = "klogtxt3"
	schemasMagic  = "klogtxt4"
	textHeader    = len(textMagic) + 8*8
	textEntrySize = 16
)

// ErrText is returned when a text index is damaged.
var ErrText = errors.New("not a text index")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// TextLog describes the log of a text index when the index was saved. The log may have grown since.
type TextLog struct {
	Size int64 // in bytes
	Time int64 // in nanoseconds since 1970
	Next int64 // offset
	// Format is a checksum of what the text depends on besides the log.
	Format uint64
	// Schemas identifies the schemas with which the text was decoded. It is empty if the text doesn't depend on any.
	Schemas string
}

// TextBatch is the last batch of a text index. If it is still in the log, the index is of that log.
type TextBatch struct {
	Position int64
	CRC      int64 // the checksum in its header
}

// TextEntry has the position of a batch in the text and in the log.
type TextEntry struct {
	Text, Position int64
}

// mostEntries is the maximum number of entries of a text index. If there are more, it keeps every second one,
// so that the memory for a segment is limited.
const mostEntries = 1024

// Text is the text index of a segment. Its entries are sparse. It covers the log up to a
// position, and Add extends it. It is not safe for concurrent use with Add.
type Text struct {
	// Interval is the minimum distance between two entries, in bytes of text. It doubles when there are
	// too many entries.
	Interval int64
	// Last is the last batch. The caller sets it when it has called Add.
	Last TextBatch

	entries []TextEntry
	size    int64
	from    int64
	covered int64
}

// Begin lets the text start at a position of the log. Call it before the first Add.
func (t *Text) Begin(position int64) { t.from, t.covered = position, position }

// Reset removes all batches from the text. It still starts at the same position.
func (t *Text) Reset() { *t = Text{Interval: t.Interval, from: t.from, covered: t.from} }

// From returns the position of the log where the text starts, usually 0. Batches before it aren't part of
// the text.
func (t *Text) From() int64 { return t.from }

// Add adds the next batch: its size in the log and the size of its text, in bytes.
func (t *Text) Add(size, text int64) {
	n := len(t.entries)
	if text > 0 && (n == 0 || t.size-t.entries[n-1].Text >= t.Interval) {
		t.entries = append(t.entries, TextEntry{Text: t.size, Position: t.covered})
	}
	if len(t.entries) > mostEntries {
		for i := range (n + 2) / 2 {
			t.entries[i] = t.entries[2*i]
		}
		t.entries = t.entries[:(n+2)/2]
		t.Interval *= 2
	}
	t.covered += size
	t.size += text
}

// Size returns the size of the text in bytes.
func (t *Text) Size() int64 { return t.size }

// Covered returns the position of the log up to which the text is indexed.
func (t *Text) Covered() int64 { return t.covered }

// Search returns the last entry at or before a position in the text. If all entries are after it,
// Search returns the start of the text.
func (t *Text) Search(text int64) TextEntry {
	return t.search(func(e TextEntry) bool { return e.Text > text })
}

// SearchPosition returns the last entry at or before a position in the log. If all entries are after
// it, SearchPosition returns the start of the text.
func (t *Text) SearchPosition(position int64) TextEntry {
	return t.search(func(e TextEntry) bool { return e.Position > position })
}

// search returns the last entry for which isAfter is false.
func (t *Text) search(isAfter func(TextEntry) bool) TextEntry {
	i := sort.Search(len(t.entries), func(i int) bool { return isAfter(t.entries[i]) })
	if i == 0 {
		return TextEntry{Position: t.from}
	}
	return t.entries[i-1]
}

// Append appends the index to dst, encoded as a file.
func (t *Text) Append(dst []byte, log TextLog) []byte {
	start := len(dst)
	dst = append(dst, textMagic...)
	for _, field := range []int64{log.Size, log.Time, log.Next, int64(log.Format), t.Last.Position, t.Last.CRC, t.size, t.from} {
		dst = binary.BigEndian.AppendUint64(dst, uint64(field))
	}
	if log.Schemas != "" {
		copy(dst[start:], schemasMagic)
		dst = append(binary.BigEndian.AppendUint32(dst, uint32(len(log.Schemas))), log.Schemas...)
	}
	for _, e := range t.entries {
		dst = binary.BigEndian.AppendUint64(dst, uint64(e.Text))
		dst = binary.BigEndian.AppendUint64(dst, uint64(e.Position))
	}
	return binary.BigEndian.AppendUint32(dst, crc32.Checksum(dst[start:], castagnoli))
}

// ParseText decodes a text index file. It returns ErrText if the file is damaged. The caller must check
// whether it has the log.
func ParseText(file []byte, interval int64) (t *Text, log TextLog, err error) {
	body := len(file) - 4
	schemas, entries, ok := textSchemas(file[:max(body, 0)])
	if !ok || (body-entries)%textEntrySize != 0 {
		return nil, log, ErrText
	}
	if crc32.Checksum(file[:body], castagnoli) != binary.BigEndian.Uint32(file[body:]) {
		return nil, log, fmt.Errorf("checksum: %w", ErrText)
	}
	int64At := func(at int) int64 { return int64(binary.BigEndian.Uint64(file[at:])) }
	log = TextLog{int64At(8), int64At(16), int64At(24), uint64(int64At(32)), schemas}
	t = &Text{Interval: interval, size: int64At(56), from: int64At(64), covered: log.Size, Last: TextBatch{int64At(40), int64At(48)}}
	t.entries = make([]TextEntry, 0, (body-entries)/textEntrySize)
	for at := entries; at < body; at += textEntrySize {
		t.entries = append(t.entries, TextEntry{Text: int64At(at), Position: int64At(at + 8)})
	}
	return t, log, nil
}

// textSchemas returns the field schemas of a file without its checksum, and the position of the entries.
func textSchemas(body []byte) (schemas string, entries int, ok bool) {
	if len(body) < textHeader {
		return "", 0, false
	}
	magic, rest := string(body[:len(textMagic)]), body[textHeader:]
	if magic != schemasMagic || len(rest) < 4 {
		return "", textHeader, magic == textMagic
	}
	n := int64(binary.BigEndian.Uint32(rest))
	if n == 0 || n > int64(len(rest)-4) {
		return "", 0, false
	}
	return string(rest[4 : 4+n]), textHeader + 4 + int(n), true
}
