package registry

import (
	"bytes"
	"slices"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
	"klogfs/logstore/format"
)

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

// disagrees reports whether data has a known schema, and the field "decoded" has something else for it.
func (e *Encoder) disagrees(r *format.ProducerRecord, s *side, data, decoded []byte) (differs bool) {
	text, id := e.decode(r, s, data)
	if text == nil {
		return false
	}
	member := slices.Concat([]byte(`"`+s.name+`":`), text, []byte(","))
	if bytes.Contains(decoded, member) { // the usual case: a copy of records.jsonl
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
			again, _ := e.decode(&edited, s, encoded)
			differs = !bytes.Equal(again, text)
		}
		return nil
	})
	return differs
}

// decode returns the JSON of a key or value, or nil.
func (e *Encoder) decode(r *format.ProducerRecord, s *side, data []byte) ([]byte, schema.ID) {
	var inHeader []byte
	if i := lastHeader(r.Headers, s.header); i >= 0 {
		inHeader = r.Headers[i].Value
	}
	var p payload
	id := schema.SplitWith(data, inHeader, &p.Payload)
	if id == nil {
		return nil, schema.ID{}
	}
	from := &e.decoding().values
	if s == keySide {
		from = &e.decoding().keys
	}
	text, _ := e.r.decoders.decode(make([]byte, 0, 4*len(data)), from.get(id.Parse()), &p) // a record that can't be decoded is copied all the same
	if len(text) == 0 {
		return nil, schema.ID{}
	}
	return text, id.Parse()
}
