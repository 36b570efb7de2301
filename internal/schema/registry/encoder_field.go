package registry

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"klogfs/batch"
	"klogfs/internal/schema"
	"klogfs/internal/schema/protobuf"
	"klogfs/internal/schema/serde"
	"klogfs/internal/schema/value"
	"klogfs/logstore/format"
)

// encode appends a key or value to buf, and also returns the part that it has appended. null is a tombstone, or no key,
// unless the line names a schema that has such a value.
func (e *Encoder) encode(buf []byte, r *format.ProducerRecord, s *side, v *value.Value, c Choice) (_, data []byte, err error) {
	if v.Kind == value.Null && !c.hasSchema() && c.file == "" && c.simple != serde.JSON && c.simple != serde.ConnectJSON && c.simple != serde.Glue {
		return buf, nil, nil
	}
	c = e.complete(c, s)
	start := len(buf)
	encodeInner := func(buf []byte, v *value.Value) ([]byte, error) {
		if c.simple == serde.ConnectJSON {
			return buf, errConnectJSON
		}
		if c.simple == serde.Glue {
			return buf, errGlue
		}
		if c.simple != "" {
			return c.simple.Encode(buf, v)
		}
		return e.appendWithSchema(buf, r, s, v, &c)
	}
	if c.window != "" {
		buf, err = c.window.Encode(buf, v, encodeInner)
	} else {
		buf, err = encodeInner(buf, v)
	}
	if err != nil {
		if v.Kind == value.Null && !errors.Is(err, format.ErrNoSchema) { // the schema is known, and doesn't take null
			err = nil
		}
		return buf[:start], nil, err
	}
	return buf, buf[start:len(buf):len(buf)], nil
}

// complete applies the encoder's own choice and the options of the topic to the choice of a line.
func (e *Encoder) complete(c Choice, s *side) Choice {
	own, number := e.chosen(s), e.serde.Value
	if s == keySide {
		number = e.serde.Key
	}
	if s == keySide && c.simple == "" && c.file == "" && !c.hasSchema() { // else the line says all
		c.window = cmp.Or(c.window, e.serde.Window)
	}
	c.Message = cmp.Or(own.Message, c.Message)
	c.AvroJSON = c.AvroJSON || own.AvroJSON
	switch {
	case own.hasSchema(), e.fileOf(s) != nil: // find takes the file if there is neither ID nor subject
		c.ID, c.Subject = own.ID, own.Subject
		c.simple, c.file = "", ""
	case !c.hasSchema() && c.file == "":
		c.simple = cmp.Or(c.simple, number)
	}
	return c
}

// appendWithSchema appends the ID and the payload. If the record has a header for the ID, that gets it instead, because
// deserializers prefer it.
func (e *Encoder) appendWithSchema(buf []byte, r *format.ProducerRecord, s *side, v *value.Value, c *Choice) ([]byte, error) {
	if e.serde.Apicurio != "" || c.ID.Global || slices.ContainsFunc(r.Headers, func(h batch.RecordHeader) bool { return serde.HasApicurioID(h.Key, s.name) }) {
		return buf, fmt.Errorf("%w: klogfs reads Apicurio's IDs, but writes only Confluent's format", format.ErrNoSchema)
	}
	a, err := e.find(s, c, isPlain(v))
	if err != nil {
		return buf, e.withConnectAdvice(err, c)
	} else if a == nil {
		return e.appendPlain(buf, v)
	}
	if a == e.fileOf(s) {
		return e.appendByFile(buf, r, s, v, c.Variant)
	}
	start := len(buf)
	buf = a.id.AppendWire(buf)
	begun := len(buf)
	buf, err = e.appendPayload(buf, a, v, c.Variant)
	if err != nil {
		return buf, err
	}
	if i := lastHeader(r.Headers, s.header); i >= 0 {
		if a.schema.Type == schema.Protobuf {
			begun += protobuf.IndexesSize(buf[begun:])
		}
		r.Headers[i].Value = slices.Clone(buf[start:begun])
		buf = slices.Delete(buf, start, begun)
	}
	return buf, nil
}

// appendPayload appends a value without an ID.
func (e *Encoder) appendPayload(buf []byte, a *answer, v *value.Value, variant schema.Variant) ([]byte, error) {
	compiled := e.r.encoders.of(a, &a.encoder)
	if compiled.err != nil {
		return buf, fmt.Errorf("%w: schema %s can't be used: %w", format.ErrNoSchema, a.name, compiled.err)
	}
	if len(v.Raw) > largePayload { // an encoder decodes its result, to check the limits
		e.r.decoders.large <- struct{}{}
		defer func() { <-e.r.decoders.large }()
	}
	start := len(buf)
	buf, err := compiled.result.Encode(buf, v, variant)
	if err == nil && len(buf)-start > schema.MaxPayload {
		err = fmt.Errorf("it has more than %d MiB", schema.MaxPayload>>20)
	}
	if err != nil {
		return buf, fmt.Errorf("doesn't fit schema %s: %w", a.name, err)
	}
	return buf, nil
}

func lastHeader(headers []batch.RecordHeader, name string) int {
	for i, h := range slices.Backward(headers) {
		if string(h.Key) == name {
			return i
		}
	}
	return -1
}

// isPlain reports whether a key can be one without a schema. Others may have a subject that is named after their record.
func isPlain(key *value.Value) bool {
	_, err := key.Chars()
	return err == nil || key.Kind == value.Number || key.Kind == value.Bool
}

// appendPlain appends a key as text.
func (e *Encoder) appendPlain(buf []byte, key *value.Value) (_ []byte, err error) {
	text := key.Text
	if key.Kind == value.Object {
		text, err = key.Chars()
	}
	if err != nil {
		return buf, err
	}
	return append(buf, text...), e.checkPlainKey(text)
}
