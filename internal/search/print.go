package search

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"time"
	"unicode"
	"unicode/utf8"

	"klogfs/batch"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/search/match"
	"klogfs/logstore/format"
)

// A Printer formats records as lines. With the zero value, these are the same as in the files of a mount.
type Printer struct {
	// Template, if not nil, takes the place of the format's lines.
	Template *Template
	// Prefix begins each line with the record's time, partition and offset.
	Prefix bool
	// Color highlights the prefix, and the matches of Value and Key, which may be nil.
	Color      bool
	Value, Key *match.Pattern
	// Escape replaces control characters and invalid UTF-8, so that a record can't send commands to a terminal.
	Escape bool

	// These are the widths of the columns of the prefix.
	nameWidth, offsetWidth int
}

// fit widens the columns for the records of a span.
func (p *Printer) fit(r span) {
	const longest = 32 // a longer name would waste too much of the other lines
	if n := len(r.String()); n <= longest {
		p.nameWidth = max(p.nameWidth, n)
	}
	p.offsetWidth = max(p.offsetWidth, len(strconv.FormatInt(r.End-1, 10)))
}

// The colors are those of grep.
const (
	colorMatch     = "\x1b[01;31m"
	colorTime      = "\x1b[36m"
	colorPartition = "\x1b[35m"
	colorOffset    = "\x1b[32m"
	colorNone      = "\x1b[m"
)

// Marks are put around the matches before a record is formatted, because a format escapes characters. They are code
// points that Unicode reserves for such uses.
const (
	markBegin = '\uFDD0'
	markEnd   = '\uFDD1'
)

// isPlain reports whether the lines are those of the format.
func (p *Printer) isPlain() bool { return p.Template == nil && !p.Prefix && !p.Color && !p.Escape }

// size returns about how many bytes appendRecord appends for a large record.
func (p *Printer) size(f *format.Formatter, h *batch.Header, r *batch.Record) int {
	if p.Template != nil {
		return p.Template.size(r)
	}
	return int(f.Size(h, r))
}

// checkSchemas returns an error if the text of a record needs a schema whose source can't be reached.
func (p *Printer) checkSchemas(f *format.Formatter, r *batch.Record) error {
	if p.Template != nil && p.Template.hasAny("kK") {
		if _, err := f.AppendDecoded(nil, r, true); errors.Is(err, format.ErrUnavailable) {
			return fmt.Errorf("decode the key: %w", err)
		}
	}
	if p.Template != nil && !p.Template.hasAny("sSR") {
		return nil
	}
	if err := f.CheckSchema(r); err != nil {
		return fmt.Errorf("decode the value: %w", err)
	}
	return nil
}

// appendRecord is for a printer that isn't plain.
func (p *Printer) appendRecord(dst []byte, f *format.Formatter, h *batch.Header, r *batch.Record) []byte {
	if p.Template != nil {
		return p.appendTemplate(dst, f, r)
	}
	return p.appendForPeople(dst, f, h, r)
}

func (p *Printer) appendForPeople(dst []byte, f *format.Formatter, h *batch.Header, r *batch.Record) []byte {
	text := f.AppendRecord(nil, h, r)
	marked := p.Color && (p.Key != nil || p.Value != nil) && !hasMarks(text)
	switch {
	case !marked:
	case f.Format == format.Rows: // marks would turn its objects into strings
		text = append(mark(f, text[:len(text)-1], cmp.Or(p.Value, p.Key)), '\n')
	case f.Format == format.Decoded:
		text = append(mark(f, text[:len(text)-1], p.Value), '\n')
	case f.Format != format.JSONL || !f.Encoded(r): // marks would keep it from being decoded
		shown := *r
		shown.Key, shown.Value = mark(f, r.Key, p.Key), mark(f, r.Value, p.Value)
		text = f.AppendRecord(text[:0], h, &shown)
	}
	inMatch := false
	for line := range bytes.Lines(text) {
		if p.Prefix {
			dst = p.appendPrefix(dst, f.TopicPartition, r)
		}
		dst, inMatch = p.appendLine(dst, line[:len(line)-1], marked, inMatch)
	}
	return dst
}

// hasMarks reports whether a text has code points that would be taken for marks.
func hasMarks(text []byte) bool {
	return bytes.ContainsRune(text, markBegin) || bytes.ContainsRune(text, markEnd)
}

// mark returns a key or value with marks around its matches, if the format can show them.
func mark(f *format.Formatter, text []byte, pattern *match.Pattern) []byte {
	if pattern == nil || text == nil {
		return text
	}
	marked, done := []byte{}, 0
	for _, span := range pattern.Spans(text) {
		marked = utf8.AppendRune(append(marked, text[done:span[0]]...), markBegin)
		marked = utf8.AppendRune(append(marked, text[span[0]:span[1]]...), markEnd)
		done = span[1]
	}
	if marked = append(marked, text[done:]...); f.Format == format.JSONL && !utf8.Valid(marked) {
		return text // it is shown as base64
	}
	return marked
}

func (p *Printer) appendPrefix(dst []byte, tp naming.TopicPartition, r *batch.Record) []byte {
	const layout = "2006-01-02T15:04:05.000"
	when := "-"
	if r.Timestamp >= 0 {
		when = time.UnixMilli(r.Timestamp).Format(layout)
	}
	name := tp.String()
	if p.Escape { // a cluster can send any name
		name = usertext.Escape(name)
	}
	offset := strconv.FormatInt(r.Offset, 10)
	dst = p.appendField(dst, colorTime, when)
	dst = p.appendField(dst, colorPartition, name)
	for range max(p.nameWidth-len(name), 0) + max(p.offsetWidth-len(offset), 0) {
		dst = append(dst, ' ')
	}
	return p.appendField(dst, colorOffset, offset)
}

func (p *Printer) appendField(dst []byte, color, text string) []byte {
	if p.Color {
		return append(append(append(dst, color...), text...), colorNone+" "...)
	}
	return append(append(dst, text...), ' ')
}

// appendLine appends a line and a newline, with colors in place of marks. inMatch tells whether the line begins within a
// match, and the result whether the next one does.
func (p *Printer) appendLine(dst, line []byte, marked, inMatch bool) ([]byte, bool) {
	if inMatch {
		dst = append(dst, colorMatch...)
	}
	for len(line) > 0 {
		c, n := utf8.DecodeRune(line)
		switch {
		case marked && c == markBegin:
			dst, inMatch = append(dst, colorMatch...), true
		case marked && c == markEnd:
			dst, inMatch = append(dst, colorNone...), false
		case p.Escape && (unicode.IsControl(c) && c != '\t' || c == utf8.RuneError && n == 1):
			for _, b := range line[:n] {
				dst = usertext.AppendHex(dst, b)
			}
		default:
			dst = append(dst, line[:n]...)
		}
		line = line[n:]
	}
	if inMatch {
		dst = append(dst, colorNone...)
	}
	return append(dst, '\n'), inMatch
}
