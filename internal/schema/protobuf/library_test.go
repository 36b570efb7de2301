package protobuf

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	"klogfs/internal/schema"
)

// compareWithLibrary checks that fields of the first message type decode to what the protobuf module makes of them. It
// returns whether they are valid.
func compareWithLibrary(t testing.TB, d *decoder, data []byte) bool {
	t.Helper()
	p := first(string(data))
	w := schema.NewWriter(nil, p)
	err := d.Decode(&w, p)
	// The module doesn't have these rules.
	for _, rule := range []string{"neither its key nor its value", "it has more than", "levels deep", "its JSON is longer"} {
		if err != nil && strings.Contains(err.Error(), rule) {
			return false
		}
	}
	l := library{decoder: d, t: t, extensions: map[*field]protoreflect.ExtensionType{}}
	m := dynamicpb.NewMessage(d.top[0].desc)
	wantErr := proto.UnmarshalOptions{AllowPartial: true, Resolver: &l}.Unmarshal(data, m)
	if wantErr == nil {
		l.message(d.top[0], m)
		wantErr = l.err
	}
	finish(&wantErr)
	switch {
	case (err == nil) != (wantErr == nil), err != nil && strings.Contains(err.Error(), "invalid UTF-8") && err.Error() != wantErr.Error():
		t.Fatalf("%q: got error %v, want %v", data, err, wantErr)
	case err == nil && string(w.B) != string(l.w.B):
		t.Fatalf("%q:\n got %s\nwant %s", data, w.B, l.w.B)
	}
	return err == nil
}

// library writes the messages of the protobuf module as JSON.
type library struct {
	*decoder
	*protoregistry.Types
	extensions map[*field]protoreflect.ExtensionType
	t          testing.TB
	w          schema.Writer
	err        error
}

func (l *library) FindExtensionByNumber(m protoreflect.FullName, n protoreflect.FieldNumber) (protoreflect.ExtensionType, error) {
	i := slices.IndexFunc(l.plans[m].fields, func(f *field) bool { return f.number == n })
	if i < 0 {
		return nil, protoregistry.NotFound
	}
	// A message only merges the values of an extension if they have the same type.
	f := l.plans[m].fields[i]
	if l.extensions[f] == nil {
		l.extensions[f] = dynamicpb.NewExtensionType(f.desc)
	}
	return l.extensions[f], nil
}

func (l *library) comma() {
	if last := l.w.B[len(l.w.B)-1]; last != '{' && last != '[' {
		l.w.Raw(",")
	}
}

func (l *library) message(p *plan, m protoreflect.Message) {
	if p.special != nil {
		l.wellKnown(p, m)
		return
	}
	l.w.Raw("{")
	for _, f := range p.fields {
		desc, name := f.desc, string(f.desc.Name())
		if x := l.extensions[f]; x != nil {
			desc, name = x.TypeDescriptor(), "["+string(desc.FullName())+"]"
		} else if desc.IsExtension() {
			continue
		}
		if !desc.HasPresence() && !desc.IsExtension() || m.Has(desc) {
			l.comma()
			l.w.Raw(`"` + name + `":`)
			l.field(desc, m.Get(desc))
		}
	}
	if len(m.GetUnknown()) > 0 {
		l.comma()
		l.w.Raw(`"@unknown":`)
		l.w.Bytes(m.GetUnknown())
	}
	l.w.Raw("}")
}

// wellKnown decodes the module's encoding of a message, which has each field only once. Other tests check the forms.
func (l *library) wellKnown(p *plan, m protoreflect.Message) {
	data := []byte(marshal(l.t, m.Interface()))
	w := schema.NewWriter(l.w.B, schema.Payload{Data: data})
	r := renderer{decoder: l.decoder, w: &w}
	content, err := r.readAnew(p, data)
	if err == nil {
		err = r.message(p, content)
	}
	l.w.B, l.err = w.B, cmp.Or(l.err, err)
}

func (l *library) field(desc protoreflect.FieldDescriptor, v protoreflect.Value) {
	switch {
	case desc.IsMap():
		l.entries(desc.MapValue(), v.Map())
	case desc.IsList():
		l.w.Raw("[")
		for i := range v.List().Len() {
			l.comma()
			l.value(desc, v.List().Get(i))
		}
		l.w.Raw("]")
	default:
		l.value(desc, v)
	}
}

func (l *library) entries(element protoreflect.FieldDescriptor, m protoreflect.Map) {
	var keys []protoreflect.MapKey
	for key := range m.Range {
		keys = append(keys, key)
	}
	slices.SortFunc(keys, func(a, b protoreflect.MapKey) int {
		switch a.Interface().(type) {
		case int32, int64:
			return cmp.Compare(a.Int(), b.Int())
		case uint32, uint64:
			return cmp.Compare(a.Uint(), b.Uint())
		}
		return cmp.Compare(a.String(), b.String())
	})
	l.w.Raw("{")
	for _, key := range keys {
		if !utf8.ValidString(key.String()) {
			l.err = errors.New("a key is not valid UTF-8")
		}
		l.comma()
		l.w.String(key.String())
		l.w.Raw(":")
		l.value(element, m.Get(key))
	}
	l.w.Raw("}")
}

func (l *library) value(desc protoreflect.FieldDescriptor, v protoreflect.Value) {
	switch v := v.Interface().(type) {
	case protoreflect.Message:
		l.message(l.plans[desc.Message().FullName()], v)
	case protoreflect.EnumNumber:
		if named := desc.Enum().Values().ByNumber(v); named == nil {
			l.w.Int(int64(v))
		} else if desc.Enum().FullName() == "google.protobuf.NullValue" {
			l.w.Raw("null")
		} else {
			l.w.String(writtenName(named))
		}
	case float32:
		l.w.Float(float64(v), 32)
	case float64:
		l.w.Float(v, 64)
	case string:
		l.w.String(v)
	case []byte:
		l.w.Bytes(v)
	default:
		l.w.Raw(fmt.Sprint(v))
	}
}
