package where

import (
	"bytes"
	"fmt"

	"klogfs/batch"
	"klogfs/internal/schema"
	"klogfs/logstore/format"
)

// A DecodeError is returned if an expression needs a key or value that can't be decoded. The expression can't catch it.
type DecodeError struct {
	field string
	cause error
}

// Error names the field and the cause.
func (e *DecodeError) Error() string { return fmt.Sprintf("decode the %s: %v", e.field, e.cause) }

// Unwrap returns the cause.
func (e *DecodeError) Unwrap() error { return e.cause }

// recordFields are the fields of an expression's input.
var recordFields = []string{"key", "value", "headers", "topic", "partition", "offset", "timestamp"}

// facts has what warnings need to know of a record.
type facts struct {
	timestamp int64
	// hasEnvelope is set if a key or value still has Kafka Connect's schema around it.
	hasEnvelope bool
}

// An input builds what expressions see of the records of one partition.
type input struct {
	record *shape
	format *format.Formatter
	// condition gets the warnings about what it can't see.
	condition *Condition
	// made gets the made texts of the last record, and size is the bytes of its parts that were built.
	made  *madeTexts
	size  int
	facts facts
	// These are used again for each record.
	lazy       lazyRecord
	key, value lazyObject
	document   batch.Record
	text       []byte
	marks      schema.Marks
}

func newInput(c *Condition, f *format.Formatter, made *madeTexts) input {
	in := input{record: c.record.forInput(), format: f, condition: c, made: made}
	if in.record.isWhole {
		for _, name := range recordFields {
			in.record.field(name).needWhole()
		}
	}
	in.key.checker = format.NewJSONChecker()
	in.value.checker = format.NewJSONChecker()
	in.lazy = lazyRecord{shape: in.record, values: make([]any, len(in.record.fields))}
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
func (in *input) build(r *batch.Record) (_ *lazyRecord, err error) {
	in.made.reset()
	in.size = 0
	in.facts = facts{timestamp: r.Timestamp}
	in.lazy.isBuilt = false
	values := in.lazy.values
	for i, f := range in.record.fields {
		switch f.name {
		case "key":
			values[i], err = in.field(r, r.Key, f, &in.key)
		case "value":
			values[i], err = in.field(r, r.Value, f, &in.value)
		case "headers":
			values[i] = in.headers(r, f)
		case "topic":
			values[i] = in.format.Topic
		case "partition":
			values[i] = int(in.format.Partition)
		case "offset":
			values[i] = integer(r.Offset)
		case "timestamp":
			values[i] = integer(r.Timestamp)
		}
		if err != nil {
			return nil, &DecodeError{f.name, err}
		}
	}
	return &in.lazy, nil
}

// field returns a key or value as decoded.jsonl shows it. That format turns any bytes into valid JSON. If the bytes are an object
// already, the result may be lazy.
func (in *input) field(r *batch.Record, raw []byte, s *shape, lazy *lazyObject) (_ any, err error) {
	in.text = in.text[:0]
	in.marks = in.marks[:0]
	if in.format.Encoded(r) {
		in.text, err = in.decode(r, s.name == "key")
		if err != nil {
			return nil, withDecodeAdvice(err)
		}
	}
	if len(in.text) == 0 && lazy.reset(raw, s) {
		in.note(raw)
		return lazy, nil
	}
	if len(in.text) > 0 {
		in.text = append(in.text, '\n')
	} else {
		in.document.Value = raw
		in.text = format.Formatter{Format: format.Decoded}.AppendRecord(in.text, nil, &in.document)
		in.warnOfBinary(r, raw, s)
	}
	in.note(in.text)
	p := parser{text: in.text, marks: in.marks, made: in.made}
	v := p.value(s)
	if p.packed > 0 {
		in.warnOfPacked(r, parser{text: in.text, at: p.packed - 1})
	}
	return v, nil
}

// note notes the JSON of a key or value.
func (in *input) note(text []byte) {
	in.size += len(text)
	in.facts.hasEnvelope = in.facts.hasEnvelope || bytes.HasPrefix(text, []byte(`{"schema":{"type":`))
}

// decode appends the JSON of a key or value to the text, unless it has no schema.
func (in *input) decode(r *batch.Record, isKey bool) ([]byte, error) {
	withoutSchemas := format.Formatter{TopicPartition: in.format.TopicPartition}
	marker, marks := in.format.Schemas.(schema.Marker)
	switch {
	case !marks || withoutSchemas.Encoded(r):
		return in.format.AppendDecoded(in.text, r, isKey)
	case isKey:
		return marker.MarkKey(in.text, &in.marks, r)
	}
	return marker.MarkValue(in.text, &in.marks, r)
}

// headers returns the headers as the format rows shows them.
func (in *input) headers(r *batch.Record, s *shape) any {
	in.text = format.AppendHeaders(in.text[:0], r)
	in.text = append(in.text, '\n')
	in.size += len(in.text)
	p := parser{text: in.text}
	return p.value(s)
}
