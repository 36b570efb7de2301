// Package value parses the JSON that is encoded with a schema, and converts its scalars. No conversion rounds.
package value

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
)

// Kind is one of JSON's types.
type Kind uint8

// The kinds.
const (
	Null Kind = iota
	Bool
	Number
	String
	Array
	Object
)

// A Value is parsed JSON. It refers to the memory of its Parser, and to the parsed text.
type Value struct {
	Kind Kind
	// Name is the name of a member of an object.
	Name []byte
	// Raw is the value as it was written. Text is the same, but a string is without its quotes and escapes.
	Raw, Text []byte
	// Children has the elements of an array, or the members of an object in their order. No two have the same name.
	Children []Value
}

// Member returns the member of an object that has a name, or nil.
func (v *Value) Member(name string) *Value {
	for i := range v.Children {
		if v.Kind == Object && string(v.Children[i].Name) == name {
			return &v.Children[i]
		}
	}
	return nil
}

// SortMembers sorts the members of an object by their names. It leaves other values as they are.
func (v *Value) SortMembers() {
	if v.Kind == Object {
		slices.SortFunc(v.Children, func(a, b Value) int { return bytes.Compare(a.Name, b.Name) })
	}
}

// Is reports whether v is a certain string.
func (v *Value) Is(s string) bool { return v.Kind == String && string(v.Text) == s }

// Expected returns the error for a value of the wrong type.
func (v *Value) Expected(what string) error { return fmt.Errorf("expected %s, not %s", what, v) }

// String describes the value for an error.
func (v *Value) String() string {
	const most = 40
	switch {
	case v.Kind == Object:
		return "an object"
	case v.Kind == Array:
		return "an array"
	case len(v.Raw) > most:
		return strings.ToValidUTF8(string(v.Raw[:most]), "") + "…"
	}
	return string(v.Raw)
}

// Bool returns true or false.
func (v *Value) Bool() (bool, error) {
	if v.Kind != Bool {
		return false, v.Expected("true or false")
	}
	return v.Raw[0] == 't', nil
}

// AppendBytes appends the bytes of a string in base64. That may have the alphabet for URLs, but must be padded, so that
// few words are taken for it.
func (v *Value) AppendBytes(dst []byte) ([]byte, error) {
	encoding := base64.StdEncoding
	if bytes.ContainsAny(v.Text, "-_") {
		encoding = base64.URLEncoding
	}
	if v.Kind == String {
		if b, err := encoding.Strict().AppendDecode(dst, v.Text); err == nil {
			return b, nil
		}
	}
	return dst, v.Expected("bytes as a string in base64")
}

// Chars returns the bytes of a string, or those of {"base64":"…"}, which stands for a string that isn't UTF-8.
func (v *Value) Chars() ([]byte, error) {
	if v.Kind == String {
		return v.Text, nil
	}
	if binary := v.Member("base64"); binary != nil && len(v.Children) == 1 {
		return binary.AppendBytes([]byte{})
	}
	return nil, v.Expected("a string")
}
