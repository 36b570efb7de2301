package protobuf

import (
	"bytes"
	"fmt"
	"math"

	"google.golang.org/protobuf/reflect/protoreflect"

	"klogfs/internal/schema/value"
)

// The indexes of the fields of google.protobuf.Value.
const (
	nullValue = iota
	numberValue
	stringValue
	boolValue
	structValue
	listValue
)

func buildStruct(b *builder, p *plan, v *value.Value) error {
	if hasUnknownFields(p, v) {
		return b.object(p, v)
	}
	return b.field(p.fields[0], v)
}

func buildValue(b *builder, p *plan, v *value.Value) error {
	i := [...]int{
		value.Null: nullValue, value.Number: numberValue, value.String: stringValue, value.Bool: boolValue,
		value.Object: structValue, value.Array: listValue,
	}[v.Kind]
	if hasUnknownFields(p, v) || isOddValue(v) {
		return b.object(p, v)
	} else if hasUnknownFields(p.fields[listValue].message, v) {
		i = listValue
	}
	return b.single(p.fields[i], v, true)
}

// hasUnknownFields reports whether an object is the fallback for a Struct, Value or ListValue with unknown fields. That has
// at most one field, and then "@unknown". The keys of a Struct can't be mistaken for a field, because the decoder sorts
// them, and "@" comes before the letters.
func hasUnknownFields(p *plan, v *value.Value) bool {
	n := len(v.Children)
	if n == 0 || n > 2 || string(v.Children[n-1].Name) != unknownMember {
		return false
	} else if n == 2 {
		f := p.byName[string(v.Children[0].Name)]
		return f != nil && f.name == string(v.Children[0].Name)
	}
	unknown, err := appendUnknown(nil, p, &v.Children[0])
	return err == nil && len(unknown) > 0 && len(p.always) == 0
}

// isOddValue reports whether an object is the fallback for a Value that JSON has no value for.
func isOddValue(v *value.Value) bool {
	if len(v.Children) != 1 {
		return false
	}
	switch only := &v.Children[0]; string(only.Name) {
	case "number_value":
		return only.Is("NaN") || only.Is("Infinity") || only.Is("-Infinity")
	case "null_value":
		n, ok := parseInteger(only.Raw, math.MinInt32, math.MaxInt32)
		return ok && n != 0
	}
	return false
}

func buildAny(b *builder, p *plan, v *value.Value) error {
	url := v.Member(typeMember)
	if url == nil {
		return b.object(p, v)
	} else if err := b.field(p.fields[0], url); err != nil {
		return value.InMember(typeMember, err)
	}
	var only *value.Value // "value", if there are no other members
	if len(v.Children) == 2 {
		only = v.Member("value")
	}
	name := url.Text[bytes.LastIndexByte(url.Text, '/')+1:]
	inner := b.decoder.plans[protoreflect.FullName(name)]
	s, members := b.begin(p.fields[1]), len(b.members)
	var err error
	switch {
	case inner == nil:
		err = fmt.Errorf(`the schema and its imports have no message %.100q; give only "@type", and "value" in base64`, name)
	case only != nil && (inner.form != nil || inner.name() == "google.protobuf.Empty"):
		if err = b.message(inner, only); err != nil {
			err = value.InMember("value", err)
		}
	case inner.form != nil:
		err = fmt.Errorf(`expected only "@type" and "value" for %s`, inner)
	default:
		err = b.objectExcept(inner, v, url)
	}
	if err != nil && only != nil { // the decoder prints base64 for what it can't unpack
		if raw, rawErr := only.AppendBytes(b.out[:s.content]); rawErr == nil {
			b.out, b.members, err = raw, b.members[:members], nil
		}
	}
	b.end(s, p.fields[1].presence)
	return err
}
