// Package avro decodes Avro's binary encoding to JSON, and encodes that JSON again.
//
// A schema is parsed leniently, because registries accept schemas that libraries reject. A payload is decoded in two
// steps. It is checked and measured first, because a few bytes can stand for billions of values. Then it is written.
//
// The JSON doesn't show the branch of a union. So the encoder tries each branch, and refuses a value that fits several.
// The decoder names the branch in a schema.Variant wherever that could happen.
package avro

import (
	"errors"
	"fmt"

	"klogfs/internal/schema"
)

// Compile returns a decoder for an Avro schema.
func Compile(s *schema.Schema) (_ schema.Decoder, err error) {
	defer recoverTo(&err, "decoder")
	p := parser{named: map[fullName]*node{}}
	root, err := p.parse(s)
	if err != nil {
		return nil, err
	}
	return newDecoder(&p, root)
}

func newDecoder(p *parser, root *node) (schema.Decoder, error) {
	if root.isRaw {
		return rawDecoder{root}, nil
	}
	if err := walk(root); err != nil {
		return nil, err
	}
	return &decoder{root: root, types: p.types, names: findDoubts(p.used)}, nil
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
	names int // the bytes in the names of branches
}

// Memory implements schema.Decoder.
func (d *decoder) Memory() int64 {
	const perType = 400 // more than the most that was measured
	return perType*int64(d.types) + int64(d.names)
}

// Decode implements schema.Decoder.
func (d *decoder) Decode(w *schema.Writer, p schema.Payload) (err error) {
	defer recoverTo(&err, "decoder")
	entries, err := measure(w, d.root, p.Data)
	if err != nil {
		return err
	}
	r, start := renderer{w: w, data: p.Data, entries: entries}, len(w.B)
	if err := r.write(d.root); err != nil || len(r.marks) == 0 {
		return err
	}
	return addBranches(w, start, r.marks)
}

// recoverTo turns a panic into an error, so that one record can't end the process.
func recoverTo(err *error, part string) {
	if r := recover(); r != nil {
		*err = errors.New("bug in the Avro " + part + ": " + shorten(fmt.Sprint(r), maxCause))
	}
}
