package where

import (
	"encoding/base64"
	"fmt"
	"slices"
	"unicode/utf8"

	"klogfs/batch"
	"klogfs/logstore/format"
)

// recordFields are the fields of an expression's input.
var recordFields = []string{"key", "value", "headers", "topic", "partition", "offset", "timestamp"}

// An input builds what expressions see of the records of one partition.
type input struct {
	record *shape
	format *format.Formatter
	// hasKey and hasValue are set if the record's shape has these fields.
	hasKey, hasValue bool
	// These are used again for each record.
	document batch.Record
	text     []byte
}

func newInput(record *shape, f *format.Formatter) input {
	in := input{record: record.forInput(), format: f}
	if in.record.isWhole {
		for _, name := range recordFields {
			in.record.field(name).needWhole()
		}
	}
	has := func(name string) bool {
		return slices.ContainsFunc(in.record.fields, func(f *shape) bool { return f.name == name })
	}
	in.hasKey, in.hasValue = has("key"), has("value")
	return in
}

// forInput returns a copy that has its own objects.
func (s *shape) forInput() *shape {
	c := &shape{name: s.name, isWhole: s.isWhole, object: map[string]any{}}
	for _, f := range s.fields {
		c.fields = append(c.fields, f.forInput())
	}
	return c
}

// build returns the input for a record. Each call changes and returns the same object.
func (in *input) build(r *batch.Record) (any, error) {
	key, value := r.Key, r.Value
	if in.hasKey || in.hasValue {
		if d := in.format.Decode(r, in.hasKey); d != nil {
			defer d.Release()
			if err := in.checkDecoded(d, r); err != nil {
				return nil, err
			}
			key, value = decodedOr(d.Key, key), decodedOr(d.Value, value)
		}
	}
	object := in.record.object
	for _, f := range in.record.fields {
		switch f.name {
		case "key":
			object[f.name] = in.parse(key, f)
		case "value":
			object[f.name] = in.parse(value, f)
		case "headers":
			object[f.name] = headers(r)
		case "topic":
			object[f.name] = in.format.Topic
		case "partition":
			object[f.name] = int(in.format.Partition)
		case "offset":
			object[f.name] = integer(r.Offset)
		case "timestamp":
			object[f.name] = integer(r.Timestamp)
		}
	}
	return object, nil
}

// checkDecoded returns why a key or value that is needed can't be decoded. A decoding doesn't tell that from the lack of a
// schema ID, but the schemas do.
func (in *input) checkDecoded(d *format.Decoding, r *batch.Record) error {
	if in.hasKey && len(d.Key) == 0 {
		if _, err := in.format.Schemas.AppendKey(nil, r); err != nil {
			return fmt.Errorf("decode the key: %w", err)
		}
	}
	if in.hasValue && len(d.Value) == 0 {
		if _, err := in.format.Schemas.AppendValue(nil, r); err != nil {
			return fmt.Errorf("decode the value: %w", err)
		}
	}
	return nil
}

func decodedOr(decoded, raw []byte) []byte {
	if len(decoded) > 0 {
		return decoded
	}
	return raw
}

// parse returns a key or value as decoded.jsonl shows it. That format turns any bytes into valid JSON.
func (in *input) parse(b []byte, s *shape) any {
	in.document.Value = b
	in.text = format.Formatter{Format: format.Decoded}.AppendRecord(in.text[:0], nil, &in.document)
	p := parser{text: in.text}
	return p.value(s)
}

func headers(r *batch.Record) map[string]any {
	all := map[string]any{}
	for name, value := range r.Headers() {
		switch {
		case value == nil:
			all[string(name)] = nil
		case utf8.Valid(value):
			all[string(name)] = string(value)
		default:
			all[string(name)] = map[string]any{"base64": base64.StdEncoding.EncodeToString(value)}
		}
	}
	return all
}
