package registry

import (
	"bytes"
	"errors"
	"slices"
	"strconv"
	"sync"

	"klogfs/internal/schema"
	"klogfs/internal/schema/serde"
	"klogfs/internal/schema/value"
	"klogfs/logstore/format"
)

const maxPooledText = 16 << 10

var texts = sync.Pool{New: func() any { return new([maxPooledText]byte) }}

// Disagrees implements format.Encoder.
func (e *Encoder) Disagrees(r *format.ProducerRecord, decoded []byte, hasKey, hasValue bool) string {
	switch {
	case e.keeps(valueSide, r.Value, hasValue) && e.disagrees(r, valueSide, r.Value, decoded):
		return valueSide.name
	case e.keeps(keySide, r.Key, hasKey) && e.disagrees(r, keySide, r.Key, decoded):
		return keySide.name
	}
	return ""
}

// disagrees reports whether data has a known schema, and the field "decoded" has something else for it.
func (e *Encoder) disagrees(r *format.ProducerRecord, s *side, data, decoded []byte) (differs bool) {
	about := s.aboutIn(decoded)
	if bytes.Contains(about, []byte(`"`+serde.ConnectJSON+`"`)) {
		return e.connectDisagrees(s, data, decoded)
	}
	if hasSimpleType(about) {
		return e.simpleDisagrees(r, s, data, decoded)
	}
	if e.fileOf(s) != nil && (bytes.Contains(about, []byte(`"file"`)) || bytes.Contains(about, []byte(`"`+serde.Glue+`"`))) {
		return e.fileDisagrees(s, data, decoded)
	}
	if s == valueSide && isPlainJSON(r, data, about) {
		return textDisagrees(s, data, decoded)
	}
	buf := texts.Get().(*[maxPooledText]byte)
	defer texts.Put(buf)
	name := append(append(append(buf[:0], '"'), s.name...), `":`...)
	member, id := e.decode(name, r, s, data)
	text := member[len(name):]
	if len(text) == 0 || bytes.Contains(decoded, append(member, ',')) { // the usual case: a copy of records.jsonl
		return false
	}
	// jq spells numbers and strings in its own way, so compare what the JSON would become.
	_ = withParsed(decoded, func(v *value.Value) error { // if that fails, nothing is known
		if v.Member(s.name) == nil || bytes.Equal(v.Member(s.name).Raw, text) {
			return nil
		}
		edited := format.ProducerRecord{Headers: slices.Clone(r.Headers)}
		var c Choice
		if about := v.Member(s.about); about != nil {
			if err := c.parse(about); err != nil {
				return err
			}
		}
		c.ID = id
		encoded, err := e.appendWithSchema(nil, &edited, s, v.Member(s.name), &c)
		if differs = err != nil; !differs {
			again, _ := e.decode(nil, &edited, s, encoded)
			differs = !bytes.Equal(again, text)
		}
		return nil
	})
	return differs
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

// hasSimpleType reports whether a result of aboutIn has a number or a window.
func hasSimpleType(about []byte) bool {
	return slices.ContainsFunc([]string{`"window"`, `"int"`, `"long"`, `"double"`}, func(word string) bool { return bytes.Contains(about, []byte(word)) }) &&
		!bytes.Contains(about, []byte(`"branches"`))
}

// simpleDisagrees is like disagrees, for such a side. It has only one encoding, so the bytes can be compared.
func (e *Encoder) simpleDisagrees(r *format.ProducerRecord, s *side, data, decoded []byte) (differs bool) {
	_ = withParsed(decoded, func(v *value.Value) error { // if that fails, nothing is known
		_, encoded, err := e.encodeMember(nil, &format.ProducerRecord{Headers: slices.Clone(r.Headers)}, s, v, nil)
		differs = v.Member(s.name) != nil && !errors.Is(err, format.ErrNoSchema) && !bytes.Equal(encoded, data)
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
func textDisagrees(s *side, payload, decoded []byte) (differs bool) {
	if len(payload) == 0 || bytes.Contains(decoded, slices.Concat([]byte(`"`+s.name+`":`), payload, []byte(","))) {
		return false
	}
	_ = withParsed(decoded, func(v *value.Value) error { // if that fails, nothing is known
		return withParsed(payload, func(stored *value.Value) error {
			differs = v.Member(s.name) != nil && !isSameJSON(v.Member(s.name), stored)
			return nil
		})
	})
	return differs
}

// isSameJSON ignores what jq changes: the spelling of numbers and strings, and the order of members.
func isSameJSON(a, b *value.Value) bool {
	switch {
	case a.Kind != b.Kind || len(a.Children) != len(b.Children):
		return false
	case a.Kind == value.Number && (bytes.ContainsAny(a.Text, ".eE") || bytes.ContainsAny(b.Text, ".eE")):
		x, _ := strconv.ParseFloat(string(a.Text), 64) // one that is too large is an infinity
		y, _ := strconv.ParseFloat(string(b.Text), 64)
		return x == y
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
