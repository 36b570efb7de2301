package registry

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema"
	"klogfs/internal/schema/serde"
	"klogfs/internal/schema/value"
	"klogfs/logstore/format"
)

// An Encoder implements format.Encoder. It looks up the latest version of each subject once.
type Encoder struct {
	r     *Registry
	tp    naming.TopicPartition
	serde serde.Options
	// These override the choices of the lines.
	key, value Choice
	// schemas has an *answer for each schemaName that was found, and nil for a topic's keys if it has no subject for them.
	schemas sync.Map
	// decoding has the schemas that Disagrees uses.
	decoding func() *edition
	// wait is nil, or as in WaitWith.
	wait func(lookUp func()) error
	// checkTopic is nil, or as in CheckTopicWith. takesJSON is set once the topic is known to take plain JSON.
	checkTopic func() error
	takesJSON  atomic.Bool
	// newestValues is nil, or as in CheckHeadersWith. takesHeaderless is set once values may be written without a header.
	newestValues    func() (schema.NewestValues, error)
	takesHeaderless atomic.Bool
}

// NewEncoder returns an encoder for the topic of a partition.
func (r *Registry) NewEncoder(tp naming.TopicPartition, key, value Choice) *Encoder {
	decoding := sync.OnceValue(func() *edition { return (&editions{r: r, tp: tp}).newEdition(1) })
	return &Encoder{r: r, tp: tp, serde: r.opts.Serdes.For(tp.Topic), key: key, value: value, decoding: decoding}
}

// EncoderFor returns an encoder for a file of a mount. If id is zero, the lines or the topic choose the schema of values.
func (r *Registry) EncoderFor(tp naming.TopicPartition, id schema.ID) format.Encoder {
	return r.NewEncoder(tp, Choice{}, Choice{ID: id})
}

// WaitWith makes the encoder pass its slow lookups to a function. That may leave one running, and return an error instead.
func (e *Encoder) WaitWith(wait func(lookUp func()) error) { e.wait = wait }

// await returns the result of a lookup, unless the caller has given up.
func (e *Encoder) await(lookUp func() (*answer, error)) (*answer, error) {
	if e.wait == nil {
		return lookUp()
	}
	var a *answer
	var err error
	abandoned := e.wait(func() { a, err = lookUp() })
	if abandoned != nil {
		return nil, abandoned
	}
	return a, err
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
func (e *Encoder) EncodeValue(buf []byte, r *format.ProducerRecord, line []byte) (_ []byte, err error) {
	if r.Key != nil {
		if buf, r.Key, err = e.encodeSeparatedKey(buf, r); err != nil {
			return buf, fmt.Errorf("key: %w", err)
		}
	}
	err = withParsed(line, func(v *value.Value) (err error) {
		if r.Value = e.undecoded(v); r.Value == nil {
			buf, r.Value, err = e.encode(buf, r, valueSide, v, Choice{})
		}
		return err
	})
	return buf, err
}

// undecoded returns the bytes of a line that decoded.jsonl has for a value that it can't decode, or nil.
func (e *Encoder) undecoded(v *value.Value) []byte {
	raw, cause := v.Member("base64"), v.Member("error")
	if raw == nil || cause == nil || cause.Kind != value.String || len(v.Children) != 2 {
		return nil
	}
	data, err := raw.AppendBytes([]byte{})
	if err != nil {
		return nil
	}
	if schema.SplitWith(data, nil, new(schema.Payload)) != nil || e.isErrorOfFile(cause.Text) {
		return data
	}
	return nil
}

// EncodeMissing implements format.Encoder.
func (e *Encoder) EncodeMissing(buf []byte, r *format.ProducerRecord, decoded []byte, hasKey, hasValue bool) (_ []byte, err error) {
	if decoded == nil {
		return e.encodeChosen(buf, r)
	}
	hasKey, hasValue = e.keeps(keySide, r.Key, hasKey), e.keeps(valueSide, r.Value, hasValue)
	lacksKey := bytes.HasPrefix(decoded, []byte(`{"key":null,`)) || !bytes.Contains(decoded, []byte(`"key`))
	if hasValue && (hasKey || lacksKey && r.Key == nil) {
		return buf, nil
	}
	parsed := false
	err = withParsed(decoded, func(v *value.Value) (err error) {
		parsed, err = true, checkMembers(v)
		if err == nil && !hasKey {
			buf, r.Key, err = e.encodeMember(buf, r, keySide, v, r.Key)
		}
		if err == nil && !hasValue {
			buf, r.Value, err = e.encodeMember(buf, r, valueSide, v, r.Value)
		}
		return err
	})
	if !parsed {
		err = fmt.Errorf(`in the field "decoded": %w`, err)
	}
	return buf, err
}

// keeps reports whether a line has a key or value that is stored as it is. If the user has chosen a schema, it is encoded again.
func (e *Encoder) keeps(s *side, data []byte, isGiven bool) bool {
	return isGiven && (data == nil || !e.chosen(s).hasSchema())
}

// chosen returns the user's choice for a side.
func (e *Encoder) chosen(s *side) *Choice {
	if s == keySide {
		return &e.key
	}
	return &e.value
}

// encodeChosen encodes the text of a record with the schemas that the user has chosen, if any.
func (e *Encoder) encodeChosen(buf []byte, r *format.ProducerRecord) (_ []byte, err error) {
	if !e.keeps(keySide, r.Key, true) {
		if buf, r.Key, err = e.encodeBytes(buf, r, keySide, r.Key); err != nil {
			return buf, fmt.Errorf("key: %w", err)
		}
	}
	if !e.keeps(valueSide, r.Value, true) {
		if buf, r.Value, err = e.encodeBytes(buf, r, valueSide, r.Value); err != nil {
			return buf, fmt.Errorf("value: %w", err)
		}
	}
	return buf, nil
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

// encodeMember encodes one side of the field "decoded". given is what the line has besides.
func (e *Encoder) encodeMember(buf []byte, r *format.ProducerRecord, s *side, decoded *value.Value, given []byte) (_, data []byte, err error) {
	v := decoded.Member(s.name)
	switch {
	case v == nil && decoded.Member("error") != nil:
		return buf, nil, fmt.Errorf("the %s wasn't decoded, so it can only be copied: keep the field %[1]q, and choose no schema for it", s.name)
	case v == nil && given != nil:
		return e.encodeBytes(buf, r, s, given)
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
	switch {
	case c.simple == serde.JSON && e.chosen(s).hasSchema(): // it was text without a schema, such as the key 1001
		buf, data, err = e.encodeBytes(buf, r, s, v.Raw)
	case s == valueSide && e.mayBePlainJSON(r, v, c):
		buf, data, err = e.encodeOrCopy(buf, r, v)
	default:
		buf, data, err = e.encode(buf, r, s, v, c)
	}
	if err != nil {
		err = fmt.Errorf("decoded.%s: %w", s.name, err)
	}
	return buf, data, err
}
