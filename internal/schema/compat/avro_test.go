package compat

import (
	"fmt"
	"strings"
	"testing"

	"klogfs/internal/schema"
	"klogfs/internal/test/fixture"
)

func record(fields ...string) string { return namedRecord("R", fields...) }

func namedRecord(name string, fields ...string) string {
	return `{"type":"record","name":"` + name + `","fields":[` + strings.Join(fields, ",") + "]}"
}

func field(name, kind string) string { return `{"name":"` + name + `","type":` + kind + "}" }

func decimal(precision, scale int) string {
	return fmt.Sprintf(`{"type":"bytes","logicalType":"decimal","precision":%d,"scale":%d}`, precision, scale)
}

// Avro is judged by the specification's rules for resolving schemas.
func TestAvro(t *testing.T) {
	a := field("a", `"int"`)
	next := field("next", `["null","R"]`)
	uses := record(field("b", `"x.B"`), field("c", `"C"`))
	others := "@x.B " + namedRecord("x.B", field("a", `"x.A"`)) + "@C " + namedRecord("C", field("a", `"x.A"`))
	testChanges(t, schema.Avro, []change{
		{"documentation", record(a), record(field("a", `"int","doc":"the \"default\": none"`)), ok, ok},
		{"field with a default", record(a), record(a, field("b", `"int","default":1`)), ok, ok},
		{"field without a default", record(a), record(a, field("b", `"int"`)), "no: #.b: the writer lacks", ok},
		{"nullable field without a default", record(a), record(a, field("b", `["null","string"]`)), "no: #.b: the writer lacks", ok},
		{"the same in other words", record(a), record(a, field("b", `[{"type":"null"},"int"]`)), no, ok},
		{"nullable field with a bad default", record(a), record(a, field("b", `["null","int"],"default":"null"`)), "no: doesn't fit", ok},
		{"nullable field in a reference", `"R"@R ` + record(a), `"R"@R ` + record(a, field("b", `["null","int"]`)), no, ok},
		{"default that lacks a field", record(), record(field("b", namedRecord("S", a)+`,"default":{}`)), no, ok},
		{"default of a record", record(), record(field("b", namedRecord("S", a)+`,"default":{"a":1}`)), ok, ok},
		{"bad element of a default", record(), record(field("b", `{"type":"array","items":"int"},"default":["x"]`)), no, ok},
		{"text for a double", record(), record(field("b", `"double","default":""`)), no, ok},
		{"NaN", record(), record(field("b", `"double","default":"NaN"`)), ok, ok},
		{"precision", decimal(9, 2), decimal(12, 2), ok, "no: decimal(9,2) can't hold the writer's decimal(12,2)"},
		{"precision in a union", `["null",` + decimal(9, 2) + "]", `["null",` + decimal(12, 2) + "]", ok, no},
		{"scale", decimal(9, 2), decimal(12, 3), no, no},
		{"field and its alias", record(a, field("b", `"int"`)), record(field("b", `"int","aliases":["a"]`)), "no: matches both", no},
		{"field named default", record(field("default", `"int"`)), record(field("default", `"long"`)), ok, no},
		{"promotion", `"int"`, `"long"`, ok, no},
		{"union", `"string"`, `["null","string"]`, ok, no},
		{"alias", record(a), record(field("b", `"int","aliases":["a"]`)), ok, no},
		{"record's name", record(a), namedRecord("S", a), no, no},
		{"symbol", `{"type":"enum","name":"E","symbols":["A"]}`, `{"type":"enum","name":"E","symbols":["A","B"]}`, ok, `no: "B"`},
		{"recursion", record(a, next), record(next), ok, no},
		{"hyphen in a namespace", namedRecord("my-db.R", a), namedRecord("my-db.R"), ok, no},
		{"bad default", record(field("a", `"int","default":null`)), record(a), ok, ok},
		{"new field with a bad default", record(a), record(a, field("b", `"string","default":null`)), no, ok},
		{"type with a default", record(field("a", `"int","default":1`)), record(field("a", `"long","default":1`)), ok, "no: can't read the writer's long"},
		{"union with a default", record(), record(field("a", `["null","int"],"default":null`)), ok, ok},
		{"default within an array", `{"type":"array","items":` + record() + "}", `{"type":"array","items":` + record(field("a", `"int","default":1`)) + "}", ok, ok},
		{"reference", uses + "@x.A " + namedRecord("x.A", a) + others, uses + "@x.A " + namedRecord("x.A") + others, ok, "no: b.a.a"},
		{"reference under two names", `"R"@R ` + record(a) + "@S " + record(a), record(a), ok, ok},
	})
}

// Large schemas are judged, but not those in which too many types match each other.
func TestAvroLimits(t *testing.T) {
	ring := func(n int) string { // each record matches each of the other ring
		return repeat(n, `{"type":"record","name":"n<i>.R","fields":[{"name":"next","type":["null",`, "") + `"n0.R"` + strings.Repeat("]}]}", n)
	}
	wide := record(repeat(fixture.Size(100, 800), field("f<i>", namedRecord("R<i>", repeat(15, field("some_name_<i>", `"int"`), ","))), ","))
	chain := `"R300"@R0 ` + namedRecord("R0") + repeat(300, "@R<i+1> "+namedRecord("R<i+1>", field("a", `"R<i>"`)), "")
	twice := field("a", `"R<i>","default":{}`) + "," + field("b", `"R<i>","default":{}`)
	defaults := `"R60"@R0 ` + namedRecord("R0") + repeat(60, "@R<i+1> "+namedRecord("R<i+1>", twice), "")
	long := record(field(strings.Repeat("a", 1<<17), namedRecord("S", repeat(5000, field("f<i>", `"int"`), ","))))
	for _, c := range []struct{ reader, writer, want string }{
		{ring(150), ring(149), ok},
		{ring(601), ring(599), "unknown: too complex"},
		{long, " " + long, ok},
		{wide, " " + wide, ok},
		{defaults, " " + defaults, ok},
		{chain, " " + chain, ok},
	} {
		expect(t, parse(schema.Avro, c.reader), parse(schema.Avro, c.writer), c.want)
	}
}
