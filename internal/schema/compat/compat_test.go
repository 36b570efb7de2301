package compat

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"klogfs/internal/schema"
)

// A change has two versions of a schema, and the verdicts if the new one reads the old one, and the other way round.
// A verdict is ok, or begins with "no" or "unknown", which part of the text may follow after a colon.
type change struct{ name, old, new, backward, forward string }

const ok, no, unknown = "ok", "no", "unknown"

// parse reads a schema, which may be followed by references. Each begins with "@name ".
func parse(kind schema.Type, text string) *schema.Schema {
	parts := strings.Split(text, "@")
	s := &schema.Schema{Type: kind, Text: parts[0]}
	for _, part := range parts[1:] {
		name, text, _ := strings.Cut(part, " ")
		s.References = append(s.References, schema.Reference{Name: name, Text: text})
	}
	return s
}

func testChanges(t *testing.T, kind schema.Type, changes []change) {
	for _, c := range changes {
		t.Run(c.name, func(t *testing.T) {
			before, after := parse(kind, c.old), parse(kind, c.new)
			if err := errors.Join(Validate(before), Validate(after)); err != nil {
				t.Fatal(err)
			}
			expect(t, after, before, c.backward)
			expect(t, before, after, c.forward)
			expect(t, after, parse(kind, c.new), ok)
		})
	}
}

func expect(t *testing.T, reader, writer *schema.Schema, want string) {
	t.Helper()
	got := ok
	problems, err := Check(reader, writer)
	switch {
	case errors.Is(err, ErrCannotJudge) && problems == nil:
		got = unknown
	case err != nil:
		t.Fatal(problems, err)
	case len(problems) > 0:
		got = no
	}
	verdict, text, _ := strings.Cut(want, ": ")
	if got != verdict || !strings.Contains(fmt.Sprint(problems, err), text) {
		t.Errorf("reader %.200s\ngot %s %q %v\nwant %s", reader.Text, got, problems, err, want)
	}
}

// repeat joins n copies of format, with numbers in place of <i> and <i+1>.
func repeat(n int, format, separator string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = strings.NewReplacer("<i>", fmt.Sprint(i), "<i+1>", fmt.Sprint(i+1)).Replace(format)
	}
	return strings.Join(parts, separator)
}

// A schema of another type can't be read, even if it has the same text.
func TestChangedType(t *testing.T) {
	const text = `{"type":"string"}`
	expect(t, parse(schema.Avro, text), parse(schema.JSON, text), "no: has the type AVRO, and the writer's has JSON")
}

// A stored schema that doesn't parse is compatible only with itself.
func TestBadStoredSchema(t *testing.T) {
	for _, kind := range []schema.Type{schema.Avro, schema.Protobuf, schema.JSON, "XML"} {
		expect(t, parse(kind, "{"), parse(kind, "{"), ok)
		expect(t, parse(kind, "{"), parse(kind, "}"), unknown)
	}
}

// The error for a bad schema says where it is wrong.
func TestValidate(t *testing.T) {
	for _, c := range []struct {
		kind       schema.Type
		text, want string
	}{
		{"XML", "<a/>", `"XML" is not AVRO`},
		{schema.Protobuf, " \n", "empty"},
		{schema.Avro, `{"type":`, "invalid JSON"},
		{schema.Avro, record(`{"name":"a","type":"Lost"}`), `unknown type "Lost"`},
		{schema.Avro, `["int","int"]`, "duplicate"},
		{schema.Avro, `"int"@Other {`, `reference "Other"`},
		{schema.Avro, `"int"@Other "int"},{"name":"b","type":"int"`, `reference "Other"`},
		{schema.Protobuf, "syntax = \"proto3\";\nmessage {", "line 2"},
		{schema.Protobuf, proto3 + `import "a.proto"; message M { A a = 1; }`, `"a.proto" has no reference`},
		{schema.Protobuf, message(`int32 a = 1; int32 b = 1;`), "conflicting fields"},
		{schema.Protobuf, "abcd", "neither a .proto file nor"},
		{schema.JSON, `{"type" 1}`, "at byte 9"},
		{schema.JSON, `{}@a.json {`, "a.json is not JSON"},
		{schema.JSON, `{"properties":{"a":{"type":"text"}}}`, "/properties/a/type"},
		{schema.JSON, `{"$ref":"a.json"}`, "not among the references"},
		{schema.JSON, `{"pattern":"("}`, "/pattern"},
		{schema.JSON, `{"$schema":"http://a/m"}@m {}`, "is not draft 4"},
		{schema.JSON, `{"maximum":1e999999}`, "too long paths or numbers"},
		{schema.JSON, `{"allOf":[` + repeat(20_000, "{}", ",") + "]}", "too many subschemas"},
		{schema.JSON, strings.Repeat(`{"not":`, 5000) + "{}" + strings.Repeat("}", 5000), "too long paths"},
	} {
		if err := Validate(parse(c.kind, c.text)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.100s: got %v, want %s", c.text, err, c.want)
		}
	}
}

// A schema's names can't make the result large, or control a terminal.
func TestProblemsAreShort(t *testing.T) {
	properties := repeat(100, `"<i>`+strings.Repeat("x", 1000)+`":{"type":"null"}`, ",")
	const format = `{"properties":{"\u001b":{"properties":{%s}}}}`
	problems, err := Check(parse(schema.JSON, fmt.Sprintf(format, properties)), parse(schema.JSON, fmt.Sprintf(format, "")))
	if err != nil || len(problems) != maxProblems || len(problems[0]) > 2*maxText || strings.Contains(problems[0], "\x1b") {
		t.Errorf("got %.100q, %v", problems, err)
	}
}
