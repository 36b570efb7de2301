package schemafile_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	pb "google.golang.org/protobuf/types/descriptorpb"

	"klogfs/internal/schema"
	"klogfs/internal/schema/registry"
	"klogfs/internal/schema/schemafile"
	"klogfs/internal/test/fixture"
)

func TestMain(m *testing.M) { fixture.Main(m) }

type files = map[string]string

const (
	start  = "syntax = \"proto3\";\npackage shop;\n"
	order  = start + "import \"shop/id.proto\";\nmessage Order { ID id = 1; }\n"
	id     = start + "message ID { int32 n = 1; }\n"
	record = `{"type": "record", "name": "Order", "namespace": "shop", "fields": [` + "\n" + `{"name": "id",` + "\n" + `"type": "ID"}]}`
	avroID = `{"type": "record", "name": "shop.ID", "fields": [{"name": "n", "type": "int"}]}`
)

// setOf returns a descriptor set whose message shop.Order uses a type from an import that the set lacks.
func setOf(t *testing.T) string {
	field := &pb.FieldDescriptorProto{Name: new("id"), Number: new(int32(1)), TypeName: new(".shop.ID")}
	message := &pb.DescriptorProto{Name: new("Order"), Field: []*pb.FieldDescriptorProto{field}}
	file := &pb.FileDescriptorProto{Name: new("o.proto"), Package: new("shop"), Dependency: []string{"id.proto"}, MessageType: []*pb.DescriptorProto{message}}
	data, err := proto.Marshal(&pb.FileDescriptorSet{File: []*pb.FileDescriptorProto{file}})
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func read(t *testing.T, all files, given string, importPaths []string) (*schema.Schema, error) {
	t.Chdir(t.TempDir())
	for name, text := range all {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		fixture.WriteFile(t, name, []byte(text))
	}
	return schemafile.Read(given, importPaths)
}

func TestRead(t *testing.T) {
	saved := func(text string) string { return "\ufeff\r\n" + strings.ReplaceAll(text, "\n", "\r\n") }
	options := strings.Replace(order, "message Order { ID id = 1", "import \"buf/validate.proto\";\nmessage Order { ID id = 1 [(buf.rule).min = 1]", 1)
	for name, c := range map[string]struct {
		files       files
		given       string
		importPaths []string
	}{
		"the only message":      {files{"a/shop/o.proto": order, "a/shop/id.proto": id}, "a/shop/o.proto", nil},
		"a short name":          {files{"o.proto": order, "shop/id.proto": id}, "o.proto:Order", nil},
		"the working directory": {files{"a/o.proto": order, "shop/id.proto": id}, "a/o.proto:.shop.Order", nil},
		"the first import path": {files{"o.proto": order, "b/shop/id.proto": id, "c/shop/id.proto": "bad"}, "o.proto", []string{"b", "c"}},
		"a missing option":      {files{"o.proto": options, "shop/id.proto": id}, "o.proto", nil},
		"a missing service":     {files{"o.proto": order + `import "no.proto"; service S { rpc R(No) returns (No); }`, "shop/id.proto": id}, "o.proto", []string{"shop"}},
		"saved on Windows":      {files{"a:b/O.PROTO": saved(order), "a:b/shop/id.proto": saved(id)}, "a:b/O.PROTO", nil},
		"Avro beside its type":  {files{"o.avsc": record, "x.avsc": avroID, "bad.avsc": "{"}, "o.avsc", nil},
		"Avro's import path":    {files{"o.json": record, "b/x.avsc": "[" + avroID + "]"}, "o.json", []string{"b"}},
		"Avro's type of a list": {files{"o.avsc": "[" + avroID + "," + record + "]"}, "o.avsc:Order", nil},
		"Avro with comments":    {files{"o.avsc": "/* a\n\"b */" + record + "// c", "x.avsc": `{"doc": "//",` + avroID[1:]}, "o.avsc", nil},
		"Avro saved on Windows": {files{"O.AVSC": saved(record), "X.AVSC": saved(avroID)}, "O.AVSC", nil},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := read(t, c.files, c.given, c.importPaths)
			if err != nil {
				t.Fatal(err)
			}
			decoder, err := registry.Compile(s)
			if err != nil {
				t.Fatal(err)
			}
			payloads := map[schema.Type]string{schema.Protobuf: "\x0a\x02\x08\x07", schema.Avro: "\x0e"}
			p := schema.Payload{Data: []byte(payloads[s.Type])}
			w := schema.NewWriter(nil, p)
			if err := decoder.Decode(&w, p); err != nil || string(w.B) != `{"id":{"n":7}}` {
				t.Errorf("got %s, %v", w.B, err)
			}
		})
	}
}

// TestWrongMessage checks that a payload of another message doesn't lose a part of itself in silence.
func TestWrongMessage(t *testing.T) {
	const text = `syntax = "proto2"; import "base.proto"; import "google/protobuf/any.proto";
		extend Base { optional int32 more = 9; } message Paid { required int32 n = 1; }`
	const base = `syntax = "proto2"; import "google/protobuf/any.proto";
		message Base { optional int32 i = 1; optional bool b = 2; repeated sint32 s = 3; optional google.protobuf.Any any = 4;
			oneof o { int32 x = 5; int32 y = 6; } extensions 9; }`
	s, err := read(t, files{"o.proto": text, "base.proto": base}, "o.proto:Base", nil)
	if err != nil {
		t.Fatal(err)
	}
	decoder, err := registry.Compile(s)
	if err != nil {
		t.Fatal(err)
	}
	for payload, want := range map[string]string{
		"\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01": `{"i":-1,"s":[]} <nil> $`,
		"\x48\x07":                               `{"s":[],"[more]":7} <nil> $`,
		"\x22\x0c\x0a\x06x/Paid\x12\x02\x08\x07": `"n":7}} <nil> $`,
		"\x08\x80\x80\x80\x80\x10":               "field Base.i has 4294967296, which is no int32",
		"\x10\x07":                               "field Base.b has 7, which is no bool",
		"\x1a\x05\x80\x80\x80\x80\x10":           "which is no sint32",
		"\x22\x08\x0a\x06x/Paid":                 "message Paid lacks a required field",
		"\x08\x01\x08\x02":                       "<nil> repeats a field",
		"\x28\x01\x30\x02":                       "<nil> repeats a field",
		"\x0a\x00":                               `"@unknown":"CgA="} <nil> has fields that the schema lacks`,
	} {
		p := schema.Payload{Data: []byte(payload)}
		w := schema.NewWriter(nil, p)
		err := decoder.Decode(&w, p)
		if got := fmt.Sprintf("%s %v %s$", w.B, err, w.Doubt); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", payload, got, want)
		}
	}
}

// TestRefusals checks that an error names the file, the line, and the cure.
func TestRefusals(t *testing.T) {
	for _, c := range []struct {
		files       files
		given, want string
	}{
		{files{"o.proto": start + "message A { int32 a = 1 }"}, "o.proto", `^o.proto: line 3: syntax error`},
		{files{"o.proto": start + "message A { int32 a = 1;\nint32 b = 1; }"}, "o.proto", `^o.proto: line 4: .*same tag 1`},
		{files{"o.proto": order}, "o.proto", `^o.proto: line 4: .*unknown type ID.*--import-path: shop/id.proto$`},
		{files{"o.proto": order, "shop/id.proto": start + "\nmessage ID { int n = 1; }"}, "o.proto", `^shop/id.proto: line 4: .*unknown type int`},
		{files{"o.proto": order, "shop/id.proto": start + `import "o.proto";`}, "o.proto", `line 3: cycle found in imports`},
		{files{"a/o.proto": order, "a/shop/id.proto": id, "shop/id.proto": id + "\n"}, "a/o.proto", `^both a/shop/id.proto and .*shop/id.proto could be`},
		{files{"o.proto": id + "message B {}"}, "o.proto", `^o.proto: name one message in full, as in FILE:shop.ID; it has shop.ID, shop.B$`},
		{files{"o.proto": id}, "o.proto:shop.Order", `^o.proto: it has no message "shop.Order", but shop.ID$`},
		{files{"o.proto": ""}, "o.proto", `^o.proto: it defines no message`},
		{files{"o.avsc": "{\n\"doc\": \"caf\xe9\"}"}, "o.avsc", `o.avsc: line 2 is not UTF-8`},
		{files{"o.proto": "\xff\xfes\x00y"}, "o.proto", `o.proto: line 1: the text is UTF-16, but has half`},
		{files{"o.proto": strings.Repeat(" ", schema.MaxSize+1)}, "o.proto", `o.proto: over the limit of 4 MiB`},
		{files{"o.txt": id}, "o.txt", `^o.txt: it is no descriptor set`},
		{files{"o.desc": setOf(t)}, "o.desc", `^o.desc: .*import "id.proto" .*--include_imports$`},
		{files{"o.avsc": "{\n\"type\": \"int\",\n}"}, "o.avsc", `^o.avsc: line 3: not JSON`},
		{files{"o.avsc": record}, "o.avsc", `^o.avsc: line 3: unknown type "ID": no .avsc file in . defines it`},
		{files{"o.avsc": record, "x.avsc": "{"}, "o.avsc", `x.avsc can't be read as a schema$`},
		{files{"o.avsc": record, "x.avsc": avroID, "y.avsc": avroID + " "}, "o.avsc", `both x.avsc and y.avsc could be`},
		{files{"o.avsc": record, "x.avsc": "\n" + `{"type": "enum", "name": "shop.ID"}`}, "o.avsc", `^x.avsc: line 2: enum "shop.ID" has no symbols`},
		{files{"o.avsc": strings.Replace(record, `"name": "id"`, `"nam": "id"`, 1)}, "o.avsc", `^o.avsc: line 2: .*field without a name`},
		{files{"o.avsc": "[" + avroID + ",\n" + avroID + "]"}, "o.avsc", `^o.avsc: line 2: type "shop.ID" is defined twice`},
		{files{"o.avsc": avroID}, "o.avsc:Order", `^o.avsc: no type has the full name "Order"; it has shop.ID$`},
		{files{"o.json": `{"type": "object", "properties": {}}`}, "o.json", `^o.json: line 1: unknown type "object"`},
	} {
		t.Run("", func(t *testing.T) {
			_, err := read(t, c.files, c.given, nil)
			if err == nil || !regexp.MustCompile(c.want).MatchString(err.Error()) {
				t.Errorf("got %v, want %s", err, c.want)
			}
		})
	}
}
