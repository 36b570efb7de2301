package connectjson

import (
	"errors"
	"slices"

	"klogfs/internal/schema/value"
)

// kind is one of Connect's types.
type kind uint8

const (
	kindBoolean kind = iota
	kindInt8
	kindInt16
	kindInt32
	kindInt64
	kindFloat
	kindDouble
	kindBytes
	kindString
	kindArray
	kindMap
	kindStruct
	// kindPair is an entry of a map that is written as an array.
	kindPair
)

// kindNames has the name of each kind in a schema.
var kindNames = []string{"boolean", "int8", "int16", "int32", "int64", "float", "double", "bytes", "string", "array", "map", "struct"}

// A node is a type in a schema. Nil stands for any JSON.
type node struct {
	kind    kind
	logical logical
	// keys is for a map, and elements for a map or an array.
	keys, elements *node
	// fields has the types of a struct's fields by their names.
	fields map[string]*node
}

// parseType parses a type. The parser of JSON has limited its depth.
func parseType(v *value.Value) (_ *node, err error) {
	k := slices.Index(kindNames, textOf(v, "type"))
	if k < 0 {
		return nil, value.InMember("type", errors.New("expected one of Connect's types, such as struct or int32"))
	}
	n := &node{kind: kind(k)}
	switch n.kind {
	case kindArray:
		n.elements, err = parseMember(v, "items")
	case kindMap:
		err = n.parseMap(v)
	case kindStruct:
		err = n.parseFields(v.Member("fields"))
	default:
	}
	if err != nil {
		return nil, err
	}
	n.logical, err = parseLogical(n, v)
	return n, err
}

// parseMember parses the type in a member of an object.
func parseMember(v *value.Value, name string) (*node, error) {
	member := v.Member(name)
	if member == nil {
		return nil, value.InMember(name, errors.New("it is missing"))
	}
	n, err := parseType(member)
	if err != nil {
		return nil, value.InMember(name, err)
	}
	return n, nil
}

func (n *node) parseMap(v *value.Value) (err error) {
	n.keys, err = parseMember(v, "keys")
	if err != nil {
		return err
	}
	n.elements, err = parseMember(v, "values")
	return err
}

func (n *node) parseFields(fields *value.Value) error {
	if fields == nil || fields.Kind != value.Array {
		return value.InMember("fields", errors.New("expected an array"))
	}
	n.fields = make(map[string]*node, len(fields.Children))
	for i := range fields.Children {
		field, err := parseType(&fields.Children[i])
		if err != nil {
			return value.InMember("fields", value.InElement(i, err))
		}
		n.fields[textOf(&fields.Children[i], "field")] = field
	}
	return nil
}

// textOf returns the string in a member of an object, or "". v may be nil.
func textOf(v *value.Value, name string) string {
	if v == nil {
		return ""
	}
	member := v.Member(name)
	if member == nil || member.Kind != value.String {
		return ""
	}
	return string(member.Text)
}
