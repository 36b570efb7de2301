package avro

import (
	"encoding/binary"
	"errors"
	"math"
	"uuid"

	"github.com/twmb/avro"

	"klogfs/internal/schema"
)

// form says how the values of a logical type are written.
type form uint8

const (
	formNone form = iota
	formDate
	formTimeOfDay
	formTimestamp
	formDecimal
	formBigDecimal
	formUUID
	formDuration
)

// logical is a logical type.
type logical struct {
	form      form
	base      kind  // the type that it applies to, for dates and times
	perSecond int64 // the unit of a time
	digits    int   // of the fraction of a second
	utc       bool  // whether a timestamp has a zone
	scale     int   // of a decimal
	precision int   // the most digits of a decimal
}

// parseLogical returns the logical type of n. As the specification demands, it ignores one that is unknown or invalid.
func parseLogical(n *node, object map[string]any) logical {
	name, _ := object["logicalType"].(string)
	switch t, isTime := timeTypes[name]; {
	case isTime && t.base == n.kind:
		return t
	case name == "decimal" && (n.kind == kindBytes || n.kind == kindFixed):
		return parseDecimal(n, object)
	case name == "big-decimal" && n.kind == kindBytes:
		return logical{form: formBigDecimal}
	case name == "uuid" && n.kind == kindFixed && n.size == 16:
		return logical{form: formUUID}
	case name == "duration" && n.kind == kindFixed && n.size == 12:
		return logical{form: formDuration}
	}
	return logical{}
}

// parseDecimal accepts a scale above the precision, which Kafka Connect writes for some databases.
func parseDecimal(n *node, object map[string]any) logical {
	precision, ok := integer(object["precision"])
	scale, hasScale := integer(object["scale"])
	fits := n.kind == kindBytes || float64(precision) <= math.Log10(2)*(8*float64(n.size)-1)
	if !ok || !fits || precision < 1 || !hasScale && object["scale"] != nil || scale < 0 {
		return logical{}
	}
	return logical{form: formDecimal, scale: scale, precision: precision}
}

// writeBytes writes a value of the type bytes or fixed.
func writeBytes(w *schema.Writer, n *node, b []byte) error {
	switch n.logical.form {
	case formDecimal:
		return w.Decimal(b, n.logical.scale)
	case formBigDecimal:
		return writeBigDecimal(w, b)
	case formUUID:
		w.Raw(`"`)
		w.B, _ = uuid.UUID(b).AppendText(w.B) // it never fails
		w.Raw(`"`)
	case formDuration:
		w.Mark()
		w.String(avro.DurationFromBytes(b).String())
	default:
		w.Bytes(b)
	}
	return nil
}

// writeBigDecimal writes a decimal that has its own scale. b has the digits as bytes, and then the scale as an int.
func writeBigDecimal(w *schema.Writer, b []byte) error {
	if size, n := binary.Varint(b); n > 0 && size >= 0 && size < int64(len(b)-n) {
		unscaled, rest := b[n:][:size], b[n:][size:]
		if scale, n := binary.Varint(rest); n == len(rest) && scale == int64(int32(scale)) {
			return w.Decimal(unscaled, int(scale))
		}
	}
	return errors.New("invalid big-decimal")
}
