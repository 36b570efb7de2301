package registry

import (
	"fmt"
	"strings"
	"testing"

	"klogfs/internal/test/teststore"
	"klogfs/logstore"
)

const (
	asProtobuf = `,"schemaType":"PROTOBUF"`
	usesOrder  = `,"references":[{"name":"shop.Order","subject":"part","version":1}]`
)

// newWritableRig returns a registry that registers, on a store without topics.
func newWritableRig(t *testing.T, opts logstore.Options) *rig {
	r := &rig{T: t, dir: t.TempDir(), writable: true}
	teststore.Close(t, teststore.Open(t, r.dir, opts))
	r.open(teststore.WithoutTimers(opts))
	t.Cleanup(func() { r.set.Close() })
	return r
}

func register(subject, text, more string) string {
	return post("/subjects/"+subject+"/versions", text, more)
}

// record returns an Avro record with some fields.
func record(fields ...string) string {
	return `{"type":"record","name":"R","fields":[` + strings.Join(fields, ",") + `]}`
}

func code(number int) string { return fmt.Sprintf(`{"error_code":%d,`, number) }

// TestRegister: a schema has one ID in all spellings and subjects, and what is refused gets none.
func TestRegister(t *testing.T) {
	const spelled = `{"name":"shop.Order", "type":"record", "fields":[{"type":{"type":"long"},"name":"id"}]}`
	r := newWritableRig(t, logstore.Options{})
	r.check(
		"GET /subjects", `[]`,
		register("part", orderV1, ""), `"version":1,"id":1,`,
		post("/subjects/part/versions?normalize=true", spelled, ""), `"version":1,"id":1,`,
		register("copy", spelled, ""), `"subject":"copy","version":1,"id":1,`,
		register("bank", strings.Replace(orderV1, "shop", "bank", 1), ""), `"id":2,`,
		register("part", orderV2, ""), `"version":2,"id":3,`,
		register("whole", `["shop.Order"]`, usesOrder), `"id":4,`,
		register("last", `["shop.Order"]`, strings.Replace(usesOrder, ":1", ":-1", 1)), `"subject":"part","version":2}]`,

		register("bad", `["shop.Order"]`, ""), code(42201),
		register("bad", `["shop.Order"]`, strings.Replace(usesOrder, ":1", ":3", 1)), `version 3 of subject \"part\" not found`,
		register("bad", `{"type":"record"`, ""), code(42201),
		register("bad", "message {", asProtobuf), code(42201),
		register("bad", "{", `,"schemaType":"JSON"`), code(42201),
		register("bad", `"int"`, `,"schemaType":"XML"`), code(42201),
		register("bad", `"int"`, `,"version":2`), code(42201),
		register("bad", `"int"`, `,"id":9`), "not in the mode IMPORT",
		register("bad", `"int"`, `,"schemaTagsToAdd":[{}]`), "schemaTagsToAdd",
		register("bad", `"int"`, `,"metadata":7`), code(42201),
		register("bad", `"int"`, `,"guid":"00000000-0000-0000-0000-000000000001"`), "GUID",
		"POST /subjects/bad/versions {\"schema\":\"\xff\"}", "UTF-8",
		register("bad", `{"type":"int","doc":"`+strings.Repeat("x", 2<<20)+`"}`, ""), code(42209),
		register(":.eu:bad", `"int"`, ""), "only the default context",
		register("bad%0A", `"int"`, ""), code(42208),
		register("bad%FF", `"int"`, ""), code(42208),
		register(":.:", `"int"`, ""), code(42208),
		post("/subjects/part", `{"type":"record"`, ""), code(42201),
		post("/subjects/part", `"int"`, ""), code(40403),
		"POST /associations {}", code(42205),

		"GET /subjects?deleted=true", `["bank","copy","last","part","whole"]`,
		register("next", `"int"`, `,"schemaTagsToAdd":null`), `"id":6,`,
	)
}

// TestWrittenOut: an Avro schema with its references written out is the version that has these references.
func TestWrittenOut(t *testing.T) {
	const kind = `{"type":"enum","name":"Kind","namespace":"geo","aliases":["Sort"],"symbols":["A"]}`
	address := func(kind, doc string) string {
		return `{"type":"record","name":"geo.Address","doc":"` + doc + `","fields":[{"name":"kind","type":` + kind + "}]}"
	}
	order := func(first, second, third string) string {
		return record(`{"name":"a","type":`+first+"}", `{"name":"b","type":["null",`+second+`],"default":null}`,
			`{"name":"c","type":{"type":"array","items":`+third+"}}")
	}
	uses := func(name string) string {
		return `,"references":[{"name":"geo.` + name + `","subject":"` + name + `","version":1}]`
	}
	whole := order(kind, address(`"Kind"`, "d"), `"geo.Address"`)
	r := newWritableRig(t, logstore.Options{})
	r.check(
		register("Kind", kind, ""), `"id":1,`,
		register("Address", address(`"Kind"`, "d"), uses("Kind")), `"id":2,`,
		register("s", order(`"geo.Kind"`, `"geo.Address"`, `"geo.Address"`), uses("Address")), `"id":3,`,
		post("/subjects/s", whole, ""), `"version":1,"id":3,`,
		register("s", whole, ""), `"version":1,"id":3,`,
		post("/subjects/Address", address(strings.Replace(kind, `"namespace":"geo",`, "", 1), "d"), ""), `"id":2,`,
		"GET /subjects/s/versions", "[1]",

		post("/subjects/s", order(kind, address(`"Kind"`, "other"), `"geo.Address"`), ""), code(40403),
		post("/subjects/s", strings.Replace(whole, "Sort", "x.Sort", 1), ""), code(40403),
		post("/subjects/s", strings.ReplaceAll(whole, "geo", "gis"), ""), code(40403),
		register("other", whole, ""), `"id":4,`,

		// A version that has this very text keeps its ID.
		register("other", order(`"geo.Kind"`, `"geo.Address"`, `"geo.Address"`), uses("Address")), `"version":2,"id":3,`,
		post("/subjects/other", whole, ""), `"version":1,"id":4,`,
		register("other", whole, ""), `"version":1,"id":4,`,
	)
}

// TestSimilarSchemas: the namespace of an alias and the members of a oneof are more than spelling.
func TestSimilarSchemas(t *testing.T) {
	aliased := func(alias string) string { return `{"type":"fixed","name":"x.F","size":1,"aliases":["` + alias + `"]}` }
	const oneofs = `syntax = "proto3"; message M { oneof %s { int32 a = 1; } oneof %s { int32 b = 2; } }`
	r := newWritableRig(t, logstore.Options{})
	r.check(
		register("a", aliased("x.Old"), ""), `"id":1`,
		register("b", aliased("Old"), ""), `"id":1`,
		register("c", aliased("y.Old"), ""), `"id":2`,
		register("d", fmt.Sprintf(oneofs, "x", "y"), asProtobuf), `"id":3`,
		register("e", fmt.Sprintf(oneofs, "y", "x"), asProtobuf), `"id":4`,
	)
}

// TestRecords: the topic has Confluent's records, byte for byte in the keys.
func TestRecords(t *testing.T) {
	r := newWritableRig(t, logstore.Options{})
	r.check(
		register("a&b", ` { "type": "string" }`, `,"schemaType":"JSON"`), `"id":1`,
		`PUT /config {"compatibility":"FULL"}`, "FULL",
		`PUT /mode/a&b {"mode":"READWRITE"}`, "READWRITE",
		"DELETE /subjects/a&b", "[1]",
	)
	const want = `
{"keytype":"SCHEMA","subject":"a&b","version":1,"magic":1} {"subject":"a&b","version":1,"id":1,"schemaType":"JSON","schema":"{\"type\":\"string\"}","deleted":false}
{"keytype":"CONFIG","subject":null,"magic":0} {"compatibilityLevel":"FULL"}
{"keytype":"MODE","subject":"a&b","magic":0} {"mode":"READWRITE","subject":"a&b"}
{"keytype":"DELETE_SUBJECT","subject":"a&b","magic":0} {"subject":"a&b","version":1}
{"keytype":"MODE","subject":"a&b","magic":0} `
	if got := r.records(); got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}

// TestContracts: metadata and rules belong to a schema, and the next version inherits them.
func TestContracts(t *testing.T) {
	const metadata = `"metadata":{"properties":{"owner":"ana"}}`
	const rules = `"ruleSet":{"domainRules":[{"name":"n","kind":"CONDITION","type":"CEL","expr":"1 < 2"}]}`
	r := newWritableRig(t, logstore.Options{})
	r.check(
		register("s", orderV1, ""), `"id":1`,
		register("s", orderV1, ","+metadata+","+rules), `"version":2,"id":2`,
		register("s", orderV2, ""), metadata+","+rules,
		register("t", orderV2, ""), `"id":4`,
		register("u", orderV1, ","+metadata+","+rules), `"id":2`,
	)
	r.put(`{"keytype":"CONFIG","subject":null,"magic":0}`, `{"defaultRuleSet":{"domainRules":[]}}`)
	r.check(register("v", `"int"`, ""), "defaultRuleSet")
}

// TestRegisterProtobuf: a descriptor has the ID of its text. What a look-up ignores still makes a new version.
func TestRegisterProtobuf(t *testing.T) {
	file := func(option, more string) string {
		return `syntax = "proto3"; message M { map<string, M> by_name = 1` + option + `; optional int32 n = 2; ` + more + `}`
	}
	r := newWritableRig(t, logstore.Options{})
	r.check(register("s", file("", ""), asProtobuf), `"id":1`)
	_, descriptor := r.ask("GET /schemas/ids/1/schema?format=serialized")
	r.check(
		register("t", descriptor, asProtobuf), `"id":1`,
		register("s", file(" ", "\n"), asProtobuf), `"id":1`,
		register("s", file(" [deprecated = true]", ""), asProtobuf), `"version":2`,
		register("s", file(` [json_name = "ByName"]`, ""), asProtobuf), `"version":3`,
		register("s", file("", "reserved 3;"), asProtobuf), `"version":4`,
		register("s", file("", "")+"service S { rpc Get(M) returns (M); }", asProtobuf), `"version":5`,
		register("s", descriptor, asProtobuf), `"version":1`,
	)
}

// TestLevels tries each level with schemas that differ in the direction, and in the version that they disagree with.
func TestLevels(t *testing.T) {
	const a, b = `{"name":"a","type":"int"}`, `{"name":"b","type":"int"}`
	const optionalA, optionalB = `{"name":"a","type":"int","default":0}`, `{"name":"b","type":"int","default":0}`
	const c = `{"name":"c","type":"int"}`
	candidates := []string{
		record(a, optionalB, c), // needs a field that no version has
		record(a, b, c),
		record(a, b),      // needs a field that only version 2 has
		record(optionalB), // lacks a field that only version 1 needs
		`"string"`,
	}
	for level, want := range map[string]string{
		"NONE": "yyyyy", "BACKWARD": "nnyyn", "BACKWARD_TRANSITIVE": "nnnyn", "FORWARD": "yyyyn", "FORWARD_TRANSITIVE": "yyynn",
		"FULL": "nnyyn", "FULL_TRANSITIVE": "nnnnn",
	} {
		r := newWritableRig(t, logstore.Options{})
		r.check(fmt.Sprintf(`PUT /config {"compatibility":%q}`, strings.ToLower(level)), `{"compatibility":"`+level+`"}`)
		for i, text := range candidates {
			subject := fmt.Sprint(level, i)
			verdict, answer := `{"is_compatible":true}`, `"version":3`
			if want[i] == 'n' {
				verdict, answer = `{"is_compatible":false}`, code(409)
			}
			r.check(
				register(subject, record(a), ""), `"version":1`,
				register(subject, record(optionalA, optionalB), ""), `"version":2`,
				post("/compatibility/subjects/"+subject+"/versions", text, ""), verdict,
				register(subject, text, ""), answer,
			)
		}
	}
}

// TestCompatibility: a check changes nothing, and what klogfs can't judge needs the level NONE.
func TestCompatibility(t *testing.T) {
	const check = "/compatibility/subjects/s/versions/"
	const asJSON = `,"schemaType":"JSON"`
	choice := func(first int) string { // no branches of two choices fit, so all pairs are compared
		var branches []string
		for i := range 400 {
			branches = append(branches, fmt.Sprintf(`{"const":%d}`, first+i))
		}
		return `{"anyOf":[` + strings.Join(branches, ",") + "]}"
	}
	before, after := choice(0), choice(1000)
	r := newWritableRig(t, logstore.Options{})
	r.check(
		post(check+"latest?verbose=true", `"long"`, ""), `{"is_compatible":true,"messages":[]}`,
		post(check+"1", `"long"`, ""), code(40401),
		register("s", `"int"`, ""), `"id":1`,
		register("s", `"long"`, ""), `"id":2`,
		post(check+"1", `"int"`, ""), "true",
		post(check+"latest?verbose=True", `"int"`, ""), `false,"messages":["the new schema can't read version 2: `,
		post(check+"3", `"int"`, ""), code(40402),
		post(check+"1", `"none"`, ""), code(42201),
		`PUT /config/s {"compatibility":"FULL"}`, "FULL",
		post(check+"1?verbose=true", `"long"`, ""), "version 1 can't read the new schema",

		register("j", before, asJSON), `"id":3`,
		register("j", after, asJSON), "level to NONE",
		post("/compatibility/subjects/j/versions/1", after, asJSON), "level to NONE",
		`PUT /config/j {"compatibility":"NONE"}`, "NONE",
		register("j", after, asJSON), `"version":2,"id":4`,
	)
}

func TestConfig(t *testing.T) {
	r := newWritableRig(t, logstore.Options{})
	r.check(
		"GET /config", `{"compatibilityLevel":"BACKWARD"}`,
		`PUT /config {"compatibility":"SOME"}`, code(42203),
		`PUT /config {}`, code(42203),
		`PUT /config null`, code(42203),
		`PUT /config {"normalize":"yes"}`, code(42203),
		`PUT /config {"alias":"s"}`, code(42205),
		`PUT /config {"compatibility":"NONE","compatibilityGroup":"major"}`, "compatibilityGroup",
		`PUT /config {"compatibility":"FULL"}`, `{"compatibility":"FULL"}`,
		`PUT /config {"normalize":true}`, `{"normalize":true}`,
		"GET /config", `{"compatibilityLevel":"FULL","normalize":true}`,
		"GET /config/s", code(40408),
		"DELETE /config/s", code(40401),
		`PUT /config/s {"compatibility":"NONE"}`, "NONE",
		"DELETE /config/s", `{"compatibilityLevel":"NONE"}`,
		"GET /config/s?defaultToGlobal=true", "FULL",
		"DELETE /config", "FULL",
		"GET /config", `{"compatibilityLevel":"BACKWARD"}`,
		`PUT /config/nick {"alias":"s"}`, `{"alias":"s"}`,
		register("nick", `"int"`, ""), `"subject":"s"`,
	)
	r.put(`{"keytype":"CONFIG","subject":"s","magic":0}`, "null")
	r.check(`PUT /config/s {"compatibility":"NONE"}`, "NONE")
}

// TestDelete: a version is deleted in two steps, and not while another schema needs it.
func TestDelete(t *testing.T) {
	r := newWritableRig(t, logstore.Options{})
	r.check(
		register("part", orderV1, ""), `"id":1`,
		register("part", orderV2, ""), `"id":2`,
		register("whole", `["shop.Order"]`, usesOrder), `"id":3`,
		`PUT /config/part {"compatibility":"FULL"}`, "FULL",
		"DELETE /subjects/none", code(40401),
		"DELETE /subjects/part/versions/3", code(40402),
		"DELETE /subjects/part/versions/1", code(42206),
		"DELETE /subjects/part", code(42206),
		"DELETE /subjects/part?permanent=true", code(40405),
		"DELETE /subjects/part/versions/2?permanent=true", code(40407),
		"DELETE /subjects/part/versions/latest", "2",
		"DELETE /subjects/part/versions/2", code(40406),
		"GET /schemas/ids/2", `"id":2`,
		register("part", orderV2, ""), `"version":3,"id":2`,

		"DELETE /subjects/whole", "[1]",
		"DELETE /subjects/part", "[1,3]",
		"DELETE /subjects/part", code(40404),
		"GET /config/part", code(40408),
		register("other", `["shop.Order"]`, usesOrder), code(42201),
		"DELETE /subjects/part?permanent=true", code(42206),
		"DELETE /subjects/whole/versions/1?permanent=true", "1",
		"DELETE /subjects/part?permanent=true", "[1,2,3]",
		"GET /subjects?deleted=true", "[]",
		"GET /subjects/part/versions?deleted=true", code(40401),
		"GET /schemas/ids/2", code(40403),
		register("part", `"int"`, ""), `"version":1,"id":4`,
		"GET /subjects/part/versions?deleted=true", "[1]",
	)
}

// TestModes: an import takes IDs and versions as they are given, but replaces none.
func TestModes(t *testing.T) {
	r := newWritableRig(t, logstore.Options{})
	r.check(
		"GET /mode", `{"mode":"READWRITE"}`,
		"GET /mode/s", code(40409),
		`PUT /mode {"mode":"OPEN"}`, code(42204),
		register("old", `"int"`, ""), `"id":1`,
		`PUT /mode {"mode":"IMPORT"}`, "force=true",
		`PUT /mode/s {"mode":"IMPORT"}`, `{"mode":"IMPORT"}`,
		register("s", `"string"`, ""), "is in the mode IMPORT",
		register("s", `"string"`, `,"id":70,"version":5`), `"version":5,"id":70`,
		register("s", `"string"`, `,"id":70,"version":5`), `"version":5,"id":70`,
		register("s", `"bytes"`, `,"id":70`), "belongs to another schema",
		register("s", `"bytes"`, `,"id":71,"version":5`), "has the ID 70",
		register("s", `{"type":"int"}`, `,"id":1,"version":2`), `"version":2,"id":1`,
		register("s", `"null"`, `,"id":7`), `"version":6,"id":7`,
		"DELETE /mode/s", "IMPORT",
		register("new", `"long"`, ""), `"id":71`,

		`PUT /mode {"mode":"READONLY"}`, "READONLY",
		register("new", `"long"`, ""), `"id":71`,
		register("new", `"double"`, ""), code(42205),
		"DELETE /subjects/new", code(42205),
		`PUT /config {"compatibility":"NONE"}`, code(42205),
		`PUT /mode/new {"mode":"READWRITE"}`, "READWRITE",
		register("new", `"double"`, ""), `"id":72`,
		`PUT /mode {"mode":"READONLY_OVERRIDE"}`, "OVERRIDE",
		"DELETE /subjects/new", code(42205),

		`PUT /mode?force=true {"mode":"IMPORT"}`, "IMPORT",
		register("top", `"float"`, `,"id":2147483647,"version":2147483647`), `"id":2147483647`,
		"DELETE /mode", "IMPORT",
		register("top", `"double"`, ""), "highest possible version",
		register("more", `"boolean"`, ""), "highest possible ID",
	)
}
