package protobuf

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
)

func mustEncoder(t testing.TB, s *schema.Schema) encoder {
	t.Helper()
	e, err := CompileEncoder(s)
	if err != nil {
		t.Fatal(err)
	}
	return e.(encoder)
}

func parseJSON(t testing.TB, text string) *value.Value {
	t.Helper()
	v, err := new(value.Parser).Parse([]byte(text))
	if err != nil {
		t.Fatalf("%.300s: %v", text, err)
	}
	return v
}

// encodeJSON checks that Encode keeps what is in dst.
func encodeJSON(t testing.TB, e encoder, text, message string) (string, error) {
	t.Helper()
	out, err := e.Encode([]byte("before"), parseJSON(t, text), schema.Variant{Message: message})
	payload, ok := strings.CutPrefix(string(out), "before")
	if !ok || err != nil && payload != "" {
		t.Fatalf("%.300s: got %q with error %v", text, out, err)
	}
	return payload, err
}

// rewrite returns what the decoder prints for an encoded value, or the error of the encoder.
func rewrite(t testing.TB, s *schema.Schema, text string) string {
	t.Helper()
	payload, err := encodeJSON(t, mustEncoder(t, s), text, "M")
	if err == nil {
		return run(t, s, schema.Payload{Data: []byte(payload)})
	} else if _, ok := errors.AsType[*value.PathError](err); !ok {
		t.Errorf("%.300s: the error has no path: %v", text, err)
	}
	return err.Error()
}

func TestEncodeWhatIsRendered(t *testing.T) {
	for _, test := range renderings {
		if test.name == "proto2" {
			test.want = strings.Replace(test.want, "{", `{"r":1,`, 1) // it is required
		}
		for _, text := range []string{test.schema, inBase64(t, test.schema)} {
			if got := rewrite(t, newSchema(text), test.want); got != test.want {
				t.Errorf("%s:\n got %s\nwant %s", test.name, got, test.want)
			}
		}
	}
	for _, test := range wellKnownValues {
		if want := `{"v":` + test.want + `}`; rewrite(t, newSchema(holder(test.typeName)), want) != want {
			t.Errorf("%s: got %s, want %s", test.typeName, rewrite(t, newSchema(holder(test.typeName)), want), want)
		}
	}
}

func TestEncodedBytes(t *testing.T) {
	const lists = `repeated int32 a = 1; repeated int32 b = 2 [packed = true]; repeated int32 c = 3 [packed = false];`
	long := strings.Repeat("x", 20000)
	for _, test := range []struct{ name, schema, value, want string }{
		{"defaults", scalars, `{"a":0,"c":0,"m":false,"n":"","o":"","d":null}`, ""},
		{"minus zero", scalars, `{"a":-0,"c":-0}`, "\x09\x00\x00\x00\x00\x00\x00\x00\x80"},
		{"Java's NaN", scalars, `{"b":"NaN","a":"NaN"}`, "\x09\x00\x00\x00\x00\x00\x00\xf8\x7f\x15\x00\x00\xc0\x7f"},
		{"integers", scalars, `{"c":1e2,"d":"-5","e":1.0,"f":"18446744073709551615"}`, varint(3, 100) + varint(4, -5) + varint(5, 1) + varint(6, -1)},
		{"long", proto3 + `message M { M m = 1; string s = 2; }`, `{"m":{"s":"` + long + `"}}`, delimited(1, delimited(2, long))},
		{"proto2 lists", `message M {` + lists + `}`, `{"a":[1],"b":[1],"c":[1]}`, varint(1, 1) + delimited(2, "\x01") + varint(3, 1)},
		{"proto3 lists", proto3 + `message M {` + lists + `}`, `{"a":[1],"b":[],"c":[1]}`, delimited(1, "\x01") + varint(3, 1)},
		{
			"edition lists", `edition = "2023"; message M { repeated int32 a = 1; repeated int32 b = 2 [features.repeated_field_encoding = EXPANDED]; }`,
			`{"a":[1],"b":[1]}`, delimited(1, "\x01") + varint(2, 1),
		},
		{
			"order", `message M { optional int32 z = 9; oneof o { int32 a = 1; int32 b = 7; } extensions 2 to 5; } extend M { repeated int32 x = 3 [packed = true]; }`,
			`{"@unknown":"MAE=","z":0,"[x]":[1],"b":null,"a":0}`, varint(1, 0) + delimited(3, "\x01") + varint(9, 0) + varint(6, 1),
		},
		{
			"names", proto3 + `message M { int32 a_b = 1; int32 c_d = 2 [json_name = "other"]; int32 e_f = 3 [json_name = "g"]; }`,
			`{"aB":1,"other":2,"eF":3}`, varint(1, 1) + varint(2, 2) + varint(3, 3),
		},
		{"printed names win", proto3 + `message M { int32 a = 1 [json_name = "b"]; int32 b = 2 [json_name = "a"]; }`, `{"a":1}`, varint(1, 1)},
		{"alias", proto3 + `message M { E e = 1; } enum E { option allow_alias = true; A = 0; B = 1; C = 1; }`, `{"e":"C"}`, varint(1, 1)},
		{"map", proto3 + `message M { map<int32, string> m = 1; }`, `{"m":{"0":""}}`, delimited(1, varint(1, 0), delimited(2))},
	} {
		for _, text := range []string{test.schema, inBase64(t, test.schema)} {
			if got, err := encodeJSON(t, mustEncoder(t, newSchema(text)), test.value, ""); got != "\x00"+test.want {
				t.Errorf("%s: got %.100q and %v, want %.100q", test.name, got, err, test.want)
			}
		}
	}
}

func TestEncodeRefuses(t *testing.T) {
	s := newSchema(proto3+`import "old"; message M { int32 order_id = 1; uint64 u = 2; float f = 3; string s = 4; bytes b = 5; E e = 6;
		oneof o { int32 x = 7; int32 y = 8; } repeated M list = 9; map<int32, bool> m = 10; Old old = 11; repeated int32 r = 12; }
		enum E { NEW = 0; PAID = 1; }`, "old", `message Old { required int32 id = 1; optional int32 a_b = 2; optional int32 a__b = 3; }`)
	for _, test := range [][2]string{
		{`[]`, `expected an object for message M, not an array`},
		{`{"list":[{},{"orderID":1}]}`, `field .list[1].orderID: message M has no such field; did you mean "order_id"?`},
		{`{"ordr_id":null}`, `field .ordr_id: message M has no such field; did you mean "order_id"?`},
		{`{"old":{"no\n":1}}`, `field .old["no\n"]: message Old has no such field; it has id, a_b, a__b`},
		{`{"old":{"id":1,"aB":1}}`, `field .old.aB: message Old has no such field; did you mean "a_b"?`},
		{`{"order_id":null,"orderId":1}`, `field .orderId: it is the same field as "order_id"; remove one`},
		{`{"y":0,"x":0}`, `field .y: "x" is set too, and both are in the oneof o; remove one`},
		{`{"old":{"id":null}}`, `field .old.id: it is missing, but message Old requires it`},
		{`{"e":"paid"}`, `field .e: expected one of NEW, PAID, not "paid"`},
		{`{"e":2147483648}`, `field .e: expected an integer from -2147483648 to 2147483647, not 2147483648`},
		{`{"order_id":1.5}`, `field .order_id: expected an integer from -2147483648 to 2147483647, not 1.5`},
		{`{"u":""}`, `field .u: expected an integer from 0 to 18446744073709551615, not ""`},
		{`{"u":-1}`, `field .u: expected an integer from 0 to 18446744073709551615, not -1`},
		{`{"u":18446744073709551616}`, `field .u: expected an integer from 0 to`},
		{`{"f":16777217}`, `field .f: 16777217 would be rounded`},
		{`{"s":1}`, `field .s: expected a string, not 1`},
		{`{"s":{"base64":"/w=="}}`, `field .s: expected a string in UTF-8`},
		{`{"b":"hello"}`, `field .b: expected bytes as a string in base64, not "hello"`},
		{`{"r":1}`, `field .r: expected an array, not 1`},
		{`{"r":[1,null]}`, `field .r[1]: expected an integer`},
		{`{"m":{"1":true,"01":true}}`, `field .m["01"]: expected a key that is an integer`},
		{`{"m":{"1":null}}`, `field .m["1"]: expected true or false, not null`},
		{`{"@unknown":"oA=="}`, `field .["@unknown"]: its bytes are not valid Protobuf fields`},
		{`{"@unknown":"CAE="}`, `field .["@unknown"]: it contains field 1, which this schema knows; set "order_id" instead`},
		{nest(50, "{}", func(s string) string { return `{"list":[` + s + `]}` }), `it couldn't be read back: it is nested more than 100 levels deep`},
		{`{"r":[` + strings.Repeat("0,", schema.MaxValues) + `0]}`, `it couldn't be read back: it has more than 524288 fields`},
		{`{"s":"` + strings.Repeat("x", schema.MaxPayload) + `"}`, `it has more than 16 MiB`},
	} {
		if got := rewrite(t, s, test[0]); !strings.HasPrefix(got, test[1]) {
			t.Errorf("%.100s:\n got %.300s\nwant %s", test[0], got, test[1])
		}
	}
	if _, err := mustEncoder(t, s).Encode(nil, parseJSON(t, "{}"), schema.Variant{Branches: []schema.Branch{{}}}); err == nil {
		t.Error("it takes branches")
	}
}

// TestEncodeWellKnown has the wanted message in Protobuf's text format, or the start of an error.
func TestEncodeWellKnown(t *testing.T) {
	for _, test := range [][3]string{
		{"google.protobuf.Timestamp", `"1970-01-01T01:00:01.5+01:00"`, `{seconds:1 nanos:500000000}`},
		{"google.protobuf.Timestamp", `"0000-01-01T00:00:00Z"`, `field .v: expected a time in the years 1 to 9999`},
		{"google.protobuf.Timestamp", `"1970-01-01 01:00:01.5+01"`, `{seconds:1 nanos:500000000}`},
		{"google.type.TimeOfDay", `"14:30"`, `{hours:14 minutes:30}`},
		{"google.type.Date", `"0044-03-15 BC"`, `field .v: expected a date in the years 1 to 9999`},
		{"google.type.Date", `"12026-01-01"`, `field .v: expected a date in the years 1 to 9999`},
		{"google.protobuf.Timestamp", `17`, `field .v: expected a time with a zone`},
		{"google.protobuf.Duration", `"-1.2500000000s"`, `{seconds:-1 nanos:-250000000}`},
		{"google.protobuf.Duration", `"0.0000000001s"`, `field .v: expected a duration`},
		{"google.protobuf.Duration", `"315576000001s"`, `field .v: expected a duration`},
		{"google.protobuf.Duration", `"1.s"`, `field .v: expected a duration`},
		{"google.protobuf.Duration", `1`, `field .v: expected a duration`},
		{"google.protobuf.Int64Value", `"7"`, `{value:7}`},
		{"google.protobuf.BoolValue", `false`, `{}`},
		{"google.protobuf.FieldMask", `"aB,c_d"`, `{paths:["aB","c_d"]}`},
		{"google.protobuf.FieldMask", `true`, `field .v: expected paths`},
		{"google.protobuf.Value", `null`, `{null_value:0}`},
		{"google.protobuf.Value", `"NaN"`, `{string_value:"NaN"}`},
		{"google.protobuf.Value", `{}`, `{struct_value{}}`},
		{"google.protobuf.Value", `{"number_value":"Infinity"}`, `{number_value:inf}`},
		{"google.protobuf.Value", `{"number_value":1}`, `{struct_value{fields{key:"number_value" value{number_value:1}}}}`},
		{"google.protobuf.Value", `{"a":[9007199254740993]}`, `field .v.a[0]: 9007199254740993 would be rounded`},
		{"google.protobuf.Struct", `{"@unknown":"SAE="}`, `{fields{key:"@unknown" value{string_value:"SAE="}}}`},
		{"google.protobuf.Any", `{"n":1,"@type":"x/N"}`, `{type_url:"x/N" value:"\x08\x01"}`},
		{"google.protobuf.Any", `{"@type":"x/google.protobuf.StringValue","value":"CAE="}`, `{type_url:"x/google.protobuf.StringValue" value:"\n\x04CAE="}`},
		{"google.protobuf.Any", `{"@type":"x/Other","n":1}`, `field .v: the schema and its imports have no message "Other"`},
		{"google.protobuf.Any", `{"@type":"x/N","n":true}`, `field .v.n: expected an integer`},
		{"google.protobuf.Any", `{"@type":"x/google.protobuf.Duration","seconds":1}`, `field .v: expected only "@type" and "value"`},
		{"confluent.type.Decimal", `-12.340`, `{value:"\xcf\xcc" precision:5 scale:3}`},
		{"confluent.type.Decimal", `"0"`, `{value:"\x00" precision:1}`},
		{"confluent.type.Decimal", `"1e-2001"`, `field .v: a decimal number has more than 2000 digits`},
		{"google.type.Decimal", `1.50`, `{value:"1.50"}`},
		{"google.type.Decimal", `"much"`, `field .v: expected a decimal number`},
		{"google.type.Date", `"2026-02-30"`, `field .v: expected a date`},
		{"google.type.TimeOfDay", `"23:59:60.5"`, `{hours:23 minutes:59 seconds:60 nanos:500000000}`},
		{"google.type.TimeOfDay", `"24:00:01"`, `field .v: expected a time of day`},
	} {
		text, want := holder(test[0]), test[2]
		got, err := encodeJSON(t, mustEncoder(t, newSchema(text)), `{"v":`+test[1]+`}`, "M")
		if want[0] == '{' {
			_, encode := compileStrictly(t, text)
			want = "\x00" + encode("v"+want)
		}
		if got != want && !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("%s %s: got %q and %v, want %q", test[0], test[1], got, err, want)
		}
	}
}

func TestEncodeUnknownFieldsOfWellKnownTypes(t *testing.T) {
	s, unknown := newSchema(holder("google.protobuf.Value")), varint(9, 1)
	for _, value := range []string{
		unknown, delimited(3, "x") + unknown, delimited(5, unknown), delimited(6, delimited(1, varint(4, 1)), unknown), varint(1, 5),
		delimited(5, delimited(1, delimited(1, "@unknown"), delimited(2, delimited(3, "SAE="))), delimited(1, delimited(1, "fields"), delimited(2, delimited(5)))),
	} {
		want := first(delimited(1, value))
		if got, err := encodeJSON(t, mustEncoder(t, s), run(t, s, want), "M"); got != string(want.Data) {
			t.Errorf("%s: got %q and %v, want %q", run(t, s, want), got, err, want.Data)
		}
	}
}

func TestEncodeLargestDecimal(t *testing.T) {
	s := newSchema(holder("confluent.type.Decimal"))
	digits := base64.StdEncoding.EncodeToString([]byte(strings.Repeat("\x7f", 1000)))
	want := rewrite(t, s, `{"v":{"value":"`+digits+`","scale":-2000}}`)
	if got := rewrite(t, s, want); got != want || !strings.HasSuffix(got, `000"}`) {
		t.Errorf("got %.100s, want %.100s", got, want)
	}
}

func BenchmarkEncode(b *testing.B) {
	e := mustEncoder(b, newSchema(orders))
	v := parseJSON(b, `{"id":"order-1234567","customer_id":987654,"created_at":"2026-12-17T14:00:00.123Z","status":"PAID",
		"items":[{"sku":"A-100","quantity":2,"price":9.99},{"sku":"B-200","quantity":1,"price":24.5}],"total":44.48,"currency":"EUR","gift":false}`)
	for name, variant := range map[string]schema.Variant{"named": {Message: "Order"}, "unnamed": {}} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			var out []byte
			for b.Loop() {
				var err error
				if out, err = e.Encode(out[:0], v, variant); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
