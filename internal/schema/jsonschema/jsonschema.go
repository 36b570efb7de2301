// Package jsonschema checks values against a JSON Schema, and encodes them as Confluent's serializers do: as compact JSON.
// A $ref finds only the schema's own references. The package opens no file and no connection.
package jsonschema

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strings"

	library "github.com/santhosh-tekuri/jsonschema/v6"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
	"klogfs/logstore/format"
)

// base is the address of the schema, which a registry doesn't keep.
const base = "registry:///"

type encoder struct {
	root *library.Schema
	size int
}

// CompileEncoder returns an encoder for a schema. Without "$schema", that has draft 7, as in Confluent's registry.
func CompileEncoder(s *schema.Schema) (_ schema.Encoder, err error) {
	defer recoverTo(&err)
	c := library.NewCompiler()
	c.DefaultDraft(library.Draft7)
	c.UseLoader(loader{s})
	root, err := c.Compile(base)
	if err != nil {
		return nil, errors.New(oneLine(err.Error()))
	}
	return &encoder{root, s.Size()}, nil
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
	return perByte * int64(e.size)
}

// Encode implements schema.Encoder. It removes only the space between tokens.
func (e *encoder) Encode(dst []byte, v *value.Value, variant schema.Variant) (_ []byte, err error) {
	defer recoverTo(&err)
	if variant.Message != "" || len(variant.Branches) > 0 {
		return dst, errors.New(`a JSON Schema has no "message" and no "branches"; remove them`)
	} else if format.IsTooDeep(v.Raw) {
		return dst, schema.ErrTooDeep
	}
	converted, err := convert(v)
	if err == nil {
		err = e.root.Validate(converted)
	}
	if invalid, ok := errors.AsType[*library.ValidationError](err); ok {
		err = explain(invalid, v)
	}
	if err != nil {
		return dst, err
	}
	out := bytes.NewBuffer(dst)
	err = json.Compact(out, v.Raw)
	return out.Bytes(), err
}

// convert returns a value as the library takes it.
func convert(v *value.Value) (_ any, err error) {
	switch v.Kind {
	case value.Bool:
		return v.Bool()
	case value.String:
		return string(v.Text), nil
	case value.Number:
		if len(v.Text) > 20 || bytes.ContainsAny(v.Text, "eE") { // the library would compute all digits of 1e999999999
			_, _, err = v.Decimal()
		}
		return json.Number(v.Text), err
	case value.Array:
		elements := make([]any, len(v.Children))
		for i := range v.Children {
			if elements[i], err = convert(&v.Children[i]); err != nil {
				return nil, value.InElement(i, err)
			}
		}
		return elements, nil
	case value.Object:
		members := make(map[string]any, len(v.Children))
		for i := range v.Children {
			name := string(v.Children[i].Name)
			if members[name], err = convert(&v.Children[i]); err != nil {
				return nil, value.InMember(name, err)
			}
		}
		return members, nil
	default:
		return nil, nil
	}
}

// recoverTo turns a panic into an error, so that one schema can't end the process.
func recoverTo(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("the library for JSON Schema has failed: %s", oneLine(fmt.Sprint(r)))
	}
}
