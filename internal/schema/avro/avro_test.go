package avro

import (
	"encoding/hex"
	"fmt"
	"strings"
	"sync"
	"testing"

	"klogfs/internal/schema"
)

func compile(t testing.TB, text string, references ...string) schema.Decoder {
	t.Helper()
	d, err := Compile(newSchema(text, references...))
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func newSchema(text string, references ...string) *schema.Schema {
	s := &schema.Schema{Type: schema.Avro, Text: text}
	for i, r := range references {
		s.References = append(s.References, schema.Reference{Name: fmt.Sprint("ref", i), Text: r})
	}
	return s
}

// decode returns the JSON, or the error after "error: ".
func decode(d schema.Decoder, data []byte) string {
	p := schema.Payload{Data: data}
	w := schema.NewWriter(nil, p)
	if err := d.Decode(&w, p); err != nil {
		return "error: " + err.Error()
	}
	return string(w.B)
}

func unhex(t testing.TB, s string) []byte {
	t.Helper()
	b, err := hex.DecodeString(strings.ReplaceAll(s, " ", ""))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// record returns a record whose fields are named a, b and so on.
func record(name string, types ...string) string {
	var fields []string
	for i, t := range types {
		fields = append(fields, fmt.Sprintf(`{"name":"%c","type":%s}`, 'a'+i, t))
	}
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(fields, ","))
}

func array(items string) string { return `{"type":"array","items":` + items + `}` }

func mapOf(values string) string { return `{"type":"map","values":` + values + `}` }

func fixed(size int, more string) string {
	return fmt.Sprintf(`{"type":"fixed","name":"F","size":%d%s}`, size, more)
}

func typed(base, logical string) string {
	return fmt.Sprintf(`{"type":%q,"logicalType":%q}`, base, logical)
}

const (
	money = `{"type":"bytes","logicalType":"decimal","precision":30,"scale":2}`
	color = `{"type":"enum","name":"Color","symbols":["RED","GREEN"]}`
)

var (
	list       = record("List", `"int"`, `["null","List"]`)
	millis     = typed("long", "timestamp-millis")
	bigDecimal = "[" + typed("bytes", "big-decimal") + "]"
)

// The bytes of the order, and of most floats, decimals and times, were written by fastavro.
var decodeTests = []struct{ name, schema, hex, want string }{
	{"order", orderSchema, hex.EncodeToString([]byte(order)), orderJSON},
	{"null", `"null"`, "", `null`},
	{"booleans", array(`"boolean"`), "04 00 01 00", `[false,true]`},
	{"least int", `"int"`, "ffffffff0f", `-2147483648`},
	{"greatest long", `{"type":"long"}`, "feffffffffffffffff01", `9223372036854775807`},
	{"floats", array(`"float"`), "04 cdcccc3d 000080ff 00", `[0.1,"-Infinity"]`},
	{"doubles", array(`"double"`), "04 9a9999999999b93f 000000000000f87f 00", `[0.1,"NaN"]`},
	{"strings", array(`"string"`), "06 00 080a22c3a9 02ff 00", `["","\n\"é",{"base64":"/w=="}]`},
	{"bytes", array(`"bytes"`), "04 00 0400ff 00", `["","AP8="]`},
	{"bytes alone have no length", `"bytes"`, "0400ff", `"BAD/"`},
	{"no bytes alone", `{"type":"bytes"}`, "", `""`},
	{"a decimal alone has no length", money, "3039", `"123.45"`},
	{"fixed", fixed(2, ""), "00ff", `"AP8="`},
	{"empty fixed", `["null",` + fixed(0, "") + `]`, "02", `""`},
	{"enum", color, "02", `"GREEN"`},
	{"empty record", record("R"), "", `{}`},
	{"empty array and map", record("R", array(`"int"`), mapOf(`"int"`)), "00 00", `{"a":[],"b":{}}`},
	{"blocks", array(`"int"`), "02 02 0304 0406 00", `[1,2,3]`},
	{"nulls", array(`"null"`), "04 00", `[null,null]`},
	{"map", mapOf(`"int"`), "08 026202 02ff04 026106 0008 00", `{"":4,"a":3,"b":1,"` + "\uFFFD" + `":2}`},
	{"last of equal keys", mapOf(mapOf(`"int"`)), "04 0261 0202780200 0261 0202790400 00", `{"a":{"y":2}}`},
	{"equal keys in two branches", mapOf(`["int","string"]`), "04 0261 0002 0261 020278 00", `{"a":"x"}`},
	{"recursion", list, "02 02 04 00", `{"a":1,"b":{"a":2,"b":null}}`},

	{"null first", array(`["null",` + color + `]`), "04 00 0202 00", `[null,"GREEN"]`},
	{"null last", array(`["string","null"]`), "04 0000 02 00", `["",null]`},
	{"only null", `["null"]`, "00", `null`},
	{"long or timestamp", array(`["null","long",` + millis + `]`), "06 00 0202 0402 00", `[null,1,"1970-01-01T00:00:00.001Z"]`},
	{
		"records in a union", array("[" + record("A", `"long"`) + "," + record("B", millis) + "," + mapOf(`"int"`) + "]"),
		"06 0002 0202 040202610200 00", `[{"a":1},{"a":"1970-01-01T00:00:00.001Z"},{"a":1}]`,
	},

	{
		"decimals", array(money), "0c 043039 02fb 0200 020c 00 14e5db64e0ef5f9369500e 00",
		`["123.45","-0.05","0.00","0.12","0.00","-1234567890123456789012.34"]`,
	},
	{"decimals of 8 and 9 bytes", array(money), "04 108000000000000000 12008000000000000000 00", `["-92233720368547758.08","92233720368547758.08"]`},
	{"fixed decimal", fixed(8, `,"logicalType":"decimal","precision":18,"scale":3`), "fffffffffffffa24", `"-1.500"`},
	{"decimal without a scale", fixed(1, `,"logicalType":"decimal","precision":2`), "07", `"7"`},
	{"big-decimal", array(bigDecimal), "06 0008 04303906 0006 020c03 0006 020003 00", `["12.345","1200","0"]`},
	{"uuid as a string", typed("string", "uuid"), "0278", `"x"`},
	{"uuid", fixed(16, `,"logicalType":"uuid"`), "00112233445566778899aabbccddeeff", `"00112233-4455-6677-8899-aabbccddeeff"`},
	{"duration", fixed(12, `,"logicalType":"duration"`), "0e000000 03000000 b4ee3600", `"P1Y2M3DT1H0.052S"`},
	{"date", typed("int", "date"), "88c502", `"2026-12-17"`},
	{"date in the year 10000", typed("int", "date"), "c282e602", `2932897`},
	{"time-millis", array(typed("int", "time-millis")), "08 f6ad8830 00 01 80f0b252 00", `["14:00:00.123","00:00:00.000",-1,86400000]`},
	{"time-micros", typed("long", "time-micros"), "80e9a6c1f702", `"14:00:00.123456"`},
	{"timestamp-millis", millis, "f6edebc4d068", `"2026-12-17T14:00:00.123Z"`},
	{"timestamp-micros", typed("long", "timestamp-micros"), "80e9d2ea99b5b106", `"2026-12-17T14:00:00.123456Z"`},
	{"timestamp-nanos", typed("long", "timestamp-nanos"), "aa8ca6a1e8d187f231", `"2026-12-17T14:00:00.000000789Z"`},
	{"local-timestamp-millis", typed("long", "local-timestamp-millis"), "f6edebc4d068", `"2026-12-17T14:00:00.123"`},
	{"local-timestamp-micros", typed("long", "local-timestamp-micros"), "80e9d2ea99b5b106", `"2026-12-17T14:00:00.123456"`},
	{"local-timestamp-nanos", typed("long", "local-timestamp-nanos"), "01", `"1969-12-31T23:59:59.999999999"`},
	{"first timestamp", array(millis), "04 8180a3f0cda21c ffffa2f0cda21c 00", `[-62167219200001,"0000-01-01T00:00:00.000Z"]`},
	{"last timestamp", array(millis), "04 feeffea1fa9d73 80f0fea1fa9d73 00", `["9999-12-31T23:59:59.999Z",253402300800000]`},
	{"least long as a timestamp", millis, "ffffffffffffffffff01", `-9223372036854775808`},

	{"unknown logical type", typed("int", "age"), "02", `1`},
	{"logical type of another type", typed("long", "date"), "02", `1`},
	{"short uuid", fixed(1, `,"logicalType":"uuid"`), "00", `"AA=="`},
	{"decimal without a precision", typed("bytes", "decimal"), "00", `"AA=="`},
	{"scale above the precision", fixed(1, `,"logicalType":"decimal","precision":1,"scale":2`), "07", `"0.07"`},
	{"precision above the size", fixed(1, `,"logicalType":"decimal","precision":3`), "00", `"AA=="`},
	{"invalid default", record("R", `["null","int"],"default":"x","order":1,"aliases":2`), "00", `{"a":null}`},
	{"odd names", `{"type":"error","name":"1-é","namespace":null,"fields":[{"name":"a \"b\"","type":"int"}]}`, "02", `{"a \"b\"":1}`},
	{"name before its definition", record("R", `"Color"`, color), "00 02", `{"a":"RED","b":"GREEN"}`},
	{
		"namespaces", record("x.R", record("S", `"int"`), record("y.S", `"boolean"`), `"S"`, `{"type":"y.S"}`), "02 01 02 01",
		`{"a":{"a":1},"b":{"a":true},"c":{"a":1},"d":{"a":true}}`,
	},

	{"bytes left over", `"int"`, "02 00", "error: the value ends after 1 of 2 bytes"},
	{"short", list, "02 02 04", "error: field b.b: the data ends too early"},
	{"invalid boolean", `"boolean"`, "02", "error: invalid boolean 2"},
	{"large int", `"int"`, "8080808010", "error: invalid int 2147483648"},
	{"large long", `"long"`, "ffffffffffffffffff02", "error: invalid long: more than 64 bits"},
	{"negative length", `"string"`, "01", "error: invalid length -1"},
	{"enum index", color, "04", "error: invalid enum index 2"},
	{"union index", list, "02 01", "error: field b: invalid union index -1"},
	{"empty union", `[]`, "00", "error: invalid union index 0"},
	{"big-decimal without a scale", record("R", bigDecimal), "00 04 020c", "error: field a: invalid big-decimal"},
}

// TestDecode checks the JSON of each type. Bytes after the value are an error, because the schema is probably the wrong one. A
// time outside the years 0 to 9999 stays a number.
func TestDecode(t *testing.T) {
	for _, test := range decodeTests {
		t.Run(test.name, func(t *testing.T) {
			if got := decode(compile(t, test.schema), unhex(t, test.hex)); got != test.want {
				t.Errorf("got  %s\nwant %s", got, test.want)
			}
		})
	}
}

func TestReferences(t *testing.T) {
	a, b := record("x.A", `"int"`), record("x.B", `"A"`, `"Color"`)
	for _, test := range []struct{ name, schema, hex, want string }{
		{"indirect", record("R", `"x.B"`), "02 00", `{"a":{"a":{"a":1},"b":"RED"}}`},
		{"only a name", `"x.A"`, "02", `{"a":1}`},
		{"union of names", `["x.A","x.B"]`, "02 04 02", `{"a":{"a":2},"b":"GREEN"}`},
		{"defined again", record("R", a, `"x.A"`), "02 04", `{"a":{"a":1},"b":{"a":2}}`},
		{"defined differently", record("R", record("x.A", `"boolean"`), `"x.A"`), "01 00", `{"a":{"a":true},"b":{"a":false}}`},
		{"none used", `"int"`, "02", `1`},
	} {
		t.Run(test.name, func(t *testing.T) {
			d := compile(t, test.schema, a, color, b, record("Unused", `"Unknown"`))
			if got := decode(d, unhex(t, test.hex)); got != test.want {
				t.Errorf("got  %s\nwant %s", got, test.want)
			}
		})
	}
}

func TestInvalidSchemas(t *testing.T) {
	for _, test := range []struct {
		schema *schema.Schema
		want   string
	}{
		{newSchema(`{`), "invalid JSON: unexpected end of JSON input"},
		{newSchema(`"int"`, `[[]]`), `reference "ref0": a union contains a union`},
		{newSchema(record("R", `"Unknown"`)), `unknown type "Unknown"`},
		{newSchema(record("R", `{"type":"array"}`)), "field a: a type is missing, or is not a string, an object or an array"},
		{newSchema(record("")), `a type "record" has no name`},
		{newSchema(fixed(-1, "")), `fixed "F" has no valid size`},
		{newSchema(`{"type":"enum","name":"E"}`), `enum "E" has no symbols`},
		{newSchema(`{"type":"enum","name":"E","symbols":[1]}`), `enum "E" has a symbol that is not a string`},
		{newSchema(`{"type":"record","name":"R"}`), `record "R" has no fields`},
		{newSchema(`{"type":"record","name":"R","fields":[1]}`), `record "R" has a field without a name`},
		{newSchema(record("R", `"int","name":"b"`, `"int"`)), `record "R" has two fields named "b"`},
	} {
		if _, err := Compile(test.schema); err == nil || err.Error() != test.want {
			t.Errorf("%s: got error %v, want %s", test.schema.Text, err, test.want)
		}
	}
}

// TestReuse: a value has nothing of those that were decoded before it or at the same time.
func TestReuse(t *testing.T) {
	d := compile(t, record("R", mapOf(`"int"`), array(`"int"`)))
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			for i := range byte(26) {
				want := fmt.Sprintf(`{"a":{"%c":%d},"b":[%[2]d]}`, 'a'+i, i)
				if got := decode(d, []byte{2, 2, 'a' + i, 2 * i, 0, 2, 2 * i, 0}); got != want {
					t.Errorf("got %s, want %s", got, want)
				}
			}
		})
	}
	wg.Wait()
}
