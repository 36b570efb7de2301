// Package connectjson reads what Kafka Connect's JsonConverter writes with schemas.enable=true: an envelope
// {"schema":…,"payload":…} as each key and value. It shows the payload, with decimals, dates and times as for Avro.
package connectjson

import (
	"bytes"
	"errors"
	"fmt"
	"hash/maphash"
	"sync"

	"klogfs/internal/base/lru"
	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
)

// The converter writes these before the schema, and between the schema and the payload.
const beforeSchema, beforePayload = `{"schema":`, `,"payload":`

const (
	// cacheMemory is how many bytes are kept of schemas.
	cacheMemory = 8 << 20
	// maxSplit is the size of the largest envelope whose parts are parsed apart. It can't exceed the parser's limit for values.
	maxSplit = 1 << 20
)

var errInvalid = errors.New("it isn't valid JSON, has a field twice, or has too many fields or levels")

// A Decoder keeps the schemas that it has seen last, because they are most of each record. It is safe for concurrent use.
type Decoder struct {
	seed   maphash.Seed
	byHash lru.Cache[uint64, *compiled]
}

// compiled is the text of a schema with its type.
type compiled struct {
	text []byte
	root *node
}

// NewDecoder returns a decoder.
func NewDecoder() *Decoder {
	return &Decoder{maphash.MakeSeed(), lru.NewShared[uint64, *compiled](cacheMemory)}
}

// Decode writes the payload of an envelope. For other data, it writes nothing. The result and the text of an error
// depend only on data, and not on the cache.
func (d *Decoder) Decode(w *schema.Writer, data []byte) error {
	beginsSo := bytes.HasPrefix(data, []byte(beforeSchema+"{"))
	switch {
	case beginsSo && len(data) > schema.MaxPayload:
		return fmt.Errorf("it has more than %d MiB", schema.MaxPayload>>20)
	case !beginsSo && (len(data) > schema.MaxPayload || !bytes.Contains(data, []byte(`"payload"`))):
		return nil
	}
	p := parsers.Get().(*value.Parser)
	defer release(p)
	if beginsSo && d.decodeKnown(w, p, data) {
		return nil
	}
	whole, err := p.Parse(data)
	switch {
	case err != nil && beginsSo:
		return errInvalid
	case err != nil || !hasEnvelopeFields(whole):
		return nil
	}
	root, err := d.compile(whole.Member("schema"))
	if err != nil {
		return fmt.Errorf("its schema is invalid: %w", err)
	}
	return write(w, root, whole.Member("payload"), 0)
}

// hasEnvelopeFields reports whether a value has a schema, a payload, and nothing else, as the converter demands.
func hasEnvelopeFields(v *value.Value) bool {
	s := v.Member("schema")
	return len(v.Children) == 2 && v.Member("payload") != nil && s != nil && (s.Kind == value.Object || s.Kind == value.Null)
}

// decodeKnown parses only the payload, if the cache has the schema. If anything fails, it writes nothing.
func (d *Decoder) decodeKnown(w *schema.Writer, p *value.Parser, data []byte) bool {
	end := bytes.Index(data, []byte("}"+beforePayload)) + len("}")
	if end == 0 || len(data) > maxSplit || data[len(data)-1] != '}' {
		return false
	}
	root := d.known(data[len(beforeSchema):end])
	if root == nil {
		return false
	}
	start := len(w.B)
	payload, err := p.Parse(data[end+len(beforePayload) : len(data)-len("}")])
	if err == nil {
		err = write(w, root, payload, 0)
	}
	if err != nil {
		w.B = w.B[:start]
		w.Marks.DropFrom(start)
	}
	return err == nil
}

// known returns the type for the text of a schema, or nil.
func (d *Decoder) known(text []byte) *node {
	c, ok := d.byHash.Get(maphash.Bytes(d.seed, text))
	if !ok || !bytes.Equal(c.text, text) {
		return nil
	}
	return c.root
}

// compile returns the type for a schema, which is nil for null.
func (d *Decoder) compile(s *value.Value) (*node, error) {
	const perByte = 8 // a type of 16 bytes becomes a node of about 100
	root := d.known(s.Raw)
	if root != nil || s.Kind == value.Null {
		return root, nil
	}
	root, err := parseType(s)
	if err == nil && len(s.Raw) <= maxSplit {
		d.byHash.Add(maphash.Bytes(d.seed, s.Raw), &compiled{bytes.Clone(s.Raw), root}, perByte*int64(len(s.Raw)))
	}
	return root, err
}

var parsers = sync.Pool{New: func() any { return new(value.Parser) }}

func release(p *value.Parser) {
	if !p.Large() {
		parsers.Put(p)
	}
}
