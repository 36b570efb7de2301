package serde

import (
	"encoding/binary"
	"fmt"
	"math"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
)

// Number is the type of a number as Kafka's own serializers write it.
type Number string

// The types.
const (
	Int    Number = "int"
	Long   Number = "long"
	Double Number = "double"
)

// Fits reports whether data has the size of the type.
func (n Number) Fits(data []byte) bool {
	return n == Int && len(data) == 4 || (n == Long || n == Double) && len(data) == 8
}

// Decode writes data that fits.
func (n Number) Decode(w *schema.Writer, data []byte) {
	switch n {
	case Int:
		w.Int(int64(int32(binary.BigEndian.Uint32(data))))
	case Long:
		w.Int(int64(binary.BigEndian.Uint64(data)))
	case Double:
		w.Float(math.Float64frombits(binary.BigEndian.Uint64(data)), 64)
	}
}

// Encode is the inverse of Decode.
func (n Number) Encode(dst []byte, v *value.Value) ([]byte, error) {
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
	}
	return dst, fmt.Errorf("the type %.40q is not one of int, long, double", n)
}
