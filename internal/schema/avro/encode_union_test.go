package avro

import (
	"strings"
	"testing"

	"klogfs/internal/schema"
)

func union(branches ...string) string { return "[" + strings.Join(branches, ",") + "]" }

var events = union(record("shop.Opened", `"string"`), record("shop.Closed", `"string"`))

func TestEncodeUnions(t *testing.T) {
	short, longer := record("A", `"int"`), record("B", `"int"`, `"int","default":0`)
	different := union(record("A", `"int"`), record("B", `"int"`, `"string"`), `"null"`)
	nullableMaps := union(`"null"`, mapOf(mapOf(`"int"`)))
	runEncodeTests(t, []encodeTest{
		{"full and short tags", array(events), `[{"shop.Closed":{"a":"x"}},{"Opened":{"a":"y"}}]`, `[{"a":"x"},{"a":"y"}] .[0]=shop.Closed .[1]=shop.Opened`},
		{"short tag isn't unique", union(record("x.A", `"int"`), record("y.A", `"int"`)), `{"A":{"a":1}}`, `error: field .A: the record "x.A" has no such field`},
		{"full name before short one", union(record("x.A"), record("A")), `{"A":{}}`, `{} .=A`},
		{"type twice", array(union(`"long"`, millis)), `[{"long":1},{"long#2":1}]`, `[1,"1970-01-01T00:00:00.001Z"] .[0]=long .[1]=long#2`},
		{"first exact number", array(`["int","float","double"]`), `[1,0.5,16777217.5,-0,"NaN"]`, `[1,0.5,16777217.5,-0.0,"NaN"] .[1]=float .[2]=double .[3]=float .[4]=float`},
		{"number or time", union(`"int"`, millis), `1`, `error: 1 fits the branches "int", "long"`},
		{"string or NaN", `["double","string"]`, `"NaN"`, `error: "NaN" fits the branches`},
		{"only one takes the string", union(color, millis), `"RED"`, `"RED" .=Color`},
		{"different kinds", array(`["null","boolean","long","string",` + array(`"int"`) + `]`), `[null,true,1,"a",{"base64":"/w=="},[]]`, `[null,true,1,"a",{"base64":"/w=="},[]]`},
		{"different fields", array(different), `[{"a":1},{"a":1,"b":"x"}]`, `[{"a":1},{"a":1,"b":"x"}]`},
		{"different types of fields", array(union(short, record("B", `"string"`))), `[{"a":1},{"a":"x"}]`, `[{"a":1},{"a":"x"}]`},
		{"different symbols", union(record("A", color), record("B", `{"type":"enum","name":"E","symbols":["X"]}`)), `{"a":"X"}`, `{"a":"X"}`},
		{"defaults don't decide", union(short, longer), `{"a":1}`, `error: an object fits the branches "A", "B"`},
		{"invalid defaults don't decide", union(short, record("B", `"int"`, `"int","default":"x"`)), `{"a":1}`, `error: an object fits the branches`},
		{"only the shorter is in doubt", array(union(short, longer)), `[{"A":{"a":1}},{"a":1,"b":2}]`, `[{"a":1},{"a":1,"b":2}] .[0]=A`},
		{"inner doubt doesn't decide", union(record("A", `["string","bytes"]`), record("B", `"string"`)), `{"a":""}`, `error: an object fits the branches "A", "B"`},
		{"inner doubt", union(record("A", `["string","bytes"]`), record("B", `"int"`)), `{"a":""}`, `error: field .a: "" fits the branches`},
		{"nullable map", nullableMaps, `{"x":{}}`, `{"x":{}}`},
		{"tag or key", nullableMaps, `{"map":{}}`, `error: "map" may be the tag of a branch, or a name in the branch "map"`},
		{"tag and key", nullableMaps, `{"map":{"map":{}}}`, `{"map":{}} .=map`},

		{"error of the only branch", record("R", union(`"null"`, longer)), `{"a":{"a":"x"}}`, `error: field .a.a: expected an integer, not "x"`},
		{"wrong kind for the only branch", union(`"null"`, millis), `true`, `error: expected a time with a zone`},
		{"wrong kind for all", different, `1`, `error: expected one of the types "A", "B", "null", not 1`},
		{"empty union", `[]`, `1`, `error: expected one of the types`},
		{"error within a tag", events, `{"shop.Closed":{"a":1}}`, `error: field .["shop.Closed"].a: expected a string, not 1`},
		{"closest record", different, `{"a":1,"b":2}`, `error: field .b: expected a string, not 2 (the closest branch is "B")`},
		{"most progress", union(record("A", color, `"int"`), record("B", `"int"`, `"int"`)), `{"a":1,"b":"x"}`, `error: field .b: expected an integer, not "x" (the closest branch is "B")`},
		{"widest number", `["int","long"]`, `1e30`, `error: expected an integer from -9223372036854775808`},
	})
}

func TestEncodeWithBranches(t *testing.T) {
	const advice = `; correct or remove it in "branches"`
	c := newCodec(t, record("R", array(events)+`,"default":[]`, mapOf(`["string","bytes"]`)+`,"default":{}`))
	for _, test := range []struct{ name, text, branches, want string }{
		{"element", `{"a":[{"Opened":{"a":"x"}},{"a":"y"}]}`, ".a[1]=shop.Closed", `{"a":[{"a":"x"},{"a":"y"}],"b":{}} .a[0]=shop.Opened .a[1]=shop.Closed`},
		{
			"keys", `{"b":{"x \"]":"","":"","é":""}}`, `.b["x \"]"]=bytes,.b[""]=string,.b["\u00e9"]=bytes`,
			`{"a":[],"b":{"":"","x \"]":"","é":""}} .b[""]=string .b["x \"]"]=bytes .b["é"]=bytes`,
		},
		{"must be bare", `{"b":{"k":{"bytes":""}}}`, ".b.k=bytes", `error: field .b.k: expected bytes as a string in base64, not an object ("branches" demands "bytes")`},
		{"no branch", `{"b":{"k":""}}`, ".b.k=int", `error: field .b.k: the union has no branch "int", only "string", "bytes"` + advice},
		{"removed element", `{"a":[]}`, ".a[0]=shop.Closed", `error: the branch for ".a[0]": the value has nothing at this path` + advice},
		{"no union", `{}`, ".=R", `error: the branch for ".": the schema has no union at this path` + advice},
		{"twice", `{"b":{"k":""}}`, `.b.k=bytes,.b["k"]=string`, `error: the branch for ".b[\"k\"]": another entry has the same path` + advice},
	} {
		t.Run(test.name, func(t *testing.T) {
			var branches []schema.Branch
			for entry := range strings.SplitSeq(test.branches, ",") {
				path, name, _ := strings.Cut(entry, "=")
				branches = append(branches, schema.Branch{Path: path, Name: name})
			}
			checkRewritten(t, c.rewrite(t, test.text, branches...), test.want)
		})
	}
	for _, path := range []string{"", "a", "..", ".a.", ".a[", ".a[-1]", ".a[x]", `.["a`, `.["a\`, `.["a"`, `.["\x"]`, ".[0]", ".a[0]x", ".a.a"} {
		got := c.rewrite(t, `{"a":[{"a":"x"}]}`, schema.Branch{Path: path, Name: "Opened"})
		if !strings.Contains(got, "the value has nothing at this path") {
			t.Errorf("%q: got %s", path, got)
		}
	}
}
