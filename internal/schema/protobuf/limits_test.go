package protobuf

import (
	"encoding/base64"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"klogfs/internal/schema"
	"klogfs/internal/test/fixture"
)

// allocated returns how many megabytes f allocates, including garbage.
func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return (after.TotalAlloc - before.TotalAlloc) >> 20
}

// nest wraps a message n times.
func nest(n int, inner string, wrap func(string) string) string {
	for range n {
		inner = wrap(inner)
	}
	return inner
}

func TestHostileSchemas(t *testing.T) {
	fixture.Long(t)
	diamonds := newSchema(`import "0"; message M {}`)
	for i := range schema.MaxReferences {
		text := fmt.Sprintf(`import public "%d"; import public "%d";`, i+1, i+2)
		diamonds.References = append(diamonds.References, schema.Reference{Name: fmt.Sprint(i), Text: text})
	}
	descriptor := func(b string) *schema.Schema { return newSchema(base64.StdEncoding.EncodeToString([]byte(b))) }
	const tooLarge = "error: it has too many declarations"
	for _, test := range []struct {
		name   string
		schema *schema.Schema
		want   string
	}{
		{"nested messages", newSchema(strings.Repeat("message M {", 300_000)), "error: line 1: it is nested more than 64 levels deep"},
		{"nested option", newSchema("option (o) = {" + strings.Repeat("a<", 1<<20)), "error: line 1: it is nested more than 64 levels deep"},
		{"semicolons", newSchema(strings.Repeat(";", schema.MaxSize)), tooLarge},
		{"comments", newSchema(strings.Repeat("/**/", 1<<20)), tooLarge},
		{"many fields", newSchema("message M {" + repeat(40_000, "optional M f%d = %d;") + "}"), "{}"},
		{"many values", newSchema("message M {} enum E {" + repeat(60_000, "V%d = %d;") + "}"), "{}"},
		{
			"one name", newSchema(proto3 + "message M {" + strings.Repeat("optional M f = 1;", 40_000) + "}"),
			`error: line 1: field "f" is declared twice`,
		},
		{
			"long name", newSchema("message " + strings.Repeat("M", 1<<20) + "{" + repeat(40_000, "optional M f%d = %d;") + "}"),
			"error: the name that begins with",
		},
		{"long error", newSchema("message M { optional N " + strings.Repeat("f", 1000) + " = 1; }"), `error: type "N" is not defined`},
		{
			"many scopes", newSchema("import 'n'; package a"+strings.Repeat(".aa", 100)+"; message M {"+repeat(4000, "optional N f%d = %d;")+"}",
				"n", "message N {}"), "{}",
		},
		{"public imports", diamonds, "{}"},
		{"wide descriptor", descriptor(strings.Repeat(delimited(4), 1<<20)), tooLarge},
		{"deep features", descriptor(delimited(8, delimited(999, delimited(2, delimited(1, "features"), varint(2, 0)),
			delimited(8, strings.Repeat("a{", 1<<20))))), "error: it defines no message"},
		{"deep descriptor", descriptor(delimited(4, nest(1000, "", func(s string) string { return delimited(3, s) }))), tooLarge},
	} {
		t.Run(test.name, func(t *testing.T) {
			var got string
			size := allocated(func() { got = run(t, test.schema, first()) })
			if t.Logf("%d MB", size); !strings.HasPrefix(got, test.want) || size > 250 {
				t.Errorf("got %.300s with %d MB, want %s", got, size, test.want)
			}
		})
	}
}

func TestHostilePayloads(t *testing.T) {
	fixture.Long(t)
	d, err := Compile(newSchema(`import "google/protobuf/struct.proto"; import "google/protobuf/any.proto";
		message M { optional M m = 1; repeated M list = 2; repeated int32 numbers = 3; repeated fixed32 fixed = 4;
			optional google.protobuf.Value value = 5; repeated google.protobuf.Any any = 6; repeated Sparse sparse = 7;
			repeated Dense dense = 8; optional Choice choice = 9; repeated Link links = 11; map<int32, int32> map = 12;
			optional bytes bytes = 13; optional string string = 14; }
		message Link { optional Link l = 1; optional int32 n = 2; repeated int32 r = 3; }
		message Sparse {` + repeat(5000, "optional bool f%d = %d;") + `}
		message Dense {` + repeat(5000, "repeated bool f%d = %d;") + `}
		message Choice { oneof o {` + repeat(5000, "bool f%d = %d;") + `} }`))
	if err != nil {
		t.Fatal(err)
	}
	link := func(s string) string { return delimited(1, s) }
	object := func(s string) string { return delimited(5, delimited(1, delimited(2, s))) }
	inAny := func(s string) string { return delimited(6, delimited(1, "/M"), delimited(2, s)) }
	const tooMany, tooDeep = "it has more than 524288 fields and elements", "it is nested more than 100 levels deep"
	for _, test := range []struct{ name, data, want string }{
		{"empty messages", strings.Repeat(delimited(2), 4<<20), "it has more than 131072 messages"},
		{"packed", delimited(3, strings.Repeat("\x01", 15<<20)), tooMany},
		{"packed fixed", delimited(4, strings.Repeat("\xff", 15<<20)), tooMany},
		{"unknown fields", strings.Repeat(varint(15, 0), 1<<20), tooMany},
		{"values in Any", strings.Repeat(inAny(delimited(3, strings.Repeat("\x01", 1000))), 1000), tooMany},
		{"large oneof", delimited(9, strings.Repeat(varint(20001, 1), 100_000)), tooMany},
		{"unknown groups", strings.Repeat("\x53", 15<<20), tooDeep},
		{"deep", nest(5000, "", link), tooDeep},
		{"deepest", nest(schema.MaxDepth-2, "", link), ""}, // the last one has arrays
		{"one deeper", nest(schema.MaxDepth-1, "", link), tooDeep},
		{"deepest Struct", delimited(5, nest(schema.MaxDepth-1, varint(4, 1), object)), ""},
		{"deeper Struct", delimited(5, nest(schema.MaxDepth, varint(4, 1), object)), tooDeep},
		{"deep Any", nest(60, "", inAny), tooDeep},
		{"long text", strings.Repeat(delimited(8), 1000), "its JSON is longer than 577792 bytes"},
		{"control characters", delimited(14, strings.Repeat("\x01", 15<<20)), "its JSON is longer than 33554432 bytes"},
		{"unset fields", strings.Repeat(delimited(7), maxMessages-1), ""},
		{"most numbers", delimited(3, strings.Repeat("\x01", schema.MaxValues-1)), ""},
		{"most lists", strings.Repeat(delimited(11, varint(2, 1), varint(3, 1), varint(3, 1)), maxMessages-1), ""},
		{"large Any", nest(10, delimited(13, strings.Repeat("x", 15<<20)), inAny), ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			p, got := first(test.data), ""
			w := schema.NewWriter(nil, p)
			size := allocated(func() {
				if err := d.Decode(&w, p); err != nil {
					got = err.Error()
				}
			})
			if t.Logf("%d MB", size); got != test.want || size > 150 {
				t.Errorf("got error %q with %d MB, want %q", got, size, test.want)
			}
		})
	}
}
