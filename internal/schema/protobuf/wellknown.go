package protobuf

import (
	"errors"
	"math"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"klogfs/internal/base/lazy"
)

// A special writes a message of a well-known type as people write it. If the value has no such form, it writes nothing
// and returns false.
type special func(r *renderer, p *plan, m protoreflect.Message) (bool, error)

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

// get returns a field of a well-known type.
func (p *plan) get(m protoreflect.Message, number int) protoreflect.Value {
	return m.Get(p.fields[number-1].desc)
}

func bare(r *renderer, p *plan, m protoreflect.Message) (bool, error) {
	return true, r.field(p.fields[0], p.get(m, 1))
}

func jsonValue(r *renderer, p *plan, m protoreflect.Message) (bool, error) {
	isSet := func(f *field) bool { return m.Has(f.desc) }
	i := slices.IndexFunc(p.fields, isSet)
	if i < 0 || slices.ContainsFunc(p.fields[i+1:], isSet) {
		return false, nil
	}
	f, v := p.fields[i], p.get(m, i+1)
	// These would look like a number or a string.
	if f.kind == protoreflect.EnumKind && v.Enum() != 0 ||
		f.kind == protoreflect.DoubleKind && (math.IsNaN(v.Float()) || math.IsInf(v.Float(), 0)) {
		return false, nil
	}
	return true, r.value(f, v)
}

// fieldMask joins the paths with commas. They keep their spelling, as the names of fields do.
func fieldMask(r *renderer, p *plan, m protoreflect.Message) (bool, error) {
	list := p.get(m, 1).List()
	paths := make([]string, list.Len())
	for i := range paths {
		if paths[i] = list.Get(i).String(); !protoreflect.FullName(paths[i]).IsValid() {
			return false, nil
		}
	}
	r.w.String(strings.Join(paths, ","))
	return true, nil
}

// Unpacking an Any copies the messages within it once more. All of them together may have anyCopies times the size of the
// payload, and anySlack bytes more. Further ones are shown in base64.
const anyCopies, anySlack = 3, 64 << 10

func anyMessage(r *renderer, p *plan, m protoreflect.Message) (bool, error) {
	url, value := p.get(m, 1).String(), p.get(m, 2).Bytes()
	if err := r.open("{"); err != nil {
		return true, err
	}
	r.w.Raw(`"@type":`)
	if err := r.w.CheckedString(url); err != nil {
		return true, err
	}
	inner, content, err := r.unpack(url, value)
	switch {
	case err != nil:
	case inner == nil:
		r.w.Raw(`,"value":`)
		r.w.Bytes(value)
	case inner.special != nil:
		r.w.Raw(`,"value":`)
		err = r.message(inner, content)
	default:
		err = r.fields(inner, content)
	}
	if err != nil {
		return true, err
	}
	return true, r.close("}")
}

// unpack returns the message in an Any. The plan is nil if the type is unknown or the value doesn't match it.
func (r *renderer) unpack(url string, value []byte) (*plan, protoreflect.Message, error) {
	p := r.plans[protoreflect.FullName(url[strings.LastIndexByte(url, '/')+1:])]
	if p == nil || len(value) > r.anyBytes {
		return nil, nil, nil
	}
	r.anyBytes -= len(value)
	switch m, err := r.unmarshal(p, value); {
	case err == nil:
		return p, m, nil
	case errors.As(err, new(limitError)):
		return nil, nil, err
	}
	return nil, nil, nil
}

func confluentDecimal(r *renderer, p *plan, m protoreflect.Message) (bool, error) {
	return r.w.Decimal(p.get(m, 1).Bytes(), int(p.get(m, 3).Int())) == nil, nil
}

var decimalText = lazy.Regexp(`^[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?$`)

func googleDecimal(r *renderer, p *plan, m protoreflect.Message) (bool, error) {
	if !decimalText().MatchString(p.get(m, 1).String()) {
		return false, nil
	}
	return bare(r, p, m)
}
