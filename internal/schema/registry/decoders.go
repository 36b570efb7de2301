package registry

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"unicode/utf8"
	"weak"

	"golang.org/x/sync/singleflight"

	"klogfs/internal/schema"
	"klogfs/internal/schema/avro"
	"klogfs/internal/schema/protobuf"
	"klogfs/logstore/cache"
	"klogfs/logstore/format"
)

const (
	// compiledMemory is how many bytes are kept of compiled schemas. The largest one that is allowed must fit.
	compiledMemory = 192 << 20
	// Only mostLarge payloads of more than largePayload bytes are decoded at a time, because each may need 160 MB.
	largePayload, mostLarge = 64 << 10, 2
)

// decoders compiles schemas, and keeps those that were used last.
type decoders struct {
	compiling singleflight.Group
	bySum     *cache.Cache[string, *compiled]
	large     chan struct{}
}

// compiled has the decoder of a schema, or the reason why it has none.
type compiled struct {
	schema.Decoder
	err error
}

func newDecoders() *decoders {
	return &decoders{bySum: cache.New[string, *compiled](compiledMemory), large: make(chan struct{}, mostLarge)}
}

// of returns the compiled schema of an answer. The answer remembers it, but doesn't keep it in memory.
func (d *decoders) of(a *answer) *compiled {
	if last := a.compiled.Load(); last != nil {
		if c := last.Value(); c != nil {
			return c
		}
	}
	c, _, _ := d.compiling.Do(a.sum, func() (any, error) { // compiled has the error
		c, ok := d.bySum.Get(a.sum)
		if !ok {
			c = new(compiled)
			size := int64(a.schema.Size())
			if c.Decoder, c.err = compile(a.schema); c.err == nil {
				size += c.Memory()
			}
			d.bySum.Add(a.sum, c, size)
		}
		return c, nil
	})
	a.compiled.Store(new(weak.Make(c.(*compiled))))
	return c.(*compiled)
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

// decode appends a payload as JSON. If it fails, it returns dst without changes.
func (d *decoders) decode(dst []byte, a *answer, p *schema.Payload) ([]byte, error) {
	if a.err != nil {
		return dst, a.err
	}
	c := d.of(a)
	switch size := len(p.Data); {
	case c.err != nil:
		return dst, fmt.Errorf("schema %s can't be used: %w", a.id, c.err)
	case size > schema.MaxPayload:
		return dst, fmt.Errorf("can't be decoded with schema %s: it has more than %d MiB", a.id, schema.MaxPayload>>20)
	case size > largePayload:
		d.large <- struct{}{}
		defer func() { <-d.large }()
	}
	w := writers.Get().(*schema.Writer)
	w.Reset(dst, len(p.Data))
	err := c.Decode(w, *p)
	if err == nil {
		err = w.Err()
	}
	text := w.B
	w.B = nil
	writers.Put(w)
	if err != nil {
		return dst, fmt.Errorf("can't be decoded with schema %s: %w", a.id, err)
	}
	return text, nil
}

// writers saves an allocation for each payload. A writer escapes to the heap when it is passed to a decoder.
var writers = sync.Pool{New: func() any { return new(schema.Writer) }}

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
