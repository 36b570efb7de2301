// Package avro decodes Avro's binary encoding to JSON.
//
// A schema is parsed leniently, because registries accept schemas that libraries reject. A payload is decoded in two
// steps. It is checked and measured first, because a few bytes can stand for billions of values. Then it is written.
package avro

import (
	"errors"
	"fmt"

	"klogfs/internal/schema"
)

// Compile returns a decoder for an Avro schema.
func Compile(s *schema.Schema) (_ schema.Decoder, err error) {
	defer recoverTo(&err)
	p := parser{named: map[fullName]*node{}}
	root, err := p.parse(s)
	if err != nil {
		return nil, err
	}
	if root.kind == kindBytes {
		return rawDecoder{root}, nil
	}
	if err := walk(root); err != nil {
		return nil, err
	}
	return &decoder{root: root, types: p.types}, nil
}

// rawDecoder decodes the schema "bytes", for which Confluent's serializers write the bytes without a length.
type rawDecoder struct{ root *node }

// Decode implements schema.Decoder.
func (d rawDecoder) Decode(w *schema.Writer, p schema.Payload) error {
	if err := writeBytes(w, d.root, p.Data); err != nil {
		return err
	}
	return w.Err()
}

// Memory implements schema.Decoder.
func (rawDecoder) Memory() int64 { return 0 }

type decoder struct {
	root  *node
	types int
}

// Memory implements schema.Decoder.
func (d *decoder) Memory() int64 {
	const perType = 400 // more than the most that was measured
	return perType * int64(d.types)
}

// Decode implements schema.Decoder.
func (d *decoder) Decode(w *schema.Writer, p schema.Payload) (err error) {
	defer recoverTo(&err)
	entries, err := measure(w, d.root, p.Data)
	if err != nil {
		return err
	}
	r := renderer{w: w, data: p.Data, entries: entries}
	return r.write(d.root)
}

// recoverTo turns a panic into an error, so that one record can't end the process.
func recoverTo(err *error) {
	if r := recover(); r != nil {
		*err = errors.New("bug in the Avro decoder: " + shorten(fmt.Sprint(r), maxCause))
	}
}
