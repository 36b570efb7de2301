package avro

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"klogfs/internal/schema"
)

const maxErrorSize = 210

func long(n int64) []byte { return binary.AppendVarint(nil, n) }

// block returns an array or a map that has the same element n times.
func block(n int, element ...byte) []byte {
	return slices.Concat(long(int64(n)), bytes.Repeat(element, n), long(0))
}

// doubling returns a record with 2^levels values of a type.
func doubling(levels int, leaf string) string {
	text := record("R0", leaf)
	for i := range levels {
		text = record(fmt.Sprint("R", i+1), text, fmt.Sprintf(`"R%d"`, i))
	}
	return text
}

// repeat returns n texts with commas between them. Each has its index in place of #.
func repeat(n int, text string) string {
	texts := make([]string, n)
	for i := range texts {
		texts[i] = strings.ReplaceAll(text, "#", fmt.Sprint(i))
	}
	return strings.Join(texts, ",")
}

func nested(levels int, open, inner, end string) string {
	return strings.Repeat(open, levels) + inner + strings.Repeat(end, levels)
}

// allocated returns how many megabytes f allocates.
func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return (after.TotalAlloc - before.TotalAlloc) >> 20
}

func TestHostilePayloads(t *testing.T) {
	padded := func(text string) string { return record("Padded", `"bytes"`, text) }
	padding := append(long(1<<20), make([]byte, 1<<20)...) // raises the limit of the text
	tooLong, tooMany, tooDeep := "its JSON is longer than", schema.ErrTooManyValues.Error(), schema.ErrTooDeep.Error()
	links := func(n int) []byte { return append(bytes.Repeat([]byte{0, 2}, n-1), 0, 0) }
	for _, test := range []struct {
		name, schema string
		data         []byte
		wantError    string
	}{
		{"huge count", array(`"null"`), long(1 << 62), "invalid number of elements"},
		{"least count", array(`"null"`), long(-1 << 63), "invalid number of elements"},
		{"large count", mapOf(`"null"`), long(1 << 30), tooMany},
		{"huge length", `"string"`, long(1 << 62), errShort.Error()},
		{"huge fixed", fixed(1<<31-1, ""), long(0), errShort.Error()},
		{"many nulls", array(`"null"`), block(4097), "it can't be decoded: array of zero-byte items exceeds 4096"},
		{"arrays of nulls", array(array(`"null"`)), block(100, block(4096)...), tooLong},
		{"more arrays of nulls", array(array(`"null"`)), block(100_000, block(4096)...), tooMany},
		{"doubling", doubling(90, `"null"`), nil, tooLong},
		{"doubling with more room", padded(doubling(90, `"null"`)), padding, errTooManyObjects.Error()},
		{"no base case", record("R", `"R"`), nil, tooDeep},
		{"deepest list", list, links(schema.MaxDepth), ""},
		{"deeper list", list, links(schema.MaxDepth + 1), tooDeep},
		{"deepest list with tags", record("L", `"int"`, `["null","L","int"]`), links(schema.MaxDepth), ""},
		{"long symbol", array(`{"type":"enum","name":"E","symbols":["` + strings.Repeat("x", 1<<20) + `"]}`), block(1000, 0), tooLong},
		{"long name", record("R", `"null","name":"`+strings.Repeat("x", 1<<20)+`"`), nil, tooLong},
		{"long escapes", `"string"`, append(long(15<<20), make([]byte, 15<<20)...), tooLong},
		{"long decimal", money, make([]byte, 1<<20), "a decimal number has more than"},
		{"huge scale", bigDecimal, append([]byte{0, 14, 2, 1}, long(1<<30)...), "a decimal number has more than"},
		{"most elements", array(`"string"`), block(schema.MaxValues, 2, 'x'), ""},
		{"more elements", array(`"int"`), block(schema.MaxValues+1, 0), tooMany},
		{"most keys", mapOf(`"null"`), block(schema.MaxValues/2, 0), ""},
		{"more keys", mapOf(`"null"`), block(schema.MaxValues/2+1, 0), tooMany},
		{"most records", array(record("R", `"int"`)), block(schema.MaxValues/2, 0), ""},
		{"most tags", array(`["int","long"]`), block(maxObjects, 0, 0), ""},
		{"more tags", array(`["int","long"]`), block(maxObjects+1, 0, 0), errTooManyObjects.Error()},
	} {
		t.Run(test.name, func(t *testing.T) {
			d, p := compile(t, test.schema), schema.Payload{Data: test.data}
			w := schema.NewWriter(nil, p)
			var err error
			if mb := allocated(func() { err = d.Decode(&w, p) }); mb > 120 {
				t.Errorf("allocated %d MB", mb)
			}
			checkError(t, err, test.wantError)
		})
	}
}

func TestHostileSchemas(t *testing.T) {
	wide := func(name string, n int, field string) string {
		return `{"type":"record","name":"` + name + `","fields":[` + repeat(n, `{"name":"f#","type":`+field+`}`) + `]}`
	}
	chain := []string{wide("R0", 10_000, `"int"`)}
	for i := range 400 {
		chain = append(chain, record(fmt.Sprint("R", i+1), fmt.Sprintf(`"R%d"`, i)))
	}
	for _, test := range []struct {
		name      string
		schema    *schema.Schema
		wantError string
	}{
		{"deep JSON", newSchema(nested(1<<20, "[", "", "]")), "invalid JSON"},
		{"deepest", newSchema(nested(maxNesting/2-1, `["int",{"type":"array","items":`, `"int"`, "}]")), ""},
		{"deeper", newSchema(nested(9000, `{"type":"array","items":`, `"int"`, "}")), "nested more than"},
		{"deep error", newSchema(nested(3000, `{"type":"record","name":"R","fields":[{"name":"a","type":`, "1", "}]}")), "a type is missing"},
		{"chain of references", newSchema(`"R400"`, chain...), ""},
		{"wide union", newSchema("[" + repeat(maxTypes-1, `"int"`) + "]"), ""},
		{"wider union", newSchema("[" + repeat(maxTypes, `"int"`) + "]"), "types, fields and symbols"},
		{"arrays of a cycle", newSchema(wide("R", 10_000, array(`"R"`))), ""},
		{"arrays of a doubling", newSchema(record("Top", doubling(400, `"null"`), wide("R", 10_000, array(`"R400"`)))), ""},
		{"many symbols", newSchema(`{"type":"enum","name":"E","symbols":[` + repeat(200_000, `"a"`) + `]}`), "types, fields and symbols"},
		{"long namespace", newSchema(wide(strings.Repeat("x", 1<<20)+".R", 50_000, `"R"`)), "a namespace is longer"},
		{"long unknown name", newSchema(`"` + strings.Repeat(`\u0000`, 500_000) + `"`), "unknown type"},
	} {
		t.Run(test.name, func(t *testing.T) {
			if size := test.schema.Size(); size > schema.MaxSize {
				t.Fatalf("the schema has %d bytes", size)
			}
			var err error
			if mb := allocated(func() { _, err = Compile(test.schema) }); mb > 400 {
				t.Errorf("allocated %d MB", mb)
			}
			checkError(t, err, test.wantError)
		})
	}
}

func checkError(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("got error %v, want %q", err, want)
	} else if err != nil {
		checkErrorText(t, err.Error())
	}
}

func checkErrorText(t *testing.T, text string) {
	t.Helper()
	if len(text) > maxErrorSize || !utf8.ValidString(text) || strings.Contains(text, "\n") || strings.Contains(text, "bug in the") {
		t.Errorf("bad error of %d bytes: %q", len(text), text)
	}
}

func FuzzDecode(f *testing.F) {
	for _, test := range decodeTests {
		f.Add(test.schema, unhex(f, test.hex))
	}
	f.Fuzz(func(t *testing.T, text string, data []byte) {
		d, err := Compile(newSchema(text))
		other, otherErr := Compile(newSchema(text))
		if fmt.Sprint(err) != fmt.Sprint(otherErr) {
			t.Fatalf("got %v, then %v", err, otherErr)
		} else if err != nil {
			checkErrorText(t, err.Error())
			return
		}
		got := decode(d, data)
		if d, ok := d.(*decoder); ok {
			newLibrary(t, d).compare(t, data)
		}
		for _, again := range []string{decode(d, data), decode(other, data)} {
			if again != got {
				t.Fatalf("got %s, then %s", got, again)
			}
		}
		w := schema.NewWriter(nil, schema.Payload{Data: data})
		if strings.HasPrefix(got, "error: ") {
			checkErrorText(t, got)
		} else if !json.Valid([]byte(got)) || !utf8.ValidString(got) || strings.Contains(got, "\n") || w.ErrAfter(len(got)) != nil {
			t.Errorf("not one line of JSON within the limit: %q", got)
		}
	})
}
