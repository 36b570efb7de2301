package protobuf

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"klogfs/internal/base/lazy"
)

// A special writes a message of a well-known type as people write it. If the value has no such form, it writes nothing
// and returns false.
type special func(r *renderer, p *plan, m message) (bool, error)

// wellKnown returns the function for a type's name, and the fields that it expects, numbered from 1.
func wellKnown(name protoreflect.FullName) (_ special, fields string) {
	switch name {
	case "google.protobuf.Timestamp":
		return timestamp, "int64 seconds, int32 nanos"
	case "google.protobuf.Duration":
		return duration, "int64 seconds, int32 nanos"
	case "google.protobuf.DoubleValue", "google.protobuf.FloatValue", "google.protobuf.Int64Value",
		"google.protobuf.UInt64Value", "google.protobuf.Int32Value", "google.protobuf.UInt32Value",
		"google.protobuf.BoolValue", "google.protobuf.StringValue", "google.protobuf.BytesValue":
		return bare, strings.ToLower(strings.TrimSuffix(string(name.Name()), "Value")) + " value"
	case "google.protobuf.Struct":
		return bare, "[]message fields"
	case "google.protobuf.ListValue":
		return bare, "[]message values"
	case "google.protobuf.Value":
		return jsonValue, "enum null_value, double number_value, string string_value, bool bool_value, " +
			"message struct_value, message list_value"
	case "google.protobuf.FieldMask":
		return fieldMask, "[]string paths"
	case "google.protobuf.Any":
		return anyMessage, "string type_url, bytes value"
	case "confluent.type.Decimal":
		return confluentDecimal, "bytes value, uint32 precision, int32 scale"
	case "google.type.Decimal":
		return googleDecimal, "string value"
	case "google.type.Date":
		return date, "int32 year, int32 month, int32 day"
	case "google.type.TimeOfDay":
		return timeOfDay, "int32 hours, int32 minutes, int32 seconds, int32 nanos"
	}
	return nil, ""
}

// findSpecial returns nil unless a message has both the name and the fields of a well-known type.
func findSpecial(p *plan) special {
	write, want := wellKnown(p.desc.FullName())
	var fields []string
	for i, f := range p.fields {
		if write == nil || int(f.desc.Number()) != i+1 {
			return nil
		}
		kind := f.kind.String()
		if f.repeated {
			kind = "[]" + kind
		}
		fields = append(fields, kind+" "+string(f.desc.Name()))
	}
	if strings.Join(fields, ", ") != want {
		return nil
	}
	return write
}

// get returns the value of a field of a well-known type that is neither repeated nor a message.
func (p *plan) get(m message, number int) occurrence {
	f := p.fields[number-1]
	return f.last(m.valuesOf(f))
}

// int is like get for a signed integer.
func (p *plan) int(m message, number int) int64 { return int64(p.get(m, number).bits) }

func bare(r *renderer, p *plan, m message) (bool, error) {
	return true, r.field(p.fields[0], m.valuesOf(p.fields[0]))
}

func jsonValue(r *renderer, p *plan, m message) (bool, error) {
	isSet := func(f *field) bool {
		values := m.valuesOf(f)
		return len(values) > 0 && (f.presence || !f.last(values).isZero(f))
	}
	i := slices.IndexFunc(p.fields, isSet)
	if i < 0 || slices.ContainsFunc(p.fields[i+1:], isSet) {
		return false, nil
	}
	f, values := p.fields[i], m.valuesOf(p.fields[i])
	// These would look like a number or a string.
	bits := f.last(values).bits
	if x := math.Float64frombits(bits); f.kind == protoreflect.EnumKind && bits != 0 ||
		f.kind == protoreflect.DoubleKind && (math.IsNaN(x) || math.IsInf(x, 0)) {
		return false, nil
	}
	return true, r.field(f, values)
}

// fieldMask joins the paths with commas. They keep their spelling, as the names of fields do.
func fieldMask(r *renderer, _ *plan, m message) (bool, error) {
	paths := make([]string, len(m))
	for i, v := range m {
		if paths[i] = string(r.bytes(v)); !protoreflect.FullName(paths[i]).IsValid() {
			return false, nil
		}
	}
	r.w.String(strings.Join(paths, ","))
	return true, nil
}

// Unpacking an Any reads the messages within it once more. All of them together may have anyCopies times the size of the
// payload, and anySlack bytes more. Further ones are shown in base64.
const anyCopies, anySlack = 3, 64 << 10

func anyMessage(r *renderer, p *plan, m message) (bool, error) {
	url, packed := r.bytes(p.get(m, 1)), p.get(m, 2)
	start := len(r.w.B)
	if err := r.open('{'); err != nil {
		return true, err
	}
	r.w.Raw(`"@type":`)
	if err := r.w.Text(url); err != nil {
		return true, err
	}
	inner, content, err := r.unpack(url, packed)
	switch {
	case err != nil:
	case inner == nil:
		if len(url) > 0 {
			r.w.MarkAt(start)
		}
		r.w.Raw(`,"value":`)
		r.w.Bytes(r.bytes(packed))
	case inner.special != nil:
		r.w.Raw(`,"value":`)
		err = r.message(inner, content)
	default:
		err = r.fields(inner, content)
	}
	if err != nil {
		return true, err
	}
	return true, r.close('}')
}

// unpack returns the message in an Any. The plan is nil if the type is unknown or the value doesn't match it.
func (r *renderer) unpack(url []byte, packed occurrence) (*plan, message, error) {
	p := r.plans[protoreflect.FullName(url[bytes.LastIndexByte(url, '/')+1:])]
	from, to := packed.span()
	if p == nil || to-from > r.anyBytes {
		return nil, nil, nil
	}
	r.anyBytes -= to - from
	switch m, err := r.read(p, from, to); {
	case err == nil:
		return p, m, nil
	case errors.As(err, new(limitError)):
		return nil, nil, err
	}
	return nil, nil, nil
}

func confluentDecimal(r *renderer, p *plan, m message) (bool, error) {
	return r.w.Decimal(r.bytes(p.get(m, 1)), int(p.int(m, 3))) == nil, nil
}

var decimalText = lazy.Regexp(`^[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?$`)

func googleDecimal(r *renderer, p *plan, m message) (bool, error) {
	text := r.bytes(p.get(m, 1))
	if !decimalText().Match(text) {
		return false, nil
	}
	if r.w.ForRow {
		r.w.Real(text)
		return true, nil
	}
	r.w.Mark()
	return bare(r, p, m)
}
