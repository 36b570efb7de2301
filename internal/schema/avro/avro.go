// Package avro decodes Avro's binary encoding to JSON.
//
// The library github.com/twmb/avro decodes the values, and this package writes them. Neither a schema nor a payload
// reaches the library as it is. A schema is reduced to what determines the encoding, because registries accept schemas
// that the library rejects. A payload is measured first, because a few bytes can stand for billions of values.
package avro

import (
	"fmt"
	"sync"

	"github.com/twmb/avro"

	"klogfs/internal/schema"
)

// Compile returns a decoder for an Avro schema.
func Compile(s *schema.Schema) (_ schema.Decoder, err error) {
	defer recoverTo(&err)
	root, err := parse(s)
	if err != nil {
		return nil, err
	}
	if root.kind == kindBytes {
		return rawDecoder{root}, nil
	}
	text, err := reduce(root)
	if err != nil {
		return nil, err
	}
	reduced, err := avro.Parse(text)
	if err != nil {
		return nil, fmt.Errorf("the schema is not supported: %.150s", err.Error())
	}
	return &decoder{root: root, reduced: reduced}, nil
}

// rawDecoder decodes the schema "bytes", for which Confluent's serializers write the bytes without a length.
type rawDecoder struct{ root *node }

func (d rawDecoder) Decode(w *schema.Writer, p schema.Payload) error {
	if err := writeBytes(w, d.root, p.Data); err != nil {
		return err
	}
	return w.Err()
}

type decoder struct {
	root    *node
	reduced *avro.Schema
	targets sync.Pool // of *avro.ArrayRecord
}

var aliasInput = []avro.Opt{avro.AliasInput()}

func (d *decoder) Decode(w *schema.Writer, p schema.Payload) (err error) {
	defer recoverTo(&err)
	if err := measure(w, d.root, p.Data); err != nil {
		return err
	}
	var v any
	if _, err := d.reduced.Decode(p.Data, &v, aliasInput...); err != nil {
		return fmt.Errorf("it can't be decoded: %.150s", err.Error())
	}
	return write(w, d.root, v)
}

// recoverTo turns a panic into an error, so that one record can't end the process.
func recoverTo(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("bug in the Avro decoder: %.150s", fmt.Sprint(r))
	}
}
