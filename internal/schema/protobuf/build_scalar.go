package protobuf

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"klogfs/internal/schema/value"
)

// parseNumber returns the bits of a value that isn't a string, bytes or a message. They are as those of numberBits.
func parseNumber(f *field, v *value.Value) (uint64, error) {
	switch f.kind {
	case protoreflect.BoolKind:
		if set, err := v.Bool(); !set {
			return 0, err
		}
		return 1, nil
	case protoreflect.FloatKind:
		x, err := v.Float(32)
		return uint64(math.Float32bits(float32(x))), err
	case protoreflect.DoubleKind:
		x, err := v.Float(64)
		return math.Float64bits(x), err
	case protoreflect.EnumKind:
		if v.Kind != value.Number {
			return parseEnum(f, v)
		}
	default:
	}
	least, most := bounds(f.kind)
	if v.Kind == value.Number || v.Kind == value.String { // the standard mapping writes 64 bits in strings
		if bits, ok := parseInteger(v.Text, least, most); ok {
			return bits, nil
		}
		if n, err := v.Scaled(0); err == nil { // such as 1.0 or 1e3
			if bits, ok := parseInteger(n.Append(nil, 10), least, most); ok {
				return bits, nil
			}
		}
	}
	return 0, v.Expected(fmt.Sprintf("an integer from %d to %d", least, most))
}

func bounds(kind protoreflect.Kind) (least int64, most uint64) {
	switch kind {
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		return 0, math.MaxUint32
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return 0, math.MaxUint64
	case protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind:
		return math.MinInt64, math.MaxInt64
	default:
		return math.MinInt32, math.MaxInt32
	}
}

// parseInteger takes an integer only as the decoder prints it, so no two texts have the same result.
func parseInteger(text []byte, least int64, most uint64) (bits uint64, ok bool) {
	if len(text) > 1 && text[0] == '-' {
		n, err := strconv.ParseInt(string(text), 10, 64)
		return uint64(n), err == nil && n >= least && text[1] != '0'
	}
	n, err := strconv.ParseUint(string(text), 10, 64)
	return n, err == nil && n <= most && (text[0] != '0' || len(text) == 1)
}

// parseEnum returns the number for a name.
func parseEnum(f *field, v *value.Value) (uint64, error) {
	if v.Kind == value.Null && f.takesNull {
		return f.unset, nil
	} else if n, ok := f.names.numbers[string(v.Text)]; ok && v.Kind == value.String {
		return uint64(n), nil
	}
	return 0, v.Expected("one of " + list(f.names.names, strings.Clone))
}

// parseKey returns the bits of a map's key that isn't a string.
func parseKey(f *field, name []byte) (uint64, error) {
	if f.kind == protoreflect.BoolKind {
		switch string(name) {
		case "false":
			return 0, nil
		case "true":
			return 1, nil
		}
		return 0, errors.New(`expected the key "true" or "false"`)
	}
	least, most := bounds(f.kind)
	if bits, ok := parseInteger(name, least, most); ok {
		return bits, nil
	}
	return 0, fmt.Errorf("expected a key that is an integer from %d to %d, without leading zeros", least, most)
}

// appendNumber appends a number without a tag.
func appendNumber(dst []byte, f *field, bits uint64) []byte {
	switch {
	case f.wire == protowire.Fixed32Type:
		return protowire.AppendFixed32(dst, uint32(bits))
	case f.wire == protowire.Fixed64Type:
		return protowire.AppendFixed64(dst, bits)
	case f.kind == protoreflect.Sint32Kind || f.kind == protoreflect.Sint64Kind:
		bits = protowire.EncodeZigZag(int64(bits))
	}
	return protowire.AppendVarint(dst, bits)
}

// appendText appends a string or bytes without a tag and a length.
func appendText(dst []byte, f *field, v *value.Value) ([]byte, error) {
	if f.kind == protoreflect.BytesKind {
		return v.AppendBytes(dst)
	}
	text, err := v.Chars()
	if v.Kind != value.String && f.onlyUTF8 && !utf8.Valid(text) { // the parser has checked strings
		return dst, errors.New("expected a string in UTF-8, because readers of this schema refuse other bytes")
	}
	return append(dst, text...), err
}
