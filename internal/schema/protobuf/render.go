package protobuf

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"klogfs/internal/schema"
)

// A renderer writes one payload as JSON.
type renderer struct {
	*decoder
	w        *schema.Writer
	census   census
	depth    int // of open objects and arrays
	anyBytes int // how many more bytes may be unpacked from messages of type Any
}

func (r *renderer) unmarshal(p *plan, b []byte) (*dynamicpb.Message, error) {
	if err := r.census.check(p, b); err != nil {
		return nil, err
	}
	m := dynamicpb.NewMessage(p.desc)
	return m, proto.UnmarshalOptions{Merge: true, AllowPartial: true, Resolver: r.decoder}.Unmarshal(b, m)
}

// open begins an object or array.
func (r *renderer) open(bracket string) error {
	if r.depth++; r.depth > schema.MaxDepth {
		return schema.ErrTooDeep
	}
	r.w.Raw(bracket)
	return nil
}

func (r *renderer) close(bracket string) error {
	r.depth--
	r.w.Raw(bracket)
	return r.w.Err()
}

// comma writes a comma, unless an object or array has just begun.
func (r *renderer) comma() {
	if last := r.w.B[len(r.w.B)-1]; last != '{' && last != '[' {
		r.w.B = append(r.w.B, ',')
	}
}

func (r *renderer) message(p *plan, m protoreflect.Message) error {
	if p.special != nil && len(m.GetUnknown()) == 0 {
		if ok, err := p.special(r, p, m); ok || err != nil {
			return err
		}
	}
	if err := r.open("{"); err != nil {
		return err
	}
	if err := r.fields(p, m); err != nil {
		return err
	}
	return r.close("}")
}

// fields writes the fields of a message into an open object.
func (r *renderer) fields(p *plan, m protoreflect.Message) error {
	for _, f := range p.candidates(m) {
		if f.presence && !m.Has(f.desc) {
			continue
		}
		r.comma()
		r.w.Raw(f.key)
		if err := r.field(f, m.Get(f.desc)); err != nil {
			return err
		}
	}
	if unknown := m.GetUnknown(); len(unknown) > 0 {
		r.comma()
		r.w.Raw(`"@unknown":`)
		r.w.Bytes(unknown)
	}
	return nil
}

// fewFields is how many fields with presence are cheaper to ask for than to list.
const fewFields = 16

// candidates returns at least the fields to show, in order. The time for a message doesn't grow with its unset fields.
func (p *plan) candidates(m protoreflect.Message) []*field {
	if len(p.fields)-len(p.always) <= fewFields {
		return p.fields
	}
	fields := slices.Clone(p.always)
	m.Range(func(desc protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
		if f := p.byNumber[desc.Number()]; f.presence {
			fields = append(fields, f)
		}
		return true
	})
	slices.SortFunc(fields, func(a, b *field) int { return a.rank - b.rank })
	return fields
}

func (r *renderer) field(f *field, v protoreflect.Value) error {
	switch {
	case f.isMap:
		return r.entries(f.message, v.Map())
	case f.repeated:
		return r.list(f, v.List())
	}
	return r.value(f, v)
}

func (r *renderer) list(f *field, list protoreflect.List) error {
	if err := r.open("["); err != nil {
		return err
	}
	for i := range list.Len() {
		r.comma()
		if err := r.value(f, list.Get(i)); err != nil {
			return err
		}
	}
	return r.close("]")
}

// entries writes a map, sorted by key.
func (r *renderer) entries(entry *plan, m protoreflect.Map) error {
	keys := sortedKeys(m)
	if slices.ContainsFunc(keys, func(key protoreflect.MapKey) bool { return !utf8.ValidString(key.String()) }) {
		return fmt.Errorf("a key in %s is not valid UTF-8", entry)
	}
	if err := r.open("{"); err != nil {
		return err
	}
	for _, key := range keys {
		r.comma()
		if err := r.w.CheckedString(key.String()); err != nil {
			return err
		}
		r.w.Raw(":")
		if err := r.value(entry.fields[1], m.Get(key)); err != nil {
			return err
		}
	}
	return r.close("}")
}

func sortedKeys(m protoreflect.Map) []protoreflect.MapKey {
	if m.Len() == 0 {
		return nil
	}
	keys := make([]protoreflect.MapKey, 0, m.Len())
	m.Range(func(key protoreflect.MapKey, _ protoreflect.Value) bool {
		keys = append(keys, key)
		return true
	})
	switch keys[0].Interface().(type) {
	case int32, int64:
		slices.SortFunc(keys, func(a, b protoreflect.MapKey) int { return cmp.Compare(a.Int(), b.Int()) })
	case uint32, uint64:
		slices.SortFunc(keys, func(a, b protoreflect.MapKey) int { return cmp.Compare(a.Uint(), b.Uint()) })
	default:
		slices.SortFunc(keys, func(a, b protoreflect.MapKey) int { return cmp.Compare(a.String(), b.String()) })
	}
	return keys
}

// value writes a single value of a field.
func (r *renderer) value(f *field, v protoreflect.Value) error {
	switch w := r.w; f.kind {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		if err := r.message(f.message, v.Message()); err != nil {
			return err
		}
	case protoreflect.EnumKind:
		r.enum(f.desc.Enum(), v.Enum())
	case protoreflect.BoolKind:
		w.B = strconv.AppendBool(w.B, v.Bool())
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind,
		protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind:
		w.Int(v.Int())
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind, protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		w.B = strconv.AppendUint(w.B, v.Uint(), 10)
	case protoreflect.FloatKind:
		w.Float(v.Float(), 32)
	case protoreflect.DoubleKind:
		w.Float(v.Float(), 64)
	case protoreflect.StringKind:
		return w.CheckedString(v.String())
	case protoreflect.BytesKind:
		w.Bytes(v.Bytes())
	}
	return r.w.Err()
}

func (r *renderer) enum(enum protoreflect.EnumDescriptor, n protoreflect.EnumNumber) {
	switch value := enum.Values().ByNumber(n); {
	case value == nil:
		r.w.Int(int64(n))
	case enum.FullName() == "google.protobuf.NullValue":
		r.w.Raw("null")
	default:
		r.w.B = append(append(append(r.w.B, '"'), writtenName(value)...), '"')
	}
}
