package registry

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"klogfs/internal/schema"
	"klogfs/internal/schema/serde"
	"klogfs/internal/schema/value"
	"klogfs/logstore/format"
)

// This file finds lines whose field "decoded" contradicts their key or value. They are refused, so a copy must never look like one, even
// after jq has printed it.

const maxPooledText = 16 << 10

var texts = sync.Pool{New: func() any { return new([maxPooledText]byte) }}

// Disagrees implements format.Encoder.
func (e *Encoder) Disagrees(r *format.ProducerRecord, decoded []byte, hasKey, hasValue bool) string {
	switch {
	case hasValue && e.disagrees(r, valueSide, r.Value, decoded):
		return valueSide.name
	case hasKey && e.disagrees(r, keySide, r.Key, decoded):
		return keySide.name
	}
	return ""
}

// disagrees reports whether the meaning of data is known, and the field "decoded" has something else for it.
func (e *Encoder) disagrees(r *format.ProducerRecord, s *side, data, decoded []byte) bool {
	about := s.aboutIn(decoded)
	switch {
	case !e.keeps(s, data, true): // the field "decoded" is encoded again, so an edit that has made plain JSON of the data would be lost
		return hasWord(about, "id") && isPlainText(r, s, data) && json.Valid(data) && plainDisagrees(s, data, decoded)
	case data == nil && about != nil: // klogfs prints no schema for null, so the user has made it null
		return false
	case hasWord(about, string(serde.ConnectJSON)):
		return e.connectDisagrees(s, data, decoded)
	case hasWord(about, "window", "int", "long", "double"):
		return e.simpleDisagrees(r, s, data, decoded)
	case e.fileOf(s) != nil && (bytes.Contains(about, []byte(`"file"`)) || bytes.Contains(about, []byte(`"`+serde.Glue+`"`))):
		return e.fileDisagrees(s, data, decoded)
	case hasWord(about, "type") && hasWord(about, string(serde.Text), string(serde.JSON)):
		return plainDisagrees(s, data, decoded)
	case about == nil && isPlainText(r, s, data):
		isKeyAdded := s == keySide && bytes.HasPrefix(decoded, []byte(`{"key":null,`))
		return !isKeyAdded && plainDisagrees(s, data, decoded)
	}
	return e.schemaDisagrees(r, s, data, decoded)
}

// schemaDisagrees is like disagrees, for data that may have a schema ID.
func (e *Encoder) schemaDisagrees(r *format.ProducerRecord, s *side, data, decoded []byte) bool {
	buf := texts.Get().(*[maxPooledText]byte)
	defer texts.Put(buf)
	text, id := e.decode(buf[:0], r, s, data)
	return compareMember(s, text, decoded, func(all, stored *value.Value) bool {
		var c Choice
		if about := all.Member(s.about); about != nil && c.parse(about) != nil {
			return false
		}
		c.ID = id
		// A value has several spellings, such as a union with or without its tag, so compare what the JSON would become.
		edited := format.ProducerRecord{Headers: slices.Clone(r.Headers)}
		encoded, err := e.appendWithSchema(nil, &edited, s, all.Member(s.name), &c)
		if err != nil { // the edit doesn't fit, or the ID means another schema here, with which consumers would misread the record
			return true
		}
		again, _ := e.decode(nil, &edited, s, encoded)
		differs := false
		_ = withParsed(again, func(v *value.Value) error { // if that fails, nothing is known
			differs = !isSameJSON(v, stored)
			return nil
		})
		return differs
	})
}

// isPlainText reports whether data is null, or text without a schema ID.
func isPlainText(r *format.ProducerRecord, s *side, data []byte) bool {
	hasIDHeader := lastHeader(r.Headers, s.header) >= 0 || s == valueSide && hasValueID(r)
	return !hasIDHeader && utf8.Valid(data) && bytes.IndexByte(data, 0) < 0
}

// plainDisagrees is like disagrees, for data without a schema. The field "decoded" may have it as JSON, or as a string.
func plainDisagrees(s *side, data, decoded []byte) bool {
	if json.Valid(data) && !textDisagrees(s, data, decoded) {
		return false
	}
	return textDisagrees(s, format.AppendJSONBytes(nil, data), decoded)
}

// aboutIn returns the start of "keySchema" or "valueSchema" in the field "decoded" as klogfs prints it, or nil.
func (s *side) aboutIn(decoded []byte) []byte {
	at := bytes.LastIndex(decoded, []byte(s.about))
	if at < 0 {
		return nil
	}
	about, _, _ := bytes.Cut(decoded[at:], []byte("}"))
	return about
}

// hasWord reports whether a result of aboutIn has one of some strings. The branches of a union may have any name, so they have none.
func hasWord(about []byte, words ...string) bool {
	has := func(word string) bool { return bytes.Contains(about, []byte(`"`+word+`"`)) }
	return slices.ContainsFunc(words, has) && !has("branches")
}

// simpleDisagrees is like disagrees, for a number or a window. It has only one encoding, so the bytes can be compared.
func (e *Encoder) simpleDisagrees(r *format.ProducerRecord, s *side, data, decoded []byte) (differs bool) {
	_ = withParsed(decoded, func(all *value.Value) error { // if that fails, nothing is known
		v := all.Member(s.name)
		if v == nil {
			return nil
		}
		_, encoded, err := e.encodeMember(nil, &format.ProducerRecord{Headers: slices.Clone(r.Headers)}, s, all, nil)
		switch {
		case v.Kind == value.Number && len(data) == 8 && isSameNumber(string(v.Text), fmt.Sprint(int64(binary.BigEndian.Uint64(data)))):
		case err != nil: // a schema in a window may be another one here
			differs = !errors.Is(err, format.ErrNoSchema) && e.fileOf(s) == nil && !bytes.Contains(s.aboutIn(decoded), []byte(`"id"`))
		default:
			differs = !bytes.Equal(encoded, data)
		}
		return nil
	})
	return differs
}

// decode appends the JSON of a key or value, if its schema is known.
func (e *Encoder) decode(dst []byte, r *format.ProducerRecord, s *side, data []byte) ([]byte, schema.ID) {
	var inHeader []byte
	if i := lastHeader(r.Headers, s.header); i >= 0 {
		inHeader = r.Headers[i].Value
	}
	var p payload
	id := schema.SplitWith(data, inHeader, &p.Payload)
	if id == nil {
		return dst, schema.ID{}
	}
	from := &e.decoding().values
	if s == keySide {
		from = &e.decoding().keys
	}
	a, err := e.answerOf(from, id.Parse())
	if err != nil {
		return dst, schema.ID{}
	}
	dst, _ = e.r.decoders.decode(dst, a, &p) // a record that can't be decoded is copied all the same
	return dst, a.id
}

// answerOf is like from.get, but fails if the caller gives up.
func (e *Encoder) answerOf(from *answers, id schema.ID) (*answer, error) {
	a := from.known(id)
	if a != nil {
		return a, nil
	}
	return e.await(func() (*answer, error) { return from.get(id), nil })
}

// textDisagrees reports whether the field "decoded" has other JSON for a side than a payload, which may be empty.
func textDisagrees(s *side, payload, decoded []byte) bool {
	return compareMember(s, payload, decoded, func(_, _ *value.Value) bool { return true })
}

// compareMember is like textDisagrees, but leaves the verdict on other JSON to a function. That gets the field "decoded" and the payload.
func compareMember(s *side, payload, decoded []byte, judge func(all, stored *value.Value) bool) (differs bool) {
	if len(payload) == 0 || s.isPrinted(payload, decoded) { // the usual case: a copy of records.jsonl
		return false
	}
	_ = withParsed(decoded, func(all *value.Value) error { // if that fails, nothing is known
		return withParsed(payload, func(stored *value.Value) error {
			v := all.Member(s.name)
			differs = v != nil && !isSameJSON(v, stored) && judge(all, stored)
			return nil
		})
	})
	return differs
}

// isPrinted reports whether the field "decoded" has a payload where klogfs prints it: the key comes first, and the value before the schemas.
func (s *side) isPrinted(payload, decoded []byte) bool {
	if s == keySide {
		rest, isFirst := bytes.CutPrefix(decoded, []byte(`{"key":`))
		return isFirst && bytes.HasPrefix(rest, payload) && bytes.HasPrefix(rest[len(payload):], []byte(","))
	}
	end := bytes.LastIndex(decoded, []byte(`,"keySchema":`))
	if end < 0 {
		end = bytes.LastIndex(decoded, []byte(`,"valueSchema":`))
	}
	before, isLast := bytes.CutSuffix(decoded[:max(end, 0)], payload)
	return isLast && bytes.HasSuffix(before, []byte(`,"value":`))
}

// isSameJSON reports whether jq may print a for b. It changes the spelling of numbers and strings, and the order of members.
func isSameJSON(a, b *value.Value) bool {
	switch {
	case a.Kind != b.Kind || len(a.Children) != len(b.Children):
		return false
	case a.Kind == value.Number:
		return isSameNumber(string(a.Text), string(b.Text))
	case a.Kind != value.Array && a.Kind != value.Object:
		return bytes.Equal(a.Text, b.Text)
	}
	a.SortMembers()
	b.SortMembers()
	for i := range a.Children {
		if !bytes.Equal(a.Children[i].Name, b.Children[i].Name) || !isSameJSON(&a.Children[i], &b.Children[i]) {
			return false
		}
	}
	return true
}

// isSameNumber reports whether jq may print a for b. Before 1.7, it rounds a long integer to the shortest text of its float.
func isSameNumber(a, b string) bool {
	x, _ := strconv.ParseFloat(a, 64) // one that is too large is an infinity
	y, _ := strconv.ParseFloat(b, 64)
	if strings.ContainsAny(a+b, ".eE") {
		return x == y
	}
	return a == b || a == strconv.FormatFloat(y, 'f', -1, 64)
}
