package coordinator

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
)

// The Go structs of this package name their fields as schemas.txt does. So one schema describes a record's bytes, its
// JSON and its struct, and JSON is the step between the other two.

// unmarshal decodes the fields in b into a struct. It returns false if b doesn't match the schema.
func unmarshal(k recordKind, b []byte, v any) bool {
	schema := schemas()[k]
	if schema == nil {
		return false
	}
	r := reader{b: b}
	text := schema.appendJSON(nil, &r)
	return !r.bad && json.Unmarshal(text, v) == nil
}

// marshal appends the fields of a struct to dst. Tagged fields that it lacks keep their default values.
func marshal(dst []byte, k recordKind, v any) ([]byte, error) {
	text, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	var fields any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&fields); err != nil {
		return nil, err
	}
	return schemas()[k].append(dst, fields)
}

// append encodes a value that was decoded from JSON.
func (f *field) append(dst []byte, v any) ([]byte, error) {
	switch v := v.(type) {
	case nil:
		if f.nullable {
			return f.appendLength(dst, -1), nil
		}
		if f.kind == kindArray || f.kind == kindBytes { // a nil slice
			return f.appendLength(dst, 0), nil
		}
	case bool:
		if v {
			return append(dst, 1), nil
		}
		return append(dst, 0), nil
	case json.Number:
		return f.appendNumber(dst, v)
	case string:
		return f.appendText(dst, v)
	case []any:
		return f.appendElements(dst, v)
	case map[string]any:
		return f.appendFields(dst, v)
	}
	return nil, errors.New("it has no value")
}

func (f *field) appendLength(dst []byte, n int) []byte {
	switch {
	case f.compact:
		return binary.AppendUvarint(dst, uint64(n+1))
	case f.kind == kindString:
		return binary.BigEndian.AppendUint16(dst, uint16(n))
	}
	return binary.BigEndian.AppendUint32(dst, uint32(n))
}

func (f *field) appendNumber(dst []byte, v json.Number) ([]byte, error) {
	if f.kind == kindDouble {
		n, err := v.Float64()
		return binary.BigEndian.AppendUint64(dst, math.Float64bits(n)), err
	}
	n, err := strconv.ParseInt(v.String(), 10, 64)
	return append(dst, binary.BigEndian.AppendUint64(nil, uint64(n))[8-f.size:]...), err
}

func (f *field) appendText(dst []byte, v string) ([]byte, error) {
	switch f.kind {
	case kindUUID:
		id, err := base64.RawURLEncoding.DecodeString(v)
		if err != nil || len(id) != 16 {
			return nil, fmt.Errorf("%q is not a UUID", v)
		}
		return append(dst, id...), nil
	case kindBytes:
		b, err := base64.StdEncoding.DecodeString(v)
		return append(f.appendLength(dst, len(b)), b...), err
	default:
		if len(v) > math.MaxInt16 {
			return nil, fmt.Errorf("%d bytes are too long for a string", len(v))
		}
		return append(f.appendLength(dst, len(v)), v...), nil
	}
}

func (f *field) appendElements(dst []byte, elements []any) (_ []byte, err error) {
	dst = f.appendLength(dst, len(elements))
	for _, e := range elements {
		if dst, err = f.element.append(dst, e); err != nil {
			return nil, err
		}
	}
	return dst, nil
}

func (f *field) appendFields(dst []byte, values map[string]any) (_ []byte, err error) {
	for i := range f.fields {
		if e := &f.fields[i]; e.tag < 0 {
			if dst, err = e.append(dst, values[e.name]); err != nil {
				return nil, fmt.Errorf("%s: %w", e.name, err)
			}
		}
	}
	if f.flexible {
		return f.appendTagged(dst, values)
	}
	return dst, nil
}

func (f *field) appendTagged(dst []byte, values map[string]any) ([]byte, error) {
	tagged := slices.DeleteFunc(slices.Clone(f.fields), func(e field) bool { return e.tag < 0 || values[e.name] == nil })
	slices.SortFunc(tagged, func(a, b field) int { return a.tag - b.tag })
	dst = binary.AppendUvarint(dst, uint64(len(tagged)))
	for i := range tagged {
		e := &tagged[i]
		value, err := e.append(nil, values[e.name])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", e.name, err)
		}
		dst = append(binary.AppendUvarint(binary.AppendUvarint(dst, uint64(e.tag)), uint64(len(value))), value...)
	}
	return dst, nil
}
