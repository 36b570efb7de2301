package interop

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A schemaPair has two versions of a schema. Its name begins with their type.
type schemaPair struct{ name, old, new string }

// typePairs returns each pair of some types once, within the schema that wrap makes.
func typePairs(kind string, wrap func(string) string, types ...string) (pairs []schemaPair) {
	for i, first := range types {
		for _, second := range types[i+1:] {
			pairs = append(pairs, schemaPair{fmt.Sprintf("%s %s to %s", kind, first, second), wrap(first), wrap(second)})
		}
	}
	return pairs
}

func avroPairs() []schemaPair {
	record := func(attributes, fields string) string {
		return `{"type":"record",` + attributes + `,"fields":[` + fields + "]}"
	}
	fields := func(fields string) string { return record(`"name":"R"`, fields) }
	const a, b, next = `{"name":"a","type":"int"}`, `{"name":"b","type":"int"}`, `{"name":"next","type":["null","R"]}`
	types := map[string]string{
		"enum":        `{"type":"enum","name":"E","symbols":["A"]}`,
		"longEnum":    `{"type":"enum","name":"E","symbols":["B","A"]}`,
		"defaultEnum": `{"type":"enum","name":"E","symbols":["A"],"default":"A"}`,
		"otherEnum":   `{"type":"enum","name":"F","symbols":["A"]}`,
		"fixed":       `{"type":"fixed","name":"F","size":4}`,
		"longFixed":   `{"type":"fixed","name":"F","size":8}`,
		"ints":        `{"type":"array","items":"int"}`,
		"longs":       `{"type":"array","items":"long"}`,
		"intMap":      `{"type":"map","values":"int"}`,
		"longMap":     `{"type":"map","values":"long"}`,
		"nullable":    `["null","int"]`,
		"union":       `["string","long","null"]`,
		"date":        `{"type":"int","logicalType":"date"}`,
		"cents":       `{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}`,
		"mills":       `{"type":"bytes","logicalType":"decimal","precision":9,"scale":3}`,
		"moreCents":   `{"type":"bytes","logicalType":"decimal","precision":12,"scale":2}`,
		"named":       `["null",{"type":"enum","name":"n.E","symbols":["A"]},` + record(`"name":"n.S"`, a) + "]",
		"record":      record(`"name":"S"`, a),
		"longRecord":  record(`"name":"S"`, a+","+b),
	}
	names := slices.Sorted(maps.Keys(types))
	for name := range strings.FieldsSeq("null boolean int long float double string bytes") {
		types[name] = `"` + name + `"`
		names = append(names, name)
	}
	withType := func(name string) string { return fields(`{"name":"a","type":` + types[name] + "}") }
	return append(typePairs("AVRO", withType, names...), []schemaPair{
		{"AVRO documentation", fields(a), record(`"name":"R","doc":"new"`, a)},
		{"AVRO added field", fields(a), fields(a + "," + b)},
		{"AVRO added field with a default", fields(a), fields(a + `,{"name":"b","type":"int","default":1}`)},
		{"AVRO added nullable field", fields(a), fields(a + `,{"name":"b","type":["null","int"],"default":null}`)},
		{"AVRO added nullable field without a default", fields(a), fields(a + `,{"name":"b","type":["null","int"]}`)},
		{"AVRO added null without a default", fields(a), fields(a + `,{"name":"b","type":"null"}`)},
		{"AVRO alias in a namespace", fields(a), record(`"name":"n.S","aliases":["R"]`, a)},
		{"AVRO promotion with a default", fields(`{"name":"a","type":"int","default":1}`), fields(`{"name":"a","type":"long","default":1}`)},
		{"AVRO other type with a default", fields(a), fields(`{"name":"a","type":"string","default":""}`)},
		{"AVRO order", fields(a + "," + b), fields(b + "," + a)},
		{"AVRO renamed field", fields(a), fields(b)},
		{"AVRO alias of a field", fields(a), fields(`{"name":"b","type":"int","aliases":["a"]}`)},
		{"AVRO renamed record", fields(a), record(`"name":"S"`, a)},
		{"AVRO alias of a record", fields(a), record(`"name":"S","aliases":["R"]`, a)},
		{"AVRO namespace", fields(a), record(`"name":"R","namespace":"n"`, a)},
		{"AVRO recursion", fields(next), fields(next + "," + a)},
	}...)
}

// protobufGroups has the types that are written in the same way.
var protobufGroups = []string{
	"int32 int64 uint32 uint64 bool E F", "sint32 sint64", "fixed32 sfixed32", "fixed64 sfixed64", "string bytes",
	"float", "double", "A", "B", "map<string,int32>", "map<string,string>",
}

func protobufPairs() []schemaPair {
	m := func(body string) string { return `syntax = "proto3"; message M { ` + body + " }" }
	m2 := func(body string) string { return `syntax = "proto2"; message M { ` + body + " }" }
	oneof := func(name, fields string) string { return "oneof " + name + " { " + fields + "} " }
	withType := func(name string) string {
		return m(name+" a = 1;") + " enum E { X = 0; } enum F { Y = 0; } message A {} message B {}"
	}
	const a, b = "int32 a = 1; ", "int32 b = 2; "
	return append(typePairs("PROTOBUF", withType, strings.Fields(strings.Join(protobufGroups, " "))...), []schemaPair{
		{"PROTOBUF comment", m(a), "// new\n" + m(a)},
		{"PROTOBUF order", m(a + b), m(b + a)},
		{"PROTOBUF added field", m(a), m(a + b)},
		{"PROTOBUF reserved field", m(a + b), m(a + `reserved 2; reserved "b";`)},
		{"PROTOBUF renamed field", m(a), m("int32 z = 1;")},
		{"PROTOBUF new number", m(a), m("int32 a = 2;")},
		{"PROTOBUF swapped numbers", m(a + "string b = 2;"), m("int32 a = 2; string b = 1;")},
		{"PROTOBUF package", m(a), strings.Replace(m(a), ";", "; package p;", 1)},
		{"PROTOBUF added message", m(a), m(a) + " message N { " + a + "}"},
		{"PROTOBUF type in a nested message", m("N n = 1; message N { " + a + "}"), m("N n = 1; message N { string a = 1; }")},
		{"PROTOBUF added symbol", m(a) + " enum E { X = 0; }", m(a) + " enum E { X = 0; Y = 1; }"},
		{"PROTOBUF list of numbers", m(a), m("repeated " + a)},
		{"PROTOBUF list of optional numbers", m2("optional " + a), m2("repeated " + a)},
		{"PROTOBUF list of strings", m("string a = 1;"), m("repeated string a = 1;")},
		{"PROTOBUF added required field", m2("optional " + a), m2("optional " + a + "required " + b)},
		{"PROTOBUF newly required", m2("optional " + a), m2("required " + a)},
		{"PROTOBUF added to a oneof", m(oneof("o", a)), m(oneof("o", a+b))},
		{"PROTOBUF one moved to a oneof", m(a), m(oneof("o", a))},
		{"PROTOBUF two moved to a oneof", m(a + b), m(oneof("o", a+b))},
		{"PROTOBUF type in a oneof", m(oneof("o", a)), m(oneof("o", "string a = 1;"))},
	}...)
}

func jsonSchemaPairs() (pairs []schemaPair) {
	const a, b = `"a":{"type":"string"}`, `,"b":{"type":"integer"}`
	for model, additional := range map[string]string{"open": "true", "closed": "false"} {
		object := func(properties, required string) string {
			return fmt.Sprintf(`{"type":"object","properties":{%s},"required":[%s],"additionalProperties":%s}`, properties, required, additional)
		}
		changes := []schemaPair{
			{"description", object(a, ""), object(`"a":{"type":"string","description":"new"}`, "")},
			{"added property", object(a, ""), object(a+b, "")},
			{"added property for any value", object(a, ""), object(a+`,"b":{}`, "")},
			{"added required property", object(a, ""), object(a+b, `"b"`)},
			{"added required property with a default", object(a, ""), object(a+`,"b":{"type":"integer","default":1}`, `"b"`)},
			{"renamed property", object(a, ""), object(`"z":{"type":"string"}`, "")},
			{"newly required", object(a, ""), object(a, `"a"`)},
			{"opened", strings.Replace(object(a, ""), "true", "false", 1), strings.Replace(object(a, ""), "false", "true", 1)},
			{"type", object(a, ""), object(`"a":{"type":"integer"}`, "")},
			{"longer enum", object(`"a":{"enum":["x"]}`, ""), object(`"a":{"enum":["x","y"]}`, "")},
			{"number", object(`"a":{"type":"integer"}`, ""), object(`"a":{"type":"number"}`, "")},
			{"higher limit", object(`"a":{"type":"number","maximum":1}`, ""), object(`"a":{"type":"number","maximum":2}`, "")},
			{"added limit", object(a, ""), object(`"a":{"type":"string","maxLength":5}`, "")},
		}
		for place, outer := range map[string]string{
			"root":       "%s",
			"property":   `{"type":"object","properties":{"p":%s}}`,
			"items":      `{"type":"array","items":%s}`,
			"definition": `{"type":"object","properties":{"p":{"$ref":"#/definitions/d"}},"definitions":{"d":%s}}`,
			"nullable":   `{"oneOf":[{"type":"null"},%s]}`,
		} {
			wrap := func(inner string) string { // Apicurio knows a JSON Schema by its "$schema"
				return `{"$schema":"http://json-schema.org/draft-07/schema#",` + fmt.Sprintf(outer, inner)[1:]
			}
			for _, c := range changes {
				name := fmt.Sprintf("JSON %s %s: %s", model, place, c.name)
				pairs = append(pairs, schemaPair{name, wrap(c.old), wrap(c.new)})
			}
		}
	}
	return pairs
}
