package compat

import (
	"slices"
	"strings"
	"testing"

	"klogfs/internal/schema"
	"klogfs/internal/schema/protobuf"
)

const proto3 = `syntax = "proto3"; `

func message(body string) string { return proto3 + "message M { " + body + " }" }

func message2(body string) string { return `syntax = "proto2"; message M { ` + body + " }" }

// A field may change its type only to one that is written in the same way.
func TestProtobufTypes(t *testing.T) {
	groups := []string{
		"int32 int64 uint32 uint64 bool E F", "sint32 sint64", "fixed32 sfixed32", "fixed64 sfixed64", "string bytes",
		"float", "double", "A", "B", "map<int32,A> map<bool,A>", "map<string,A>", "map<string,B>",
	}
	with := func(kind string) *schema.Schema {
		return parse(schema.Protobuf, message(kind+" a = 1; enum E { X = 0; } enum F { Y = 0; } message A {} message B {}"))
	}
	for _, group := range groups {
		for reader := range strings.FieldsSeq(group) {
			for writer := range strings.FieldsSeq(strings.Join(groups, " ")) {
				want := "no: has the type"
				if slices.Contains(strings.Fields(group), writer) {
					want = ok
				}
				expect(t, with(reader), with(writer), want)
			}
		}
	}
}

// Fields are paired by their numbers, and messages by their names.
func TestProtobuf(t *testing.T) {
	const a, b, c = "int32 a = 1; ", "int32 b = 2; ", "int32 c = 3; "
	oneof := func(name, fields string) string { return "oneof " + name + " { " + fields + "} " }
	imports := func(pkg, body string) string {
		return proto3 + `import "i.proto"; message M { ` + pkg + `.I i = 1; }@i.proto ` + proto3 + "package " + pkg + "; message I { " + body + " }"
	}
	public := proto3 + `import public "i.proto";@i.proto `
	const edition = `edition = "2023"; message M { int32 a = 1 `
	testChanges(t, schema.Protobuf, []change{
		{"extension", message2("extensions 5; extend M { optional int32 e = 5; }"), message2("extensions 5; extend M { optional string e = 5; }"), no, no},
		{"added field", message(a), message(a + b), ok, ok},
		{"renamed field", message(a), message("int32 z = 1;"), ok, ok},
		{"new number", message(a), message("string a = 2;"), ok, ok},
		{"package", message(a), message(a) + "package p;", "no: package", no},
		{"added message", message(a), proto3 + "message L {} message M { " + a + "}", ok, "no: lacks the message L"},
		{"added nested message", message(a), message(a + "message N {}"), ok, "no: M.N"},
		{"unused nested message", message("message N { " + a + "}"), message("message N { string a = 1; }"), "no: field 1 (M.N.a)", no},
		{"only enums", proto3 + "enum E { A = 0; }", proto3 + "enum F { B = 0; C = 1; }", ok, ok},
		{"recursion", message("M m = 5; " + a), message("M m = 5; sint32 a = 1;"), no, no},
		{"added map", message(""), message("map<string,int32> a = 1;"), ok, ok},
		{"renamed map", message("map<string,int32> a = 1;"), message("map<string,int64> b = 1;"), ok, ok},
		{"map to list", message("map<string,int32> a = 1;"), message("repeated AEntry a = 1; message AEntry {}"), no, no},
		{"optional", message(a), message("optional " + a), ok, ok},
		{"list of strings", message("optional string a = 1;"), message("repeated string a = 1;"), ok, ok},
		{"list of messages", message("M a = 1;"), message("repeated M a = 1;"), ok, ok},
		{"list of numbers", message(a), message("repeated " + a), ok, "no: is optional, and the writer's is repeated"},
		{"list of optional numbers", message("optional " + a), message("repeated " + a), no, no},
		{"added required field", message2(""), message2("required " + a), "no: requires field 1", "no: lacks the required"},
		{"required number", message2("required " + a), message2("optional " + a), no, no},
		{"required string", message2("required string a = 1;"), message2("optional string a = 1;"), ok, no},
		{"required in an edition", edition + ";}", edition + "[features.field_presence = LEGACY_REQUIRED];}", no, ok},
		{"group", message2("optional group G = 1 {}"), message2("optional G g = 1; message G {}"), "no: group", no},
		{"syntax", message2("optional " + a), message(a), ok, ok},
		{"added oneof", message(a), message(a + oneof("o", b+c)), ok, ok},
		{"added to a oneof", message(oneof("o", a)), message(oneof("o", a+b)), ok, "no: oneof o lacks field 2"},
		{"one moved to a new oneof", message(a), message(oneof("o", a+b)), ok, ok},
		{"two moved to a new oneof", message(a + b), message(oneof("o", a+b)), "no: keeps only one", ok},
		{"moved to an old oneof", message(a + oneof("o", b)), message(oneof("o", a+b)), no, no},
		{"renamed oneof", message(oneof("o", a+b)), message(oneof("p", a+b)), ok, ok},
		{"joined oneofs", message(oneof("o", a) + oneof("p", b)), message(oneof("q", a+b)), no, ok},
		{"type in a renamed oneof", message(oneof("o", a)), message(oneof("p", "string a = 1;")), no, no},
		{"field of an import", imports("p", a), imports("p", "string a = 1;"), "no: p.I.a", no},
		{"package of an import", imports("p", a), imports("q", a+b), ok, ok},
		{"public import", public + message(a), public + message("string a = 1;"), no, no},
	})
}

// A descriptor is judged like its text.
func TestProtobufDescriptor(t *testing.T) {
	text := message("optional int32 a = 1; map<string,M> b = 2; oneof o { string c = 3; }")
	descriptor, err := protobuf.Serialized(t.Context(), parse(schema.Protobuf, text))
	if err != nil {
		t.Fatal(err)
	}
	testChanges(t, schema.Protobuf, []change{
		{"same", descriptor, text, ok, ok},
		{"label", descriptor, strings.Replace(text, "optional", "repeated", 1), no, no},
		{"map", descriptor, strings.Replace(text, "string,M", "string,string", 1), no, no},
	})
}

// A comparison ends if one large message is paired with many of its name.
func TestProtobufLimit(t *testing.T) {
	many := message(repeat(400, "p<i>.I f<i> = <i+1>;", "")) + repeat(400, `import "<i>";`, "") +
		repeat(400, "@<i> "+proto3+"package p<i>; message I {}", "")
	large := message(repeat(400, "I f<i> = <i+1>;", "")) + "message I {" + repeat(3000, "int32 f<i> = <i+1>;", "") + "}"
	expect(t, parse(schema.Protobuf, large), parse(schema.Protobuf, many), "unknown: too complex")
}
