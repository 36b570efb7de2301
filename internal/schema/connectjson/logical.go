package connectjson

import (
	"errors"
	"math"
	"strconv"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
)

// form says how the values of a logical type are written.
type form uint8

const (
	formNone form = iota
	formDate
	formTimeOfDay
	formTimestamp
	formLocalTimestamp
	// formZoned is a timestamp that is text already.
	formZoned
	formDecimal
	formVariableScale
)

// logical is a logical type.
type logical struct {
	form form
	base kind
	// digits is how many come after the point, in a decimal or in the seconds of a time.
	digits int
}

// logicalNamed returns the logical type with a name, or the zero value.
func logicalNamed(name string) logical {
	const connect, debezium = "org.apache.kafka.connect.data.", "io.debezium.time."
	switch name {
	case connect + "Decimal":
		return logical{formDecimal, kindBytes, 0}
	case "io.debezium.data.VariableScaleDecimal":
		return logical{formVariableScale, kindStruct, 0}
	case connect + "Date", debezium + "Date":
		return logical{formDate, kindInt32, 0}
	case connect + "Time", debezium + "Time":
		return logical{formTimeOfDay, kindInt32, 3}
	case debezium + "MicroTime":
		return logical{formTimeOfDay, kindInt64, 6}
	case debezium + "NanoTime":
		return logical{formTimeOfDay, kindInt64, 9}
	case connect + "Timestamp":
		return logical{formTimestamp, kindInt64, 3}
	case debezium + "Timestamp":
		return logical{formLocalTimestamp, kindInt64, 3}
	case debezium + "MicroTimestamp":
		return logical{formLocalTimestamp, kindInt64, 6}
	case debezium + "NanoTimestamp":
		return logical{formLocalTimestamp, kindInt64, 9}
	case debezium + "ZonedTimestamp":
		return logical{formZoned, kindString, 0}
	}
	return logical{}
}

// parseLogical returns the logical type of n. It ignores a name that belongs to another kind.
func parseLogical(n *node, v *value.Value) (l logical, err error) {
	l = logicalNamed(textOf(v, "name"))
	if l.base != n.kind {
		return logical{}, nil
	}
	if l.form == formDecimal {
		l.digits, err = strconv.Atoi(textOf(v.Member("parameters"), "scale"))
	}
	if err != nil {
		return l, value.InMember("parameters", errors.New(`expected the decimal's scale, such as {"scale":"2"}`))
	}
	return l, nil
}

// writeTime writes a date or a time. If that is out of range, it writes nothing, and returns false.
func writeTime(w *schema.Writer, l logical, units int64) bool {
	const day = 24 * 60 * 60 // seconds
	if l.form == formDate {
		return w.Date(units * day)
	}
	perSecond := int64(math.Pow10(l.digits))
	seconds := units / perSecond
	fraction := units % perSecond
	if fraction < 0 {
		seconds--
		fraction += perSecond
	}
	switch {
	case l.form == formTimeOfDay && seconds >= 0 && seconds < day:
		w.BeginTimeOfDay(seconds)
	case l.form == formTimeOfDay || !w.BeginDateTime(seconds):
		return false
	}
	w.Fraction(fraction, l.digits)
	if l.form == formTimestamp {
		w.Raw("Z")
	}
	w.Raw(`"`)
	return true
}

// writeDecimal writes a decimal in either of the converter's formats.
func writeDecimal(w *schema.Writer, v *value.Value, scale int) error {
	if v.Kind == value.Number {
		return writeNumericDecimal(w, v, scale)
	}
	var space [24]byte
	unscaled, err := v.AppendBytes(space[:0])
	if err != nil || len(unscaled) == 0 {
		return v.Expected("a decimal as a number or in base64")
	}
	return w.Decimal(unscaled, scale)
}

// writeNumericDecimal writes a number with the digits of a scale, or with more if it has them.
func writeNumericDecimal(w *schema.Writer, v *value.Value, scale int) error {
	unscaled, given, err := v.Decimal()
	if err == nil && given < scale {
		unscaled, err = v.Scaled(scale)
	}
	if err != nil {
		return err
	}
	return w.Decimal(value.AppendTwosComplement(nil, unscaled), max(given, scale))
}

// writeVariableScale writes Debezium's struct for a decimal as a decimal. If it can't, it writes nothing, and returns false.
func writeVariableScale(w *schema.Writer, v *value.Value) bool {
	scale := v.Member("scale")
	unscaled := v.Member("value")
	if len(v.Children) != 2 || scale == nil || unscaled == nil || unscaled.Kind != value.String {
		return false
	}
	digits, err := scale.Int(math.MinInt32, math.MaxInt32)
	return err == nil && writeDecimal(w, unscaled, int(digits)) == nil
}
