// Package avro decodes Avro's binary encoding to JSON.
//
// The library github.com/twmb/avro decodes the values, and this package writes them. Neither a schema nor a payload
// reaches the library unchecked. A schema is reduced to what determines the encoding, because registries accept schemas
// that the library rejects, and because its SchemaCache parses a reference again for each schema that uses it. A
// payload is measured first, because a few bytes can stand for billions of values.
package avro

import (
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/avro"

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
	text, err := reduce(root)
	if err != nil {
		return nil, err
	}
	reduced, err := avro.Parse(text)
	if err != nil {
		return nil, fromLibrary("the schema is not supported", err)
	}
	return &decoder{root: root, reduced: reduced, types: p.types, rows: sync.Pool{New: func() any { return new(avro.ArrayRecord) }}}, nil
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
	root    *node
	reduced *avro.Schema
	types   int
	rows    sync.Pool // of *avro.ArrayRecord, which costs far less than a map
}

// Memory implements schema.Decoder.
func (d *decoder) Memory() int64 {
	const perType = 3500 // the most that was measured
	return perType * int64(d.types)
}

// manyObjects take about 3 MB. A record takes no bytes of its own, so a payload of 4 KB can need 100 MB.
const manyObjects = 8192

// heavy limits how many payloads with more than manyObjects are decoded at a time.
var heavy = make(chan struct{}, 2)

var aliasInput = []avro.Opt{avro.AliasInput()}

// Decode implements schema.Decoder.
func (d *decoder) Decode(w *schema.Writer, p schema.Payload) (err error) {
	defer recoverTo(&err)
	objects, err := measure(w, d.root, p.Data)
	if err != nil {
		return err
	}
	if objects > manyObjects {
		heavy <- struct{}{}
		defer func() { <-heavy }()
	}
	row := d.rows.Get().(*avro.ArrayRecord)
	defer func() {
		clear(*row) // else it keeps the payload alive, and the library adds to its maps
		d.rows.Put(row)
	}()
	if _, err := d.reduced.Decode(p.Data, row, aliasInput...); err != nil {
		return fromLibrary("it can't be decoded", err)
	}
	if d.root.kind != kindRecord {
		return write(w, d.root, (*row)[0])
	}
	return writeRecord(w, d.root, func(i int) any { return (*row)[i] })
}

// recoverTo turns a panic into an error, so that one record can't end the process.
func recoverTo(err *error) {
	if r := recover(); r != nil {
		*err = errors.New("bug in the Avro decoder: " + shorten(fmt.Sprint(r), maxCause))
	}
}
