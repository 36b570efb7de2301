package jsonschema

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
)

// newSchema takes the names and texts of references in turn.
func newSchema(text string, references ...string) *schema.Schema {
	s := &schema.Schema{Type: schema.JSON, Text: text}
	for pair := range slices.Chunk(references, 2) {
		s.References = append(s.References, schema.Reference{Name: pair[0], Text: pair[1]})
	}
	return s
}

func parse(t testing.TB, text string) *value.Value {
	t.Helper()
	v, err := new(value.Parser).Parse([]byte(text))
	if err != nil {
		t.Fatalf("%.200s: %v", text, err)
	}
	return v
}

// encode returns the payload, or the error of either step.
func encode(t *testing.T, s *schema.Schema, text string) string {
	t.Helper()
	e, err := CompileEncoder(s)
	if err != nil {
		return "schema: " + err.Error()
	}
	out, err := e.Encode([]byte("before"), parse(t, text), schema.Variant{})
	if err != nil {
		return err.Error()
	}
	payload, ok := strings.CutPrefix(string(out), "before")
	if !ok {
		t.Errorf("got %.200q", out)
	}
	return payload
}

const (
	in4    = `"$schema":"http://json-schema.org/draft-04/schema#",`
	in2020 = `"$schema":"https://json-schema.org/draft/2020-12/schema",`
	tree   = `{"type":"array","oneOf":[{"items":{"$ref":"#"},"minItems":2},{"items":{"$ref":"#"},"minItems":3},{"items":{"$ref":"#"}}]}`
	order  = `{"type":"object","required":["id"],"additionalProperties":false,"properties":{"id":{"type":"integer","minimum":1},
		"status":{"enum":["NEW","PAID"]},"note":{"oneOf":[{"type":"null"},{"type":"string","maxLength":5}]},
		"items":{"type":"array","items":{"$ref":"#/definitions/item"}}},
		"definitions":{"item":{"properties":{"price":{"type":"number","exclusiveMinimum":0}}},"unused":{"$ref":"gone"}}}`
)

// TestEncode has a schema, a value and the result, in which "…" stands for any text.
func TestEncode(t *testing.T) {
	deep := func(n int) string { return strings.Repeat("[", n) + strings.Repeat("]", n) }
	for _, test := range [][3]string{
		{`true`, `{ "z" : [1.50, -0, 1E400, 12345678901234567890123], "a": "\u00e9 <\/" }`, `{"z":[1.50,-0,1E400,12345678901234567890123],"a":"\u00e9 <\/"}`},
		{`{}`, deep(100), deep(100)},
		{`{}`, deep(101), `it is nested more than 100 levels deep`},
		{order, `{"id":1.0,"note":null}`, `{"id":1.0,"note":null}`},
		{order, `{}`, `missing property 'id'`},
		{order, `{"id":"1"}`, `field .id: got string, want integer`},
		{order, `{"id":1,"staus":1}`, `additional properties 'staus' not allowed`},
		{order, `{"id":1,"status":"new"}`, `field .status: value must be one of 'NEW', 'PAID'`},
		{order, `{"id":1,"note":1}`, `field .note: got number, want string`},
		{order, `{"id":1,"note":"éééééé"}`, `field .note: maxLength: got 6, want 5`},
		{order, `{"id":1,"items":[{},{"price":0}]}`, `field .items[1].price: exclusiveMinimum…`},
		{`{"additionalProperties":{"type":"null"}}`, `{"0":1}`, `field .["0"]: got number, want null`},
		{`{"maximum":9007199254740992}`, `9007199254740993`, `maximum…`},
		{`{"multipleOf":0.01}`, `19.99`, `19.99`},
		{`{"multipleOf":3}`, `1e999999999`, `expected a decimal number…`},
		{`{` + in4 + `"minimum":1,"exclusiveMinimum":true}`, `1`, `exclusiveMinimum…`},
		{`{"propertyNames":{"pattern":"^a"}}`, `{"b c":1}`, `invalid propertyName 'b c'`},
		{`{"format":"date"}`, `"2026-02-30"`, `'2026-02-30' is not valid date…`},
		{`{"prefixItems":[false]}`, `[1]`, `[1]`},
		{`{` + in2020 + `"prefixItems":[false]}`, `[1]`, `field .[0]: false schema`},
		{tree, deep(30), `it can't be checked…`},
		{`{` + in2020 + tree[1:], strings.Replace(deep(30), "[]", "1", 1), `it can't be checked…`},
		{tree, deep(5), deep(5)},
		{`{`, `1`, `schema: …`},
		{`{"items":1}`, `1`, `schema: …`},
		{`{"pattern":"a(?!b"}`, `1`, "schema: …"},
	} {
		got := encode(t, newSchema(test[0]), test[1])
		if start, end, cut := strings.Cut(test[2], "…"); got != start && (!cut || !strings.HasPrefix(got, start) || !strings.HasSuffix(got, end)) {
			t.Errorf("%.100s with %.100s:\n got %.300s\nwant %s", test[0], test[1], got, test[2])
		}
	}
}

func TestReferences(t *testing.T) {
	const number = `{"type":"number"}`
	for name, s := range map[string]*schema.Schema{
		"name":       newSchema(`{"items":{"$ref":"n.json"}}`, "n.json", number),
		"URL":        newSchema(`{"items":{"$ref":"https://example.com/n#"}}`, "https://example.com/n", number),
		"pointer":    newSchema(`{"items":{"$ref":"./n#/a~1b/c%20d/0"}}`, "n", `{"a/b":{"c d":[`+number+`]}}`),
		"with an ID": newSchema(`{"$id":"https://example.com/a/b","items":{"$ref":"n"}}`, "n", number),
		"by the ID":  newSchema(`{"$id":"https://example.com/a/b","items":{"$ref":"n"}}`, "https://example.com/a/n", number),
		"relative":   newSchema(`{"$ref":"d/list"}`, "d/n", number, "d/list", `{"items":{"$ref":"n"}}`),
		"as spelled": newSchema(`{"$ref":"d/list"}`, "n", number, "d/list", `{"items":{"$ref":"n"}}`),
	} {
		if got := encode(t, s, `[1,"2"]`); !strings.HasPrefix(got, "field .[1]: got string, want number") {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestLoadsNothing(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("it sent a request") }))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "a.json")
	if err := os.WriteFile(file, []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, address := range []string{server.URL, file, "file://" + file} {
		if got := encode(t, newSchema(fmt.Sprintf(`{"$ref":%q}`, address)), "1"); !strings.Contains(got, "is not among the references") {
			t.Errorf("%s: got %s", address, got)
		}
	}
}

func TestRefusesVariants(t *testing.T) {
	e, err := CompileEncoder(newSchema(`{}`))
	if err != nil {
		t.Fatal(err)
	}
	for _, variant := range []schema.Variant{{Message: "M"}, {Branches: []schema.Branch{{}}}} {
		if _, err := e.Encode(nil, parse(t, "1"), variant); err == nil {
			t.Errorf("it takes %v", variant)
		}
	}
}

func BenchmarkEncode(b *testing.B) {
	e, err := CompileEncoder(newSchema(order))
	if err != nil {
		b.Fatal(err)
	}
	v := parse(b, `{"id":1234567,"status":"PAID","note":"gift","items":[{"sku":"A-100","price":9.99},{"sku":"B-200","price":24.5}]}`)
	b.ReportAllocs()
	for out := []byte(nil); b.Loop(); {
		if out, err = e.Encode(out[:0], v, schema.Variant{}); err != nil {
			b.Fatal(err)
		}
	}
}
