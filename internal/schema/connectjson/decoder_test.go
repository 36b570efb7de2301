package connectjson

import (
	"fmt"
	"strings"
	"testing"

	"klogfs/internal/schema"
)

func envelope(s, payload string) string { return `{"schema":` + s + `,"payload":` + payload + "}" }

func named(base, name string) string { return fmt.Sprintf(`{"type":%q,"name":%q}`, base, name) }

func decimal(scale string) string {
	return `{"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"` + scale + `"}}`
}

func array(items string) string { return `{"type":"array","items":` + items + "}" }

func mapOf(keys, values string) string {
	return `{"type":"map","keys":` + keys + `,"values":` + values + "}"
}

// structOf returns a struct with the fields a, b and so on.
func structOf(fields ...string) string {
	for i, field := range fields {
		fields[i] = fmt.Sprintf(`{"field":"%c",%s`, 'a'+i, field[1:])
	}
	return `{"type":"struct","fields":[` + strings.Join(fields, ",") + "]}"
}

// decode returns the JSON with a ^ at each mark, "plain", or the error after "error: ".
func decode(d *Decoder, data string) string {
	w := schema.NewWriter(nil, schema.Payload{Data: []byte(data)})
	w.Marks = new(schema.Marks)
	switch err := d.Decode(&w, []byte(data)); {
	case err != nil:
		return "error: " + err.Error()
	case len(w.B) == 0:
		return "plain"
	}
	text := string(w.B)
	for i, at := range *w.Marks {
		text = text[:at+i] + "^" + text[at+i:]
	}
	return text
}

const (
	connect, debezium = "org.apache.kafka.connect.data.", "io.debezium.time."
	text, int32s      = `{"type":"string"}`, `{"type":"int32"}`
	variableScale     = `{"type":"struct","name":"io.debezium.data.VariableScaleDecimal","fields":[{"type":"int32","field":"scale"},{"type":"bytes","field":"value"}]}`
)

var decodeTests = []struct{ name, data, want string }{
	{"decimals", envelope(array(decimal("2")), `["BOI=","/w==",12.5,1.0E+2,12.505,null]`), `[^"12.50",^"-0.01",^"12.50",^"100.00",^"12.505",null]`},
	{"negative scale", envelope(array(decimal("-2")), `["AQ==",1E+2]`), `[^"100",^"100"]`},
	{"variable scale", envelope(array(variableScale), `[{"scale":2,"value":"BOI="},{"scale":9999,"value":"AQ=="}]`), `[^"12.50",{"scale":9999,"value":"AQ=="}]`},
	{"dates", envelope(array(named("int32", debezium+"Date")), `[20816,-1,2147483647]`), `[^"2026-12-29",^"1969-12-31",2147483647]`},
	{"times", envelope(array(named("int32", connect+"Time")), `[1,-1,86400000]`), `[^"00:00:00.001",-1,86400000]`},
	{"nano time", envelope(named("int64", debezium+"NanoTime"), `86399999999999`), `^"23:59:59.999999999"`},
	{"timestamps", envelope(array(named("int64", connect+"Timestamp")), `[-1,9223372036854775807]`), `[^"1969-12-31T23:59:59.999Z",9223372036854775807]`},
	{"local timestamp", envelope(named("int64", debezium+"MicroTimestamp"), `1`), `^"1970-01-01T00:00:00.000001"`},
	{"zoned", envelope(named("string", debezium+"ZonedTimestamp"), `"2026-12-17T14:00:00Z"`), `^"2026-12-17T14:00:00Z"`},
	{"name of another kind", envelope(named("int64", debezium+"Date"), `1`), `1`},
	{"floats", envelope(array(`{"type":"double"}`), `[1.0E-8,"NaN"]`), `[1.0E-8,^"NaN"]`},
	{"map", envelope(mapOf(text, decimal("1")), `{"\u00e9":"AQ=="}`), `{"é":^"0.1"}`},
	{"pairs", envelope(mapOf(named("int32", connect+"Date"), decimal("1")), `[[1,"AQ=="]]`), `[[^"1970-01-02",^"0.1"]]`},
	{"unknown and missing fields", envelope(structOf(text, decimal("0")), `{"z":[{"y":"BOI="}],"b":"AQ=="}`), `{"z":[{"y":"BOI="}],"b":^"1"}`},
	{"other order", "{\n \"payload\": [ \"AQ==\" ],\n \"schema\": " + array(decimal("0")) + "}\n", `[^"1"]`},
	{"payload in a default", envelope(`{"type":"string","default":{"a":{},"payload":1}}`, `"x"`), `"x"`},
	{"no schema", envelope("null", `{"a": 1}`), `{"a":1}`},
	{"no payload", envelope(text, "null"), `null`},
	{"neither", envelope("null", "null"), `null`},

	{"empty", "", "plain"},
	{"text", `the "payload"`, "plain"},
	{"other JSON", `{"payload":1,"id":2}`, "plain"},
	{"other schema", envelope(`"v1"`, "1"), "plain"},
	{"third field", envelope(text, `"x","id":1`), "plain"},

	{"cut off", envelope(text, `"x"`)[:30], "error: it isn't valid JSON"},
	{"unknown type", envelope(structOf(`{"type":"date"}`), "{}"), "error: its schema is invalid: field .fields[0].type: expected one of"},
	{"no scale", envelope(decimal("x"), "1"), "error: its schema is invalid: field .parameters: expected"},
	{"no items", envelope(`{"type":"array"}`, "[]"), "error: its schema is invalid: field .items: it is missing"},
	{"no base64", envelope(structOf(decimal("2"), decimal("2")), `{"a":"AQ==","b":"12.50"}`), `error: field .b: expected a decimal as a number or in base64, not "12.50"`},
	{"no integer", envelope(array(int32s), `["1"]`), `error: field .[0]: expected an integer`},
	{"no struct", envelope(structOf(), `[]`), `error: expected a value of the type struct, not an array`},
	{"no pair", envelope(mapOf(int32s, text), `[[1]]`), `error: field .[0]: expected a key and a value`},
	{"huge scale", envelope(decimal("999999999"), "1"), "error: the scale"},
	{"deep", envelope("null", strings.Repeat("[", 101)+strings.Repeat("]", 101)), "error: field "},
}

// The result is the same whether or not the cache has the schema.
func TestDecode(t *testing.T) {
	d := NewDecoder()
	for _, test := range decodeTests {
		got := decode(d, test.data)
		if got != test.want && (!strings.HasPrefix(test.want, "error: ") || !strings.HasPrefix(got, test.want)) {
			t.Errorf("%s:\n got %s\nwant %s", test.name, got, test.want)
		}
		if again := decode(d, test.data); again != got {
			t.Errorf("%s: got %s, and then %s", test.name, got, again)
		}
	}
}

func FuzzDecode(f *testing.F) {
	for _, test := range decodeTests {
		f.Add(test.data)
	}
	used := NewDecoder()
	f.Fuzz(func(t *testing.T, data string) {
		want := decode(NewDecoder(), data)
		for range 2 {
			if got := decode(used, data); got != want {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
	})
}
