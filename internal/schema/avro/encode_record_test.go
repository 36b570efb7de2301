package avro

import "testing"

func TestEncodeRecords(t *testing.T) {
	two := record("R", `"int"`, `"string"`)
	runEncodeTests(t, []encodeTest{
		{"any order", two, `{"b":"x","a":1}`, `{"a":1,"b":"x"}`},
		{"missing", array(two), `[{"a":1}]`, `error: field .[0].b: it is missing and has no default; expected a string`},
		{"missing and nullable", record("R", `["int","null"]`, `"null"`), `{}`, `{"a":null,"b":null}`},
		{"unknown", two, `{"a":1,"b":"x","z\n":1}`, `error: field .["z\n"]: the record "R" has no such field; remove it, or use a schema that has it`},
		{"other letter case", orderSchema, `{"ID":1}`, `error: field .ID: the record "shop.Order" has no such field; did you mean "id"?`},
		{"no object", two, `[]`, `error: expected an object for the record "R", not an array`},
		{"null is no default", record("R", `"int","default":1`), `{"a":null}`, `error: field .a: expected an integer, not null`},
		{"invalid default isn't needed", record("R", `"int","default":"x"`), `{"a":1}`, `{"a":1}`},
	})
}

func TestDefaults(t *testing.T) {
	const invalid = ""
	inner := record("S", `"int"`, `"string","default":"x"`, `["null","int"]`)
	for _, test := range []struct{ schema, text, want string }{
		{`"boolean"`, `true`, `true`},
		{`"long"`, `9007199254740993`, `9007199254740993`},
		{`"int"`, `1.0`, `1`},
		{`"float"`, `0.123456789012`, `0.12345679`},
		{`"double"`, `"-Infinity"`, `"-Infinity"`},
		{`"string"`, `"é"`, `"é"`},
		{`"bytes"`, `"\u0000ÿ"`, `"AP8="`},
		{fixed(2, ""), `"\u0000ÿ"`, `"AP8="`},
		{price, `"\u0004â"`, `"12.50"`},
		{millis, `1`, `"1970-01-01T00:00:00.001Z"`},
		{color, `"GREEN"`, `"GREEN"`},
		{array(`"int"`), `[1,2]`, `[1,2]`},
		{array(`"int"`), `[]`, `[]`},
		{mapOf(`["null","int"]`), `{"b":1,"a":null}`, `{"a":null,"b":1}`},
		{inner, `{"a":1}`, `{"a":1,"b":"x","c":null}`},
		{`["int","null"]`, `5`, `5`},
		{`["int","null"]`, `null`, `null`},
		{`["null",` + inner + `,"string"]`, `"x"`, `"x"`},

		{`"int"`, `2147483648`, invalid},
		{`"int"`, `1.5`, invalid},
		{`"int"`, `null`, invalid},
		{`"string"`, `true`, invalid},
		{`"string"`, `[]`, invalid},
		{`"bytes"`, `"€"`, invalid},
		{fixed(2, ""), `"a"`, invalid},
		{millis, `"1970-01-01T00:00:00Z"`, invalid},
		{color, `"BLUE"`, invalid},
		{array(`"int"`), `["x"]`, invalid},
		{mapOf(`"int"`), `{"a":"x"}`, invalid},
		{inner, `{}`, invalid},
		{`["null","int"]`, `"null"`, invalid},
		{`"R"`, `{}`, invalid},
	} {
		t.Run(test.text, func(t *testing.T) {
			want := `{"a":` + test.want + `}`
			if test.want == invalid {
				want = "error: field .a: it is missing, and its default in the schema is invalid; expected "
			}
			checkRewritten(t, newCodec(t, record("R", test.schema+`,"default":`+test.text)).rewrite(t, `{}`), want)
		})
	}
}
