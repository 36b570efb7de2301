// Package jsonschema checks values against a JSON Schema, and encodes them as Confluent's serializers do: as compact JSON.
// A $ref finds only the schema's own references. The package opens no file and no connection.
package jsonschema

import (
	"bytes"
	"encoding/json"
	"errors"
	"path"
	"strings"
	"sync"

	library "github.com/santhosh-tekuri/jsonschema/v6"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
	"klogfs/logstore/format"
)

// base is the address of the schema, which a registry doesn't keep.
const base = "registry:///"

type encoder struct {
	schema *schema.Schema
	// free has validators. Each counts its own steps, so it serves one value at a time.
	free sync.Pool
}

// CompileEncoder returns an encoder for a schema. Without "$schema", that has draft 7, as in Confluent's registry.
func CompileEncoder(s *schema.Schema) (schema.Encoder, error) {
	v, err := newValidator(s)
	if err != nil {
		return nil, err
	}
	e := &encoder{schema: s}
	e.free.Put(v)
	return e, nil
}

// A loader finds a schema and its references.
type loader struct{ *schema.Schema }

// Load returns the reference with the longest name that an address ends with. The library has made it absolute.
func (l loader) Load(address string) (any, error) {
	text, longest := l.Text, 0
	for _, r := range l.References {
		name := strings.TrimPrefix(path.Clean("/"+r.Name), "/")
		if (address == r.Name || strings.HasSuffix(address, "/"+name)) && len(name) > longest {
			text, longest = r.Text, len(name)
		}
	}
	if longest == 0 && address != base {
		return nil, errors.New("it is not among the references")
	}
	return library.UnmarshalJSON(strings.NewReader(text))
}

// Memory implements schema.Encoder.
func (e *encoder) Memory() int64 {
	const perByte = 40 // an estimate: a subschema of 20 bytes becomes a struct of about 700
	return perByte * int64(e.schema.Size())
}

// Encode implements schema.Encoder. It removes only the space between tokens.
func (e *encoder) Encode(dst []byte, v *value.Value, variant schema.Variant) (_ []byte, err error) {
	if variant.Message != "" || len(variant.Branches) > 0 {
		return dst, errors.New(`a JSON Schema has no "message" and no "branches"; remove them`)
	} else if format.IsTooDeep(v.Raw) {
		return dst, schema.ErrTooDeep
	}
	checker, ok := e.free.Get().(*validator)
	if !ok {
		if checker, err = newValidator(e.schema); err != nil {
			return dst, err
		}
	}
	defer e.free.Put(checker)
	if err := checker.validate(v); err != nil {
		return dst, err
	}
	out := bytes.NewBuffer(dst)
	err = json.Compact(out, v.Raw)
	return out.Bytes(), err
}
