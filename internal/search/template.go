package search

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"klogfs/batch"
	"klogfs/internal/base/usertext"
	"klogfs/internal/search/match"
	"klogfs/logstore/format"
)

// A Template is the text for each record, with placeholders for its fields. That text may be empty, or lack a newline.
type Template struct {
	fields []field
	// end is the text after the last placeholder.
	end []byte
}

// A field is a placeholder, with the text before it.
type field struct {
	before []byte
	letter byte
}

// hasAny reports whether the template has a placeholder with one of some letters.
func (t *Template) hasAny(letters string) bool {
	return slices.ContainsFunc(t.fields, func(f field) bool { return strings.IndexByte(letters, f.letter) >= 0 })
}

// size returns about how long the text of a large record is.
func (t *Template) size(r *batch.Record) (n int) {
	for _, field := range t.fields {
		switch field.letter {
		case 's':
			n += len(r.Value)
		case 'k':
			n += len(r.Key)
		case 'h':
			n += r.Size() - len(r.Key) - len(r.Value)
		}
	}
	return n
}

// appendTemplate appends the text of Template for a record. If the format decodes, the fields are those of the decoded record.
func (p *Printer) appendTemplate(dst []byte, f *format.Formatter, r *batch.Record) []byte {
	if f.Format.Decodes() && f.Encoded(r) {
		d := f.Decode(r, true)
		if d != nil {
			defer d.Release()
			r = decodedRecord(f, d, r)
		}
	}
	if p.Prefix {
		return p.appendWithPrefix(dst, f, r)
	}
	return p.appendFields(dst, f, r)
}

func (p *Printer) appendWithPrefix(dst []byte, f *format.Formatter, r *batch.Record) []byte {
	for line := range bytes.Lines(p.appendFields(nil, f, r)) {
		dst = p.appendPrefix(dst, f.TopicPartition, r)
		dst = append(dst, line...)
	}
	return dst
}

// appendFields never escapes the template's own text, because it is the user's.
func (p *Printer) appendFields(dst []byte, f *format.Formatter, r *batch.Record) []byte {
	for i := range p.Template.fields {
		field := &p.Template.fields[i]
		dst = append(dst, field.before...)
		if p.Color || p.Escape {
			dst = p.appendValueForPeople(dst, field.letter, f, r)
		} else {
			dst = appendValueOf(dst, field.letter, f, r)
		}
	}
	return append(dst, p.Template.end...)
}

// appendValueOf appends what a placeholder stands for.
func appendValueOf(dst []byte, letter byte, f *format.Formatter, r *batch.Record) []byte {
	switch letter {
	case 's':
		return append(dst, r.Value...)
	case 'S':
		return strconv.AppendInt(dst, lengthOf(r.Value), 10)
	case 'R':
		return binary.BigEndian.AppendUint32(dst, uint32(lengthOf(r.Value)))
	case 'k':
		return append(dst, r.Key...)
	case 'K':
		return strconv.AppendInt(dst, lengthOf(r.Key), 10)
	case 'h':
		return appendHeaders(dst, r)
	case 't':
		return append(dst, f.Topic...)
	case 'p':
		return strconv.AppendInt(dst, int64(f.Partition), 10)
	case 'o':
		return strconv.AppendInt(dst, r.Offset, 10)
	}
	return strconv.AppendInt(dst, r.Timestamp, 10)
}

func lengthOf(b []byte) int64 {
	if b == nil {
		return -1
	}
	return int64(len(b))
}

// appendHeaders appends headers as in a=1,b=NULL. Unlike kcat, it doesn't end a name or a value at a zero byte.
func appendHeaders(dst []byte, r *batch.Record) []byte {
	start := len(dst)
	for name, value := range r.Headers() {
		if len(dst) > start {
			dst = append(dst, ',')
		}
		dst = append(dst, name...)
		dst = append(dst, '=')
		if value == nil {
			dst = append(dst, "NULL"...)
		}
		dst = append(dst, value...)
	}
	return dst
}

// appendValueForPeople is like appendValueOf, with colors and escapes.
func (p *Printer) appendValueForPeople(dst []byte, letter byte, f *format.Formatter, r *batch.Record) []byte {
	var pattern *match.Pattern
	switch letter {
	case 's':
		pattern = p.Value
	case 'k':
		pattern = p.Key
	}
	text := appendValueOf(nil, letter, f, r)
	marked := p.Color && !hasMarks(text)
	if marked {
		text = mark(f, text, pattern)
	}
	if p.Escape && letter != 's' { // only a value may have lines and columns of its own
		text = bytes.ReplaceAll(text, []byte("\n"), usertext.AppendHex(nil, '\n'))
		text = bytes.ReplaceAll(text, []byte("\t"), usertext.AppendHex(nil, '\t'))
	}
	inMatch := false
	for line := range bytes.SplitSeq(text, []byte("\n")) {
		dst, inMatch = p.appendLine(dst, line, marked, inMatch)
	}
	return dst[:len(dst)-1] // the last piece had no newline
}

// decodedRecord returns a record with the key and the value that patterns see. It is valid as long as d.
func decodedRecord(f *format.Formatter, d *format.Decoding, r *batch.Record) *batch.Record {
	decoded := *r
	if r.Key != nil {
		decoded.Key = matched(d.Key, r.Key)
	}
	if r.Value != nil {
		decoded.Value = matched(d.Value, r.Value)
	}
	if f.Schemas != nil && len(d.Key) == 0 {
		_, err := f.Schemas.AppendKey(nil, r)
		decoded.Key = withReason(r.Key, err)
	}
	if f.Schemas != nil && len(d.Value) == 0 {
		_, err := f.Schemas.AppendValue(nil, r)
		decoded.Value = withReason(r.Value, err)
	}
	return &decoded
}

// withReason returns a key or value that can't be decoded as the format Decoded has it.
func withReason(raw []byte, err error) []byte {
	if err == nil {
		return raw
	}
	reason := format.AppendJSONBytes(nil, []byte(err.Error()))
	return fmt.Appendf(nil, `{"base64":"%s","error":%s}`, base64.StdEncoding.EncodeToString(raw), reason)
}
