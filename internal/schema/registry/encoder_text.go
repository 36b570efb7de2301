package registry

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
	"klogfs/logstore/format"
)

// encodeSeparatedKey encodes the key that comes before a separator. It stays as it is unless the topic's keys have a type.
func (e *Encoder) encodeSeparatedKey(buf []byte, r *format.ProducerRecord) (_, key []byte, err error) {
	if c := e.complete(Choice{}, keySide); !c.hasSchema() && c.simple == "" && c.window == "" {
		switch a, err := e.find(keySide, &c, true); {
		case err != nil:
			return buf, nil, err
		case a == nil:
			return buf, r.Key, e.checkPlainKey(r.Key)
		}
	}
	return e.encodeBytes(buf, r, keySide, r.Key)
}

// A textRule says what a key or value is that is given as text, and is valid JSON.
type textRule int

const (
	onlyJSON textRule = iota
	// isString is for a schema that has only strings.
	isString
	// mayBeString is for a schema that doesn't tell. The text is a string if the schema refuses its JSON.
	mayBeString
)

func (e *Encoder) textRuleOf(s *side) textRule {
	c := e.complete(Choice{}, s)
	if c.simple != "" || c.window != "" {
		return onlyJSON
	}
	a, _ := e.find(s, &c, true) // encode reports the error
	if a == nil {
		return onlyJSON
	}
	switch teller, tells := e.r.encoders.of(a, &a.encoder).result.(schema.StringTeller); {
	case tells && teller.IsString(), strings.HasSuffix(c.Message, "StringValue"): // one of the wrappers of Protobuf
		return isString
	case a.schema.Type == schema.JSON:
		return mayBeString
	}
	return onlyJSON
}

// encodeBytes encodes a key or value that is given as text. That is a string if it isn't JSON, or if the schema has only
// strings. Even then, JSON for a string stands for that string, because jq and the console consumers print it so.
func (e *Encoder) encodeBytes(buf []byte, r *format.ProducerRecord, s *side, text []byte) (_, data []byte, err error) {
	if schema.SplitWith(text, nil, new(schema.Payload)) != nil { // a schema for strings would take it, ID and all
		return buf, nil, errors.New(`it has a schema ID, but the line has no "decoded" to encode; read it with klogfs cat --format jsonl`)
	}
	if !json.Valid(text) {
		return e.encodeString(buf, r, s, text)
	}
	switch first := bytes.TrimSpace(text)[0]; {
	case first == '"':
		return e.encodeJSON(buf, r, s, text)
	case first != '{' && e.textRuleOf(s) == isString, first == 'n' && e.takesNullAsString(s):
		return e.encodeString(buf, r, s, text)
	}
	return e.encodeJSONOrString(buf, r, s, text)
}

// takesNullAsString reports whether a schema that doesn't tell has the string "null", but no number. Trying the JSON first
// would never fail, because null can always be a tombstone, or no key.
func (e *Encoder) takesNullAsString(s *side) bool {
	takes := func(text string) bool {
		_, _, err := e.encodeJSON(nil, new(format.ProducerRecord), s, []byte(text))
		return err == nil
	}
	return e.textRuleOf(s) == mayBeString && takes(`"null"`) && !takes("0")
}

func (e *Encoder) encodeJSONOrString(buf []byte, r *format.ProducerRecord, s *side, text []byte) (_, data []byte, err error) {
	buf, data, err = e.encodeJSON(buf, r, s, text)
	if err == nil || errors.Is(err, format.ErrNoSchema) || e.textRuleOf(s) == onlyJSON {
		return buf, data, err
	}
	buf, data, asString := e.encodeString(buf, r, s, text)
	if asString != nil {
		return buf, nil, fmt.Errorf("%w; as a string, it %w", err, asString)
	}
	return buf, data, nil
}

func (e *Encoder) encodeString(buf []byte, r *format.ProducerRecord, s *side, text []byte) (_, data []byte, err error) {
	return e.encodeJSON(buf, r, s, format.AppendJSONBytes(nil, text))
}

func (e *Encoder) encodeJSON(buf []byte, r *format.ProducerRecord, s *side, text []byte) (_, data []byte, err error) {
	err = withParsed(text, func(v *value.Value) (err error) {
		buf, data, err = e.encode(buf, r, s, v, Choice{})
		return err
	})
	return buf, data, err
}
