package protobuf

import (
	"strings"
	"testing"

	"klogfs/internal/schema"
)

// A schema without messages stands for the file that it imports publicly, so indexes count the messages of that file.
func TestOnlyPublicImport(t *testing.T) {
	references := []string{
		"order", proto3 + `package shop; message Key { int32 id = 1; } message Order { string item = 1; }`,
		"wrapper", proto3 + `import public "order";`,
		"z", proto3 + `message Other { bool b = 1; }`,
	}
	const payload, text = "\x02\x02\x0a\x03tea", `{"item":"tea"}`
	for _, root := range []string{
		proto3 + `import public "order";`,
		proto3 + `package outer; import public "wrapper"; import "z";`,
	} {
		s := newSchema(root, references...)
		if got := run(t, s, schema.Payload{Data: []byte(payload)}); got != text {
			t.Errorf("%s: decoded %s", root, got)
		}
		if got, err := encodeJSON(t, mustEncoder(t, s), text, ""); got != payload || err != nil {
			t.Errorf("%s: encoded %q, %v", root, got, err)
		}
	}
	for root, want := range map[string]string{
		`import public "order"; message Own { int32 n = 1; }`: `{"n":1}`,
		`import public "google/protobuf/timestamp.proto";`:    `"1970-01-01T00:00:01Z"`,
		`import public "order"; import public "z";`:           "it defines no message",
		`import "order";`:       "it defines no message",
		`import public "gone";`: `import "gone" has no reference`,
	} {
		if got := run(t, newSchema(proto3+root, references...), first(varint(1, 1))); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", root, got, want)
		}
	}
}
