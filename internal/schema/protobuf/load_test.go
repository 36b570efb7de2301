package protobuf

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/schema"
)

func TestCompile(t *testing.T) {
	const (
		n    = proto3 + `package p; message N { int32 n = 1; }`
		user = `message M { p.N v = 1; }`
		ok   = `{"v":{"n":1}}`
	)
	onDisk := filepath.Join(t.TempDir(), "n.proto")
	if err := os.WriteFile(onDisk, []byte(n), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		name   string
		schema *schema.Schema
		want   string
	}{
		{"reference", newSchema(proto3+`import "n"; import "n";`+user, "n", n, "unused", "}"), ok},
		{"reference in base64", newSchema(proto3+`import "n";`+user, "n", inBase64(t, n)+"\n"), ok},
		{"public import", newSchema(proto3+`import "a";`+user, "n", n, "b", `import public "n";`, "a", `import public "b";`), ok},
		{"private import", newSchema(proto3+`import "a";`+user, "n", n, "a", `import "n";`), `error: type "p.N" is not defined (field M.v)`},
		{"reference wins", newSchema(proto3+`import "google/type/date.proto";`+user, "google/type/date.proto", n), ok},
		{
			"reference for a file of protoc",
			newSchema(proto3+`import "google/protobuf/wrappers.proto"; message M { google.protobuf.BoolValue v = 1; }`,
				"google/protobuf/wrappers.proto", "}"),
			`{"v":true}`,
		},
		{
			"both paths of Decimal",
			newSchema(proto3 + `import "confluent/types/decimal.proto"; import "confluent/type/decimal.proto";
				message M { repeated confluent.type.Decimal v = 2; }`),
			`{"v":[],"@unknown":"CgIIAQ=="}`,
		},
		{
			"what protoc rejects",
			newSchema(proto3+`import "n"; import "gone.proto"; option java_package = 5; option (a.b).c = { d: [1, 2] };
				message M { option (unknown) = X; reserved 1, 1; .p.N v = 1 [(confluent.field_meta) = { doc: "x" }, packed = true, default = 1];
					optional int32 a_b = 2; optional int32 aB = 3 [json_name = "v"]; }
				enum E { A = 0; B = 0; } extend google.protobuf.FieldOptions { Gone g = 1; } service S { rpc F(Gone) returns (Gone); }`, "n", n),
			ok,
		},
		{
			"enums with the same names",
			newSchema(proto3 + `message M { enum A { NONE = 0; A_NONE = 1; } enum B { NONE = 0; } A a = 2; B b = 3; }`),
			`{"a":"NONE","b":"NONE",`,
		},
		{
			"missing import", newSchema(proto3 + `import "n";` + user),
			`error: import "n" has no reference, and type "p.N" is not defined (field M.v)`,
		},
		{"file of this machine", newSchema(proto3 + `import "` + onDisk + `";` + user), `error: import "/`},
		{"cycle", newSchema(`import "a";`, "b", `import "a";`, "a", `import "b";`), `error: "a" imports itself`},
		{"syntax", newSchema(`import "a";`, "a", "\nmessage {"), `error: reference "a": line 2: syntax error: unexpected '{'`},
		{"same number", newSchema(`message M { optional bool a = 1; optional bool b = 1; }`), `error: message "M" has conflicting fields`},
		{"same type twice", newSchema(`import "a"; import "b";`, "a", n, "b", n), `error: reference "b": file "b" has a name conflict over p.N`},
		{"extended enum", newSchema(`enum E { A = 0; } extend E { optional bool b = 1; }`), `error: "E" is an enum`},
		{"empty", newSchema(""), "error: it defines no message"},
		{"other base64", newSchema("abcd"), "error: it is neither a .proto file nor a file descriptor in base64"},
	} {
		if got := run(t, test.schema, first(delimited(1, varint(1, 1)))); !strings.HasPrefix(got, test.want) {
			t.Errorf("%s:\n got %s\nwant %s", test.name, got, test.want)
		}
	}
}

func TestAllKnownImportsTogether(t *testing.T) {
	var imports []string
	for name := range strings.FieldsSeq(`any api compiler/plugin cpp_features descriptor duration empty field_mask go_features
		java_features source_context struct timestamp type wrappers`) {
		imports = append(imports, "google/protobuf/"+name+".proto")
	}
	err := fs.WalkDir(builtin, "builtin", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			imports = append(imports, strings.TrimPrefix(path, "builtin/"))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	l := newLoader(nil)
	for _, path := range imports {
		if found, err := l.loadImport(path); !found || err != nil {
			t.Errorf("%s: found %v, error %v", path, found, err)
		}
	}
}
