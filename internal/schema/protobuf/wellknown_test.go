package protobuf

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/timestamppb"
	"pgregory.net/rapid"

	"klogfs/internal/test/fixture"
)

// holder returns a schema whose first message has one field v.
func holder(typeName string) string {
	return proto3 + `import "google/protobuf/timestamp.proto"; import "google/protobuf/duration.proto";
		import "google/protobuf/wrappers.proto"; import "google/protobuf/struct.proto"; import "google/protobuf/any.proto";
		import "google/protobuf/field_mask.proto"; import "google/type/date.proto"; import "google/type/timeofday.proto";
		import "google/type/decimal.proto"; import "google/type/money.proto"; import "confluent/type/decimal.proto";
		message M { ` + typeName + ` v = 1; } message N { int32 n = 1; }`
}

var wellKnownValues = []struct{ typeName, value, want string }{
	{"google.protobuf.Timestamp", `{}`, `"1970-01-01T00:00:00Z"`},
	{"google.protobuf.Timestamp", `{seconds:-62135596800 nanos:10000}`, `"0001-01-01T00:00:00.000010Z"`},
	{"google.protobuf.Timestamp", `{seconds:253402300800}`, `{"seconds":253402300800,"nanos":0}`},
	{"google.protobuf.Timestamp", `{nanos:-1}`, `{"seconds":0,"nanos":-1}`},
	{"google.protobuf.Duration", `{seconds:1 nanos:500000000}`, `"1.500s"`},
	{"google.protobuf.Duration", `{nanos:-1}`, `"-0.000000001s"`},
	{"google.protobuf.Duration", `{seconds:1 nanos:-1}`, `{"seconds":1,"nanos":-1}`},
	{"google.protobuf.Duration", `{seconds:-9223372036854775808}`, `{"seconds":-9223372036854775808,"nanos":0}`},
	{"google.protobuf.UInt64Value", `{value:7}`, `7`},
	{"google.protobuf.StringValue", `{}`, `""`},
	{"google.protobuf.BytesValue", `{value:"a"}`, `"YQ=="`},
	{
		"google.protobuf.Struct",
		`{fields{key:"b" value{list_value{values[{null_value:0},{number_value:1.5},{bool_value:false},{struct_value{}}]}}}
			fields{key:"a" value{string_value:"x"}}}`,
		`{"a":"x","b":[null,1.5,false,{}]}`,
	},
	{"google.protobuf.Value", `{}`, `{}`},
	{"google.protobuf.Value", `{number_value:inf}`, `{"number_value":"Infinity"}`},
	{"google.protobuf.FieldMask", `{paths:["a_b.c","d"]}`, `"a_b.c,d"`},
	{"google.protobuf.FieldMask", `{paths:"a,b"}`, `{"paths":["a,b"]}`},
	{"google.protobuf.Any", `{type_url:"x/y/N" value:"\x08\x01"}`, `{"@type":"x/y/N","n":1}`},
	{"google.protobuf.Any", `{type_url:"x/google.protobuf.Duration"}`, `{"@type":"x/google.protobuf.Duration","value":"0s"}`},
	{"google.protobuf.Any", `{type_url:"x/Other" value:"\x08\x01"}`, `{"@type":"x/Other","value":"CAE="}`},
	{"google.protobuf.Any", `{type_url:"x/N" value:"\x08"}`, `{"@type":"x/N","value":"CA=="}`},
	{"confluent.type.Decimal", `{value:"\xfb\x2e" precision:4 scale:2}`, `"-12.34"`},
	{"confluent.type.Decimal", `{value:"\x01" scale:99999}`, `{"value":"AQ==","precision":0,"scale":99999}`},
	{"google.type.Decimal", `{value:"-1.50e3"}`, `"-1.50e3"`},
	{"google.type.Decimal", `{value:"much"}`, `{"value":"much"}`},
	{"google.type.Date", `{year:2026 month:12 day:17}`, `"2026-12-17"`},
	{"google.type.Date", `{year:2026 month:2 day:30}`, `{"year":2026,"month":2,"day":30}`},
	{"google.type.Date", `{month:12 day:17}`, `{"year":0,"month":12,"day":17}`},
	{"google.type.TimeOfDay", `{hours:14}`, `"14:00:00"`},
	{"google.type.TimeOfDay", `{seconds:1 nanos:500000000}`, `"00:00:01.500"`},
	{"google.type.TimeOfDay", `{hours:24 minutes:1}`, `{"hours":24,"minutes":1,"seconds":0,"nanos":0}`},
	{"google.type.Money", `{currency_code:"EUR" units:3}`, `{"currency_code":"EUR","units":3,"nanos":0}`},
}

func TestWellKnown(t *testing.T) {
	for _, test := range wellKnownValues {
		text := holder(test.typeName)
		_, encode := compileStrictly(t, text)
		if got, want := run(t, newSchema(text), first(encode("v"+test.value))), `{"v":`+test.want+`}`; got != want {
			t.Errorf("%s %s:\n got %s\nwant %s", test.typeName, test.value, got, want)
		}
	}
}

func TestTimestampAgreesWithProtojson(t *testing.T) {
	s := newSchema(proto3 + `import "google/protobuf/timestamp.proto"; message M { google.protobuf.Timestamp v = 1; }`)
	fixture.Check(t, func(r *rapid.T) {
		unit := rapid.SampledFrom([]int32{1, 10, 1e3, 1e5, 1e6, 1e8}).Draw(r, "unit")
		v := &timestamppb.Timestamp{
			Seconds: rapid.Int64Range(firstSecond, lastSecond).Draw(r, "seconds"),
			Nanos:   rapid.Int32Range(0, 1e9/unit-1).Draw(r, "nanos") * unit,
		}
		if got, want := run(t, s, first(delimited(1, marshal(t, v)))), `{"v":`+protojson.Format(v)+`}`; got != want {
			r.Fatalf("got %s, want %s", got, want)
		}
	})
}

func TestWellKnownNameWithOtherFields(t *testing.T) {
	for _, test := range []struct{ message, data, want string }{
		{`Timestamp { string seconds = 1; int32 nanos = 2; }`, "", `{"seconds":"","nanos":0}`},
		{`Timestamp { repeated int64 seconds = 1; int32 nanos = 2; }`, "", `{"seconds":[],"nanos":0}`},
		{`Timestamp { int64 seconds = 1; int32 nanos = 2; }`, varint(3, 1), `{"seconds":0,"nanos":0,"@unknown":"GAE="}`},
		{`Duration { int64 seconds = 2; int32 nanos = 1; }`, "", `{"seconds":0,"nanos":0}`},
		{`Duration { int64 days = 1; int32 hours = 2; }`, "", `{"days":0,"hours":0}`},
		{`Any {}`, "", `{}`},
	} {
		if got := run(t, newSchema(proto3+"package google.protobuf; message "+test.message), first(test.data)); got != test.want {
			t.Errorf("%s: got %s, want %s", test.message, got, test.want)
		}
	}
}

func TestLargeNestedAnyIsUnpackedOnlyInPart(t *testing.T) {
	data := delimited(2, strings.Repeat("x", 1<<20))
	for range 20 {
		data = delimited(1, "/google.protobuf.Any") + delimited(2, data)
	}
	got := run(t, newSchema(holder("google.protobuf.Any")), first(delimited(1, data)))
	if n := strings.Count(got, `"@type"`); n != anyCopies+1 {
		t.Errorf("got %d levels: %.300s", n, got)
	}
}
