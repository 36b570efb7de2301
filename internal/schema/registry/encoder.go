package registry

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"

	"klogfs/batch"
	"klogfs/internal/schema"
	"klogfs/internal/schema/protobuf"
	"klogfs/internal/schema/serde"
	"klogfs/internal/schema/value"
	"klogfs/logstore"
	"klogfs/logstore/format"
)

// An Encoder implements format.Encoder. It looks up the latest version of each subject once.
type Encoder struct {
	r     *Registry
	tp    logstore.TopicPartition
	serde serde.Options
	// These override the choices of the lines.
	key, value Choice
	// schemas has an *answer for each schemaName that was found, and nil for a topic's keys if it has no subject for them.
	schemas sync.Map
	// decoding has the schemas that Disagrees uses.
	decoding func() *edition
}

// NewEncoder returns an encoder for the topic of a partition.
func (r *Registry) NewEncoder(tp logstore.TopicPartition, key, value Choice) *Encoder {
	decoding := sync.OnceValue(func() *edition { return (&editions{r: r, tp: tp}).newEdition(1) })
	return &Encoder{r: r, tp: tp, serde: r.opts.Serdes.For(tp.Topic), key: key, value: value, decoding: decoding}
}

// EncoderFor returns an encoder for a file of a mount. If id is zero, the lines or the topic choose the schema of values.
func (r *Registry) EncoderFor(tp logstore.TopicPartition, id schema.ID) format.Encoder {
	return r.NewEncoder(tp, Choice{}, Choice{ID: id})
}

var parsers = sync.Pool{New: func() any { return new(value.Parser) }}

// withParsed calls a function with parsed JSON, which it must not keep.
func withParsed(text []byte, use func(*value.Value) error) error {
	p := parsers.Get().(*value.Parser)
	v, err := p.Parse(text)
	if err == nil {
		err = use(v)
	}
	if !p.Large() {
		parsers.Put(p)
	}
	return err
}

// EncodeValue implements format.Encoder.
func (e *Encoder) EncodeValue(buf []byte, r *format.ProducerRecord, line []byte) ([]byte, error) {
	err := withParsed(line, func(v *value.Value) (err error) {
		start := len(buf)
		buf, r.Value, err = e.encode(buf, r, valueSide, v, Choice{})
		if raw := v.Member("base64"); err != nil && raw != nil && v.Member("error") != nil && len(v.Children) == 2 { // it wasn't decoded
			buf, err = raw.AppendBytes(buf[:start])
			r.Value = buf[start:]
		}
		return err
	})
	return buf, err
}

// EncodeMissing implements format.Encoder.
func (e *Encoder) EncodeMissing(buf []byte, r *format.ProducerRecord, decoded []byte, hasKey, hasValue bool) ([]byte, error) {
	if hasValue && bytes.HasPrefix(decoded, []byte(`{"key":null,`)) { // so the value needn't pass the strict parser
		return buf, nil
	}
	parsed := false
	err := withParsed(decoded, func(v *value.Value) (err error) {
		parsed, err = true, checkMembers(v)
		if err == nil && !hasKey {
			buf, r.Key, err = e.encodeMember(buf, r, keySide, v)
		}
		if err == nil && !hasValue {
			buf, r.Value, err = e.encodeMember(buf, r, valueSide, v)
		}
		return err
	})
	if !parsed {
		err = fmt.Errorf(`in the field "decoded": %w`, err)
	}
	return buf, err
}

func checkMembers(decoded *value.Value) error {
	if decoded.Kind != value.Object {
		return fmt.Errorf("decoded: %w", decoded.Expected(`an object such as {"value":…}`))
	}
	for _, m := range decoded.Children {
		if !slices.Contains([]string{"key", "value", "keySchema", "valueSchema", "error"}, string(m.Name)) {
			return fmt.Errorf("unknown field %.40q in \"decoded\"; its fields are value, key, valueSchema and keySchema", m.Name)
		}
	}
	return nil
}

// encodeMember encodes one side of the field "decoded".
func (e *Encoder) encodeMember(buf []byte, r *format.ProducerRecord, s *side, decoded *value.Value) (_, data []byte, err error) {
	v := decoded.Member(s.name)
	switch {
	case v == nil && decoded.Member("error") != nil:
		return buf, nil, fmt.Errorf("the %s wasn't decoded, so keep the field %[1]q", s.name)
	case v == nil && s == valueSide:
		return buf, nil, errors.New(`missing field "value", also in "decoded"; a tombstone has "value":null`)
	case v == nil:
		return buf, nil, nil
	}
	var c Choice
	if about := decoded.Member(s.about); about != nil && about.Kind != value.Null {
		if err := c.parse(about); err != nil {
			return buf, nil, fmt.Errorf("decoded.%s: %w", s.about, err)
		}
	}
	if buf, data, err = e.encode(buf, r, s, v, c); err != nil {
		err = fmt.Errorf("decoded.%s: %w", s.name, err)
	}
	return buf, data, err
}

// encode appends a key or value to buf, and also returns the part that it has appended. null is a tombstone, or no key,
// even if the schema has such a value.
func (e *Encoder) encode(buf []byte, r *format.ProducerRecord, s *side, v *value.Value, c Choice) (_, data []byte, err error) {
	if v.Kind == value.Null {
		return buf, nil, nil
	}
	c = e.complete(c, s)
	start := len(buf)
	encodeInner := func(buf []byte, v *value.Value) ([]byte, error) {
		if c.number != "" {
			return c.number.Encode(buf, v)
		}
		return e.appendWithSchema(buf, r, s, v, &c)
	}
	if c.window != "" {
		buf, err = c.window.Encode(buf, v, encodeInner)
	} else {
		buf, err = encodeInner(buf, v)
	}
	if err != nil {
		return buf[:start], nil, err
	}
	return buf, buf[start:len(buf):len(buf)], nil
}

// complete applies the encoder's own choice and the options of the topic to the choice of a line.
func (e *Encoder) complete(c Choice, s *side) Choice {
	own, number := &e.value, e.serde.Value
	if s == keySide {
		own, number, c.window = &e.key, e.serde.Key, cmp.Or(c.window, e.serde.Window)
	}
	if c.Message = cmp.Or(own.Message, c.Message); own.hasSchema() {
		c.ID, c.Subject, c.number = own.ID, own.Subject, ""
	} else if !c.hasSchema() {
		c.number = cmp.Or(c.number, number)
	}
	return c
}

// appendWithSchema appends the ID and the payload. If the record has a header for the ID, that gets it instead, because
// deserializers prefer it.
func (e *Encoder) appendWithSchema(buf []byte, r *format.ProducerRecord, s *side, v *value.Value, c *Choice) ([]byte, error) {
	if e.serde.Apicurio != "" || c.ID.Global || slices.ContainsFunc(r.Headers, func(h batch.RecordHeader) bool { return serde.HasApicurioID(h.Key, s.name) }) {
		return buf, fmt.Errorf("%w: klogfs reads Apicurio's IDs, but writes only Confluent's format", format.ErrNoSchema)
	}
	a, err := e.find(s, c, v)
	if err != nil {
		return buf, err
	} else if a == nil {
		return appendPlain(buf, v)
	}
	compiled := e.r.encoders.of(a, &a.encoder)
	if compiled.err != nil {
		return buf, fmt.Errorf("%w: schema %s can't be used: %w", format.ErrNoSchema, a.id, compiled.err)
	}
	if len(v.Raw) > largePayload { // an encoder decodes its result, to check the limits
		e.r.decoders.large <- struct{}{}
		defer func() { <-e.r.decoders.large }()
	}
	start := len(buf)
	buf = a.id.AppendWire(buf)
	begun := len(buf)
	if buf, err = compiled.result.Encode(buf, v, c.Variant); err == nil && len(buf)-begun > schema.MaxPayload {
		err = fmt.Errorf("it has more than %d MiB", schema.MaxPayload>>20)
	}
	if err != nil {
		return buf, fmt.Errorf("doesn't fit schema %s: %w", a.id, err)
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
func appendPlain(buf []byte, key *value.Value) ([]byte, error) {
	if key.Kind != value.Object {
		return append(buf, key.Text...), nil
	}
	text, err := key.Chars()
	return append(buf, text...), err
}
