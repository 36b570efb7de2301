package protobuf

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	"klogfs/internal/schema"
	"klogfs/internal/test/fixture"
)

// A referee compares the encoder with the protobuf module. That gets the schema from protocompile, with all options.
type referee struct {
	t        *testing.T
	e        encoder
	file     protoreflect.FileDescriptor
	types    *protoregistry.Types
	hasValue bool // whether a field is a google.protobuf.Value
	// These count the values with the same JSON, with an equal message, with the same bytes, and from protojson.
	same, equal, identical, standard int
}

func (c *referee) use(text string) {
	c.e, c.types = mustEncoder(c.t, newSchema(text)), new(protoregistry.Types)
	c.file, _ = compileStrictly(c.t, text)
	c.hasValue = strings.Contains(text, "google.protobuf.Value ")
	for i := range c.file.Extensions().Len() {
		if err := c.types.RegisterExtension(dynamicpb.NewExtensionType(c.file.Extensions().Get(i))); err != nil {
			c.t.Fatal(err)
		}
	}
}

func (c *referee) decode(payload string) (text, message string, err error) {
	p := schema.Payload{Data: []byte(payload)}
	w := schema.NewWriter(nil, p)
	w.Variant = new(schema.Variant)
	err = c.e.decoder.Decode(&w, p)
	return string(w.B), w.Variant.Message, err
}

func (c *referee) unmarshal(payload string) (*dynamicpb.Message, error) {
	m := dynamicpb.NewMessage(c.file.Messages().Get(0))
	return m, proto.UnmarshalOptions{AllowPartial: true, Resolver: c.types}.Unmarshal([]byte(payload[1:]), m)
}

func (c *referee) check(payload string) {
	text, message, err := c.decode(payload)
	if err != nil {
		return
	}
	encoded, err := encodeJSON(c.t, c.e, text, message)
	if err != nil && strings.HasSuffix(err.Error(), "requires it") {
		return
	} else if again, _, decodeErr := c.decode(encoded); again != text {
		c.t.Fatalf("%q: %v, %v\n got %s\nwant %s", payload, err, decodeErr, again, text)
	}
	c.same++
	want, err := c.unmarshal(payload)
	if err != nil { // the module also checks the strings of an edition's extensions
		return
	}
	var found traits
	if found.add(want); found.lossy {
		return
	}
	if got, err := c.unmarshal(encoded); err != nil || !proto.Equal(got, want) {
		c.t.Fatalf("%s: %v\n got %v\nwant %v", text, err, got, want)
	}
	c.equal++
	if official := marshal(c.t, want); !found.unknown && (len(official) != len(encoded)-1 || !found.reordered && official != encoded[1:]) {
		c.t.Fatalf("%s:\n got %q\nwant %q", text, encoded[1:], official)
	} else if official == encoded[1:] {
		c.identical++
	}
	// With this option, protojson writes null for an unset Value, and itself reads that as a set one.
	options := protojson.MarshalOptions{EmitUnpopulated: c.equal%2 == 0 && !c.hasValue}
	if standard, err := options.Marshal(want); err == nil && !found.unknown && !found.differs {
		if got, err := encodeJSON(c.t, c.e, string(standard), message); got != encoded {
			c.t.Fatalf("%s: %v\n got %q\nwant %q", standard, err, got, encoded)
		}
		c.standard++
	}
}

// traits has the reasons why a message can't be compared in some way.
type traits struct {
	lossy     bool // its JSON doesn't show all of it
	unknown   bool // the module respells the tags of unknown fields
	reordered bool // the module writes extensions first and oneofs last, but Java doesn't
	differs   bool // the standard mapping has another meaning for its JSON
}

func (t *traits) add(m protoreflect.Message) {
	t.unknown = t.unknown || len(m.GetUnknown()) > 0
	switch m.Descriptor().FullName() {
	case "confluent.type.Decimal":
		t.lossy = true
	case "google.protobuf.Any":
		t.lossy = t.lossy || strings.Contains(m.Get(m.Descriptor().Fields().Get(0)).String(), "/")
	case "google.protobuf.Value":
		t.lossy = t.lossy || m.WhichOneof(m.Descriptor().Oneofs().Get(0)) == nil
	case "google.protobuf.FieldMask":
		t.differs = true
	}
	for f, v := range m.Range {
		t.reordered = t.reordered || f.IsExtension() || f.ContainingOneof() != nil && !f.ContainingOneof().IsSynthetic()
		if f.Enum() != nil && f.Enum().Name() == "NullValue" {
			t.differs = true // it is null even if it is unset, or has another number
		}
		t.addValue(v)
	}
}

func (t *traits) addValue(v protoreflect.Value) {
	switch x := v.Interface().(type) {
	case protoreflect.Message:
		t.add(x)
	case protoreflect.List:
		for i := range x.Len() {
			t.addValue(x.Get(i))
		}
	case protoreflect.Map:
		for _, element := range x.Range {
			t.addValue(element)
		}
	case float32, float64:
		t.reordered = t.reordered || math.IsNaN(v.Float()) // it has many encodings
	}
}

func (c *referee) report(least int) {
	c.t.Logf("%d with the same JSON, %d equal, %d with the same bytes, %d from protojson", c.same, c.equal, c.identical, c.standard)
	if min(c.same, c.equal, c.identical, c.standard) < least {
		c.t.Error("too few values were compared")
	}
}

func TestRoundTrip(t *testing.T) {
	schemas := maps.Clone(variedSchemas)
	delete(schemas, "imitation") // its Value has the same JSON for different messages
	for name, text := range schemas {
		t.Run(name, func(t *testing.T) {
			c, r := referee{t: t}, fixture.Rand(0)
			c.use(text)
			for range fixture.Size(1000, 4000) {
				c.check("\x00" + string(randomFields(r, c.e.decoder)))
			}
			c.report(fixture.Size(75, 300))
		})
	}
}

// randomSchema returns messages that refer to each other, with fields of all kinds in any order.
func randomSchema(r *rand.Rand) string {
	types := strings.Fields(`double float int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64 bool E string bytes
		M N M N google.protobuf.Timestamp google.protobuf.Duration google.protobuf.ListValue google.protobuf.FloatValue
		google.protobuf.BytesValue google.protobuf.UInt64Value google.protobuf.Struct google.type.Date`)
	const packable = 14
	text, _, _ := strings.Cut(holder(""), "message M")
	labels := []string{"", "", "optional", "repeated", "map", "oneof"}
	if r.IntN(2) == 0 {
		text, labels = strings.Replace(text, "proto3", "proto2", 1), labels[2:]
	}
	for _, name := range []string{"M", "N"} {
		text += "message " + name + " {"
		for _, n := range r.Perm(20)[:1+r.IntN(8)] {
			kind := r.IntN(len(types))
			declaration := fmt.Sprintf("%s field_%d = %d", types[kind], n, n+1)
			switch label := pick(r, labels...); {
			case label == "map":
				text += fmt.Sprintf("map<%s, %s> map_%d = %d;", pick(r, "string", "bool", "sint64", "fixed32"), types[kind], n, n+1)
			case label == "oneof":
				text += fmt.Sprintf("oneof o%d { %s; bool rival_%d = %d; }", n, declaration, n, n+100)
			case label == "repeated" && kind < packable:
				text += "repeated " + declaration + pick(r, ";", " [packed = true];", " [packed = false];")
			default:
				text += label + " " + declaration + pick(r, ";", fmt.Sprintf(` [json_name = "j%d"];`, n))
			}
		}
		text += "}"
	}
	return text + "enum E { Z = 0; TWO = 2; LOW = -1; }"
}

func TestRoundTripWithRandomSchemas(t *testing.T) {
	c, r := referee{t: t}, fixture.Rand(0)
	for range fixture.Size(25, 100) {
		c.use(randomSchema(r))
		for range 150 {
			c.check("\x00" + string(randomFields(r, c.e.decoder)))
		}
	}
	c.report(fixture.Size(250, 1000))
}

func TestEncodeImitationsWithoutPanic(t *testing.T) {
	c, r := referee{t: t, e: mustEncoder(t, newSchema(variedSchemas["imitation"]))}, fixture.Rand(0)
	for range 1000 {
		if text, message, err := c.decode("\x00" + string(randomFields(r, c.e.decoder))); err == nil {
			encodeJSON(t, c.e, text, message)
		}
	}
}
