package serde

import (
	"encoding/binary"
	"fmt"
	"math"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
	"klogfs/logstore/format"
)

// Type is that of a key or value without a schema. The numbers are as Kafka's own serializers write them.
type Type string

// The types.
const (
	Int    Type = "int"
	Long   Type = "long"
	Double Type = "double"
	// Text is shown as a string, and JSON as it is.
	Text Type = format.TextType
	JSON Type = format.JSONType
	// ConnectJSON is an envelope of Kafka Connect's JsonConverter. It can only be read.
	ConnectJSON Type = "connect-json"
	// Glue is data after the header of AWS Glue's serializers, and GlueJSON such data that is JSON. They can only be read.
	Glue     Type = "glue"
	GlueJSON Type = "glue-json"
)

// Fits reports whether the type is a number with the size of data.
func (n Type) Fits(data []byte) bool {
	return n == Int && len(data) == 4 || (n == Long || n == Double) && len(data) == 8
}

// Decode writes data that fits.
func (n Type) Decode(w *schema.Writer, data []byte) {
	switch n {
	case Int:
		w.Int(int64(int32(binary.BigEndian.Uint32(data))))
	case Long:
		w.Int(int64(binary.BigEndian.Uint64(data)))
	default:
		w.Float(math.Float64frombits(binary.BigEndian.Uint64(data)), 64)
	}
}

// Encode is the inverse of Decode.
func (n Type) Encode(dst []byte, v *value.Value) ([]byte, error) {
	switch n {
	case Int:
		i, err := v.Int(math.MinInt32, math.MaxInt32)
		return binary.BigEndian.AppendUint32(dst, uint32(i)), err
	case Long:
		i, err := v.Int(math.MinInt64, math.MaxInt64)
		return binary.BigEndian.AppendUint64(dst, uint64(i)), err
	case Double:
		f, err := v.Float(64)
		return binary.BigEndian.AppendUint64(dst, math.Float64bits(f)), err
	case Text:
		text, err := v.Chars()
		return append(dst, text...), err
	case JSON:
		return append(dst, v.Raw...), nil
	default:
		return dst, fmt.Errorf("the type %.40q is not one of int, long, double, text, json", n)
	}
}
