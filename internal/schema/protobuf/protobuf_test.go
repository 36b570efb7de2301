package protobuf

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"klogfs/internal/schema"
)

const proto3 = `syntax = "proto3";`

// newSchema takes the names and texts of references in turn.
func newSchema(text string, references ...string) *schema.Schema {
	s := &schema.Schema{Type: schema.Protobuf, Text: text}
	for pair := range slices.Chunk(references, 2) {
		s.References = append(s.References, schema.Reference{Name: pair[0], Text: pair[1]})
	}
	return s
}

// run returns the JSON for a payload, or "error: " and the error of either step.
func run(t testing.TB, s *schema.Schema, p schema.Payload) string {
	t.Helper()
	d, err := Compile(s)
	w := schema.NewWriter([]byte("before"), p)
	if err == nil {
		err = d.Decode(&w, p)
	}
	if err != nil {
		if text := err.Error(); len(text) > maxError || strings.Contains(text, "proto:\u00a0") || text == errPanic.Error() {
			t.Errorf("bad error text %q", text)
		}
		return "error: " + err.Error()
	}
	out, ok := strings.CutPrefix(string(w.B), "before")
	if !ok || !json.Valid([]byte(out)) || strings.Contains(out, "\n") || w.Err() != nil {
		t.Errorf("not one line of JSON within the limit: %.300s", w.B)
	}
	return out
}

// first returns a payload of the first message type.
func first(fields ...string) schema.Payload {
	return schema.Payload{Data: []byte("\x00" + strings.Join(fields, ""))}
}

func varint(number protowire.Number, v int64) string {
	return string(protowire.AppendVarint(protowire.AppendTag(nil, number, protowire.VarintType), uint64(v)))
}

func delimited(number protowire.Number, content ...string) string {
	return string(protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), strings.Join(content, "")))
}

// compileStrictly compiles a text as protoc would, without this package's loader.
func compileStrictly(t testing.TB, text string) (protoreflect.FileDescriptor, func(textFormat string) string) {
	t.Helper()
	c := protocompile.Compiler{Resolver: protocompile.WithStandardImports(protocompile.ResolverFunc(
		func(path string) (protocompile.SearchResult, error) {
			if path == "test.proto" {
				return protocompile.SearchResult{Source: strings.NewReader(text)}, nil
			}
			f, err := builtin.Open("builtin/" + path)
			return protocompile.SearchResult{Source: f}, err
		}))}
	files, err := c.Compile(context.Background(), "test.proto")
	if err != nil {
		t.Fatal(err)
	}
	return files[0], func(textFormat string) string {
		m := dynamicpb.NewMessage(files[0].Messages().Get(0))
		err := prototext.UnmarshalOptions{Resolver: files.AsResolver(), AllowPartial: true}.Unmarshal([]byte(textFormat), m)
		if err != nil {
			t.Fatal(err)
		}
		return marshal(t, m)
	}
}

func marshal(t testing.TB, m proto.Message) string {
	t.Helper()
	b, err := proto.MarshalOptions{AllowPartial: true, Deterministic: true}.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func inBase64(t testing.TB, text string) string {
	t.Helper()
	file, _ := compileStrictly(t, text)
	return base64.StdEncoding.EncodeToString([]byte(marshal(t, protodesc.ToFileDescriptorProto(file))))
}

func repeat(n int, format string) string {
	var b strings.Builder
	for i := 1; i <= n; i++ {
		fmt.Fprintf(&b, format, i, i+20000)
	}
	return b.String()
}

const scalars = proto3 + `message M { double a = 1; float b = 2; int32 c = 3; int64 d = 4; uint32 e = 5; uint64 f = 6; sint32 g = 7;
	sint64 h = 8; fixed32 i = 9; fixed64 j = 10; sfixed32 k = 11; sfixed64 l = 12; bool m = 13; string n = 14; bytes o = 15; }`

var renderings = []struct{ name, schema, value, want string }{
	{"zero scalars", scalars, ``, `{"a":0.0,"b":0.0,"c":0,"d":0,"e":0,"f":0,"g":0,"h":0,"i":0,"j":0,"k":0,"l":0,"m":false,"n":"","o":""}`},
	{
		"scalars", scalars,
		`a:nan b:0.1 c:-1 d:-9223372036854775808 e:4294967295 f:18446744073709551615 g:-2 h:-3 i:4 j:5 k:-6 l:-7 m:true n:"é\n{" o:"\xff"`,
		`{"a":"NaN","b":0.1,"c":-1,"d":-9223372036854775808,"e":4294967295,"f":18446744073709551615,"g":-2,"h":-3,"i":4,"j":5,` +
			`"k":-6,"l":-7,"m":true,"n":"é\n{","o":"/w=="}`,
	},
	{
		"presence and order",
		proto3 + `message M { optional int32 z_z = 9; optional int32 b = 1; M m = 2; oneof o { int32 c = 3; string d = 4; }
			repeated int32 r = 5; map<string, M> p = 6; }`,
		`z_z:0 d:"" m{}`, `{"z_z":0,"m":{"r":[],"p":{}},"d":"","r":[],"p":{}}`,
	},
	{
		"many optional fields", proto3 + "message M {" + repeat(30, "optional int32 f%d = %d;") + "int32 last = 1; }",
		`f30:1 f2:0`, `{"f2":0,"f30":1,"last":0}`,
	},
	{
		"enums", proto3 + `message M { repeated E e = 1; } enum E { option allow_alias = true; A = 0; B = 1; ALIAS = 1; }`,
		`e:[A, ALIAS, 7, -1]`, `{"e":["A","B",7,-1]}`,
	},
	{
		"maps", proto3 + `message M { map<sint32, string> i = 1; map<uint64, bool> u = 2; map<bool, int32> b = 3; map<string, N> s = 4; } message N {}`,
		`i[{key:10},{key:-1},{key:9 value:"x"}] u[{key:18446744073709551615},{key:2}] b[{key:true},{}] s[{key:"b"},{key:"\""}]`,
		`{"i":{"-1":"","9":"x","10":""},"u":{"2":false,"18446744073709551615":false},"b":{"false":0,"true":0},"s":{"\"":{},"b":{}}}`,
	},
	{
		"proto2",
		`package p; message M { required int32 r = 1; optional int32 d = 2 [default = 5]; repeated group G = 3 { optional string s = 1; }
			extensions 10 to max; } extend M { optional int32 x = 10; repeated M unset = 12; } message N { extend M { repeated M y = 11; } }`,
		`G{s:"\xff"} G{} [p.x]:1 [p.N.y]{r:2}`, `{"g":[{"s":{"base64":"/w=="}},{}],"[p.x]":1,"[p.N.y]":[{"r":2,"g":[]}]}`,
	},
	{
		"edition",
		`edition = "2023"; option features.message_encoding = DELIMITED; message M { int32 a = 1;
			int32 b = 2 [features.field_presence = IMPLICIT]; int32 c = 3 [features = { field_presence: IMPLICIT }]; N n = 4;
			N o = 5 [features.message_encoding = LENGTH_PREFIXED]; map<int32, N> p = 6; }
			message N { E e = 1; } enum E { option features.enum_type = CLOSED; ONE = 1; }`,
		`n{e:ONE} o{e:ONE} p{key:1 value{e:ONE}}`, `{"b":0,"c":0,"n":{"e":"ONE"},"o":{"e":"ONE"},"p":{"1":{"e":"ONE"}}}`,
	},
	{
		"a field with the name of its type", proto3 + `package a.b; message M { Address Address = 1; b.Address c = 2; } message Address {}`,
		`Address{} c{}`, `{"Address":{},"c":{}}`,
	},
}

func TestRender(t *testing.T) {
	for _, test := range renderings {
		t.Run(test.name, func(t *testing.T) {
			_, encode := compileStrictly(t, test.schema)
			for _, text := range []string{test.schema, inBase64(t, test.schema)} {
				if got := run(t, newSchema(text), first(encode(test.value))); got != test.want {
					t.Errorf("schema %.20s\n got %s\nwant %s", text, got, test.want)
				}
			}
		})
	}
}

func TestWire(t *testing.T) {
	s := newSchema(proto3 + `message M { repeated int32 r = 1; N n = 2; oneof o { int32 a = 3; string b = 4; } map<int32, int32> m = 5; }
		message N { int32 x = 1; int32 y = 2; }`)
	for _, test := range []struct{ name, data, want string }{
		{"packed and not", varint(1, 1) + delimited(1, "\x02\x03"), `{"r":[1,2,3],"m":{}}`},
		{"merged", delimited(2, varint(1, 1)) + delimited(2, varint(2, 2)), `{"r":[],"n":{"x":1,"y":2},"m":{}}`},
		{"last of a oneof", delimited(4, "b") + varint(3, 1), `{"r":[],"a":1,"m":{}}`},
		{"unknown field and group", varint(9, 1) + "\x53\x08\x01\x54", `{"r":[],"m":{},"@unknown":"SAFTCAFU"}`},
		{"other wire type", varint(2, 1), `{"r":[],"m":{},"@unknown":"EAE="}`},
		{"truncated", delimited(2, "\x08"), "error: field 1 of message N is truncated or damaged"},
		{"truncated packed", delimited(1, "\x80"), "error: field 1 of message M is truncated or damaged"},
		{"field 0", "\x00\x00", "error: message M has a tag that is not valid"},
		{"stray end", "\x0c", "error: message M has a tag that is not valid"},
		{"open group", "\x53", "error: an unknown group has no end"},
		{"not UTF-8", delimited(4, "\xff"), "error: field M.b contains invalid UTF-8"},
		{"bad key", delimited(5, varint(1, 1), delimited(1)), "error: field 1 of message M.MEntry is neither its key nor its value"},
	} {
		if got := run(t, s, first(test.data)); got != test.want {
			t.Errorf("%s:\n got %s\nwant %s", test.name, got, test.want)
		}
	}
	got := run(t, newSchema(`message M { map<string, int32> m = 1; }`), first(delimited(1, delimited(1, "\xff"))))
	if want := "error: a key in message M.MEntry is not valid UTF-8"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestIndexes checks which message the indexes select. Java's and Python's serializers give different indexes to a nested
// message that is declared after a map field. klogfs takes Java's, unless only Python's message has all fields of the record.
func TestIndexes(t *testing.T) {
	const rest = `message C { int32 c = 1; } message D { int32 d = 1; } } enum E { Z = 0; } message B { int32 b = 1; }`
	text := proto3 + `message A { map<int32, int32> m = 1;` + rest
	written := proto3 + `message A { repeated .A.MEntry m = 1; message MEntry { option map_entry = true; int32 key = 1; int32 value = 2; }` + rest
	for _, test := range []struct{ name, schema, indexes, want string }{
		{"short", text, "\x00", `{"m":{}}`},
		{"long", text, "\x02\x00", `{"m":{}}`},
		{"second", text, "\x02\x02", `{"b":0}`},
		{"a map field doesn't count", text, "\x04\x00\x02", `{"d":0}`},
		{"a written entry counts", written, "\x04\x00\x02", `{"c":0}`},
		{"an entry in a descriptor counts", inBase64(t, text), "\x04\x00\x02", `{"c":0}`},
		{"a written entry makes a map", written, "\x00", `{"m":{}}`},
		{"without zigzag", text, "\x01\x01", `{"b":0}`},
		{"entry", written, "\x04\x00\x00", "error: the schema has no message with index 0"},
		{"too high", text, "\x02\x04", "error: the schema has no message with index 2"},
		{"negative", text, "\x02\x01", "error: its message indexes are not valid"},
		{"truncated", text, "\xfe\xff\xff\xff\x0f\x00", "error: its message indexes are not valid"},
		{"empty", text, "", "error: its message indexes are not valid"},
	} {
		for _, p := range []schema.Payload{{Data: []byte(test.indexes)}, {Header: []byte(test.indexes)}} {
			if got := run(t, newSchema(test.schema), p); got != test.want {
				t.Errorf("%s, %q: got %s, want %s", test.name, p, got, test.want)
			}
		}
	}
	// Python counts the entry, so its index 1 is C, and 2 is D.
	python := proto3 + `message A { map<int32, int32> m = 1; message C { string c = 2; } message D { int32 d = 1; } }`
	for data, want := range map[string]string{
		"\x04\x00\x02\x12\x01x": `{"c":"x"}`, "\x04\x00\x04\x08\x07": `{"d":7}`, "\x04\x00\x02\x08\x07": `{"d":7}`,
	} {
		if got := run(t, newSchema(python), schema.Payload{Data: []byte(data)}); got != want {
			t.Errorf("%q: got %s, want %s", data, got, want)
		}
	}
	if got := run(t, newSchema(text), schema.Payload{Header: []byte{2, 2}, Data: []byte(varint(1, 7))}); got != `{"b":7}` {
		t.Errorf("with a header: got %s", got)
	}
}

// TestSchemaInLatin1: such bytes do no harm in a comment, and an error at one names its line.
func TestSchemaInLatin1(t *testing.T) {
	for text, want := range map[string]string{
		proto3 + "message M {} // caf\xe9": "{}",
		"\"\\\xbb\"":                       "line 1: invalid escape sequence",
		"\"\\\xbb":                         "line 1: ",
	} {
		if got := run(t, newSchema(text), schema.Payload{Data: []byte{0}}); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func FuzzDecode(f *testing.F) {
	for _, test := range renderings {
		_, encode := compileStrictly(f, test.schema)
		f.Add(test.schema, first(encode(test.value)).Data)
		f.Add(inBase64(f, test.schema), first(encode(test.value)).Data)
	}
	for _, test := range wellKnownValues {
		_, encode := compileStrictly(f, holder(test.typeName))
		f.Add(holder(test.typeName), first(encode("v"+test.value)).Data)
	}
	f.Fuzz(func(t *testing.T, text string, data []byte) {
		s, p := newSchema(text, "self.proto", text), schema.Payload{Data: data}
		if once, again := run(t, s, p), run(t, s, p); once != again {
			t.Errorf("first %s, then %s", once, again)
		}
		if d, err := Compile(s); err == nil && len(data) > 0 && data[0] == 0 {
			compareWithLibrary(t, d.(*decoder), data[1:])
		}
	})
}

const orders = proto3 + `import "google/protobuf/timestamp.proto";
	message Order { string id = 1; int64 customer_id = 2; google.protobuf.Timestamp created_at = 3; Status status = 4;
		repeated Item items = 5; double total = 6; string currency = 7; bool gift = 8; }
	message Item { string sku = 1; int32 quantity = 2; double price = 3; }
	enum Status { NEW = 0; PAID = 1; }`

func BenchmarkDecode(b *testing.B) {
	_, encode := compileStrictly(b, orders)
	p := first(encode(`id:"order-1234567" customer_id:987654 created_at{seconds:1797516000 nanos:123000000} status:PAID
		items{sku:"A-100" quantity:2 price:9.99} items{sku:"B-200" quantity:1 price:24.5} total:44.48 currency:"EUR"`))
	d, err := Compile(newSchema(orders))
	if err != nil {
		b.Fatal(err)
	}
	b.ReportAllocs()
	for w := new(schema.Writer); b.Loop(); {
		*w = schema.NewWriter(w.B[:0], p)
		if err := d.Decode(w, p); err != nil {
			b.Fatal(err)
		}
	}
}
