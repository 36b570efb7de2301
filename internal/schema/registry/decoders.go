package registry

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"unicode/utf8"

	"klogfs/internal/schema"
	"klogfs/internal/schema/avro"
	"klogfs/internal/schema/connectjson"
	"klogfs/internal/schema/protobuf"
	"klogfs/logstore/format"
)

const (
	// Only mostLarge payloads of more than largePayload bytes are decoded at a time, because each may need 160 MB.
	largePayload, mostLarge = 64 << 10, 2
)

// decoders decodes payloads with the schemas of answers.
type decoders struct {
	compiler[schema.Decoder]
	// large has a place for each large payload that is decoded, and inflating for each that is decompressed.
	large, inflating chan struct{}
	connect          *connectjson.Decoder
}

func newDecoders() *decoders {
	return &decoders{newCompiler(compile), make(chan struct{}, mostLarge), make(chan struct{}, mostLarge), connectjson.NewDecoder()}
}

func compile(s *schema.Schema) (schema.Decoder, error) {
	switch s.Type {
	case schema.Avro:
		return avro.Compile(s)
	case schema.Protobuf:
		return protobuf.Compile(s)
	case schema.JSON:
		return jsonDecoder{}, nil
	}
	return nil, fmt.Errorf("its type %.40q is unknown", s.Type)
}

// A payload is what a decoder gets, and what the record or the user says about it.
type payload struct {
	schema.Payload
	// message is the name of a Protobuf message that has no indexes.
	message string
	// isJSON is set if the payload is JSON, whatever its schema is.
	isJSON, debezium bool
	// isGlue is set if the payload must still begin with Glue's header.
	isGlue bool
	// about, marks and forRow are as in a field.
	about  *[]byte
	marks  *schema.Marks
	forRow bool
	// doubt is set by decode, as in a schema.Writer.
	doubt string
}

// decode appends a payload as JSON. If it fails, it returns dst without changes.
func (d *decoders) decode(dst []byte, a *answer, p *payload) ([]byte, error) {
	if a.err != nil {
		return dst, a.err
	}
	if p.isGlue {
		return d.decodeGlue(dst, a, p)
	}
	c := d.of(a, &a.decoder)
	switch size := len(p.Data); {
	case c.err != nil:
		return dst, fmt.Errorf("schema %s can't be used: %w", a.name, c.err)
	case size > schema.MaxPayload:
		return dst, a.misfit(fmt.Errorf("it has more than %d MiB", schema.MaxPayload>>20))
	case size > largePayload:
		d.large <- struct{}{}
		defer func() { <-d.large }()
	}
	decoder := c.result
	if p.isJSON {
		decoder = jsonDecoder{}
	}
	w := writers.Get().(*schema.Writer)
	w.Reset(dst, len(p.Data))
	w.Debezium, w.Variant.Message, w.Variant.Branches = p.debezium, p.message, w.Variant.Branches[:0]
	w.Marks = p.marks
	w.ForRow = p.forRow
	err := decoder.Decode(w, p.Payload)
	if err == nil {
		err = w.Err()
	}
	if err == nil && p.about != nil {
		*p.about = appendChoice(*p.about, a, w.Variant)
	}
	p.doubt = w.Doubt
	text := w.B
	w.B = nil
	w.Marks = nil
	writers.Put(w)
	if err != nil {
		p.marks.DropFrom(len(dst))
		return dst, a.misfit(err)
	}
	return text, nil
}

// misfit returns the error for a payload that can't be decoded with the answer's schema.
func (a *answer) misfit(cause error) error {
	return fmt.Errorf("can't be decoded with schema %s: %w", a.name, cause)
}

// writers saves an allocation for each payload. A writer escapes to the heap when it is passed to a decoder. Each has a
// Variant, even if the caller needs none: branches count towards the limit of the text, which must be the same in all views.
var writers = sync.Pool{New: func() any { return &schema.Writer{Variant: new(schema.Variant)} }}

// jsonDecoder is for all JSON Schemas. Their payloads are JSON already, and are shown even if they break the schema's rules.
type jsonDecoder struct{}

// Decode implements schema.Decoder.
func (jsonDecoder) Decode(w *schema.Writer, p schema.Payload) error {
	line := bytes.NewBuffer(w.B)
	if !utf8.Valid(p.Data) || json.Compact(line, p.Data) != nil {
		return errors.New("it isn't valid JSON")
	}
	if format.IsTooDeep(p.Data) {
		return schema.ErrTooDeep
	}
	w.B = line.Bytes()
	return nil
}

// Memory implements schema.Decoder.
func (jsonDecoder) Memory() int64 { return 0 }
