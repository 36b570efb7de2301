package protobuf

import (
	"bytes"
	"fmt"
	"math/big"

	"google.golang.org/protobuf/reflect/protoreflect"

	"klogfs/internal/schema/value"
)

// A form is the inverse of a special. It also takes the object of fields to which the decoder falls back.
type form func(b *builder, p *plan, v *value.Value) error

// findForm returns the form of a type that has a special.
func findForm(name protoreflect.FullName) form {
	switch name {
	case "google.protobuf.Timestamp":
		return orObject(buildTimestamp)
	case "google.protobuf.Duration":
		return orObject(buildDuration)
	case "google.protobuf.Struct":
		return buildStruct
	case "google.protobuf.Value":
		return buildValue
	case "google.protobuf.FieldMask":
		return orObject(buildFieldMask)
	case "google.protobuf.Any":
		return buildAny
	case "confluent.type.Decimal":
		return orObject(buildConfluentDecimal)
	case "google.type.Decimal":
		return orObject(buildGoogleDecimal)
	case "google.type.Date":
		return orObject(buildDate)
	case "google.type.TimeOfDay":
		return orObject(buildTimeOfDay)
	}
	return buildBare
}

// orObject completes the form of a type whose special never writes an object.
func orObject(f form) form {
	return func(b *builder, p *plan, v *value.Value) error {
		if v.Kind == value.Object {
			return b.object(p, v)
		}
		return f(b, p, v)
	}
}

// buildBare is for wrappers and ListValue.
func buildBare(b *builder, p *plan, v *value.Value) error {
	if v.Kind == value.Object && v.Member("base64") == nil {
		return b.object(p, v)
	}
	return b.field(p.fields[0], v)
}

// integers appends the values of some fields of a well-known type.
func (b *builder) integers(fields []*field, values ...int64) error {
	var previous *field
	for i, f := range fields {
		if values[i] == 0 && f.desc.Cardinality() != protoreflect.Required {
			continue
		} else if previous != nil && previous.slot == f.slot { // a schema may declare the type in its own way
			return fmt.Errorf("it needs both %q and %q, which are in a oneof", previous.name, f.name)
		}
		b.number(f, uint64(values[i]))
		previous = f
	}
	return nil
}

// buildFieldMask keeps the spelling of the paths, as the decoder does.
func buildFieldMask(b *builder, p *plan, v *value.Value) error {
	if v.Is("") {
		return nil
	}
	for path := range bytes.SplitSeq(v.Text, []byte(",")) {
		if v.Kind != value.String || !protoreflect.FullName(path).IsValid() {
			return v.Expected(`paths such as "name,address.city"`)
		}
		b.bytes(p.fields[0], path)
	}
	return nil
}

func buildGoogleDecimal(b *builder, p *plan, v *value.Value) error {
	if !decimalText().Match(v.Text) {
		return v.Expected(`a decimal number such as "12.50"`)
	}
	b.bytes(p.fields[0], v.Text)
	return nil
}

// buildConfluentDecimal sets the precision to the number of digits, as Java's BigDecimal has it.
func buildConfluentDecimal(b *builder, p *plan, v *value.Value) error {
	unscaled, scale, err := v.Decimal()
	if err != nil {
		return err
	}
	var space [24]byte
	digits := bytes.TrimPrefix(unscaled.Append(space[:0], 10), []byte("-"))
	precision := len(digits)
	const mostBits, leastScale = 8 * 1000, -2000     // of schema.Writer.Decimal
	if unscaled.BitLen() >= mostBits && scale == 0 { // the decoder prints a negative scale as zeros
		zeros := min(len(digits)-len(bytes.TrimRight(digits, "0")), -leastScale)
		unscaled.Quo(unscaled, new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(zeros)), nil))
		scale, precision = -zeros, precision-zeros
	}
	s := b.begin(p.fields[0])
	b.out, b.text.B = value.AppendTwosComplement(b.out, unscaled), b.text.B[:0]
	if err := b.text.Decimal(b.out[s.content:], scale); err != nil {
		return err
	}
	b.end(s, true)
	return b.integers(p.fields[1:], int64(precision), int64(scale))
}
