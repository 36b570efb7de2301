package registry_test

import (
	"strings"
	"testing"

	"klogfs/internal/schema/registry"
	"klogfs/logstore/format"
)

// A line is refused if its field "decoded" contradicts its key or value. What jq changes in a copy is no contradiction.
func TestContradictingEdits(t *testing.T) {
	s := newSite(t)
	s.version("t-value", 1, 1, withField("a"), "")
	s.version("longs", 1, 2, `"long"`, "")
	s.version("open", 1, 3, `{"type":"string"}`, `,"schemaType":"JSON"`)
	of := func(data []byte, about string) string {
		return `{"value":` + string(format.AppendJSONBytes(nil, data)) + `,"decoded":{"key":null,"value":?,"valueSchema":` + about + `}}`
	}
	const large, rounded, next = "1234567890123456789", "1234567890123456800", "1234567890123456790"
	for _, c := range []struct {
		side, line    string
		copies, edits []string
	}{
		{
			"value", of(encoded(1, "x"), `{"id":1}`),
			[]string{`{"a":"x"}`, `{ "a": "\u0078" }`},
			[]string{`{"a":"y"}`, `{"a":1}`, `{"a":"x","b":1}`, `{"b":"x"}`, `{}`, `null`},
		},
		{
			"value", of([]byte("\x00\x00\x00\x00\x02\xaa\x84\xcc\xde\x8f\xbd\x88\xa2\x22"), `{"id":2}`),
			[]string{large, rounded},
			[]string{next, `"x"`},
		},
		{"value", of([]byte("\x00\x00\x00\x00\x03"+`{"b":1.0,"a":2}`), `{"id":3}`), []string{`{"a":2,"b":1}`}, []string{`{"a":3,"b":1}`}},
		{"value", of([]byte("\x00\x00\x00\x07"), `{"type":"int"}`), []string{"7"}, []string{"8", `"x"`}},
		{"value", of([]byte("\x11\x22\x10\xf4\x7d\xe9\x81\x15"), `{"type":"long"}`), []string{large, rounded}, []string{next}},
		{
			"value", of([]byte(connectValue), `{"type":"connect-json"}`),
			[]string{connectShown, `{"a":1, "d":"1970-01-02"}`},
			[]string{`{"a":1}`, "null"},
		},
		{"value", of([]byte(`{"a": 1}`), `{"type":"json"}`), []string{`{"a":1}`}, []string{`{"a":2}`}},
		{"value", of([]byte("\xff"), `{"type":"text"}`), []string{`{"base64":"/w=="}`}, []string{`"x"`}},
		{"value", `{"value":"old","decoded":{"value":?}}`, []string{`"old"`}, []string{`"new"`, "null"}},
		{"value", `{"value":null,"decoded":{"key":null,"value":?}}`, []string{"null"}, []string{`{"a":"x"}`}},
		{
			"key", `{"key":"k","value":null,"decoded":{"key":?,"value":null,"keySchema":{"type":"text"}}}`,
			[]string{`"k"`},
			[]string{`"l"`, "null"},
		},
		{
			"key", `{"key":"7","value":{"key":7,"a":1},"decoded":{"key":?,"value":{"key":7,"a":1},"keySchema":{"type":"json"}}}`,
			[]string{"7"},
			[]string{"8"},
		},
		{"key", `{"key":null,"value":null,"decoded":{"key":?,"value":null}}`, []string{"null"}, []string{`"k"`}},
	} {
		for _, text := range c.copies {
			must(t, s.write("t", format.JSONL, strings.Replace(c.line, ":?", ":"+text, 1)))
		}
		for _, text := range c.edits {
			checkError(t, s.write("refused", format.JSONL, strings.Replace(c.line, ":?", ":"+text, 1)), "decoded."+c.side+" differs")
		}
	}
	must(t, compare(s.records("refused"), ""))
}

// A record may get a key, or become a tombstone, while its field "decoded" stays as it was.
func TestEditsBesideDecoded(t *testing.T) {
	s := newSite(t)
	must(t, s.write("t", format.JSONL, `{"key":"k","value":null,"decoded":{"key":null,"value":7,"valueSchema":{"type":"int"}}}`))
	must(t, compare(s.records("t"), `{"key":"k","value":null,"headers":[]}`+"\n"))
}

// A copy keeps its bytes if the destination can't decode them. It is refused if the destination would read something else.
func TestCopyWithOtherSchemas(t *testing.T) {
	from := newSite(t)
	from.version("t-value", 1, 1, withField("a"), "")
	from.add("t", value(1, "x"))
	for schema, isMisread := range map[string]bool{"": false, `"long"`: false, withField("b"): true, `"string"`: true} {
		to := newSite(t)
		if schema != "" {
			to.version("other-value", 1, 1, schema, "")
		}
		err := to.write("t", format.JSONL, from.records("t"))
		if isMisread {
			checkError(t, err, "--value-schema")
			continue
		}
		must(t, err)
		checkCount(t, to.records("t"), `"value":"\u0000\u0000\u0000\u0000\u0001\u0002x"`, 1)
	}
}

// With a chosen schema, the field "decoded" is encoded. An edit of the value would be lost.
func TestEditedValueWithChosenSchema(t *testing.T) {
	s := newSite(t)
	s.version("t-value", 1, 1, withField("a"), "")
	w := s.writer("t", format.JSONL, registry.ParseChoice("t-value", ""))
	_, err := w.Write([]byte(`{"value":{"a":"new"},"decoded":{"key":null,"value":{"a":"old"},"valueSchema":{"id":9}}}` + "\n"))
	checkError(t, err, "decoded.value differs")
}

// A chosen schema encodes a value that is an object as it does the same text in a string.
func TestObjectGetsChosenSchema(t *testing.T) {
	s := newSite(t)
	s.version("t-value", 1, 1, withField("a"), "")
	w := s.writer("t", format.JSONL, registry.ParseChoice("t-value", ""))
	_, err := w.Write([]byte(`{"value":{"a":"x"}}` + "\n" + `{"value":"{\"a\":\"x\"}"}` + "\n"))
	must(t, err)
	s.add("want", value(1, "x"), value(1, "x"))
	must(t, compare(s.records("t"), s.records("want")))
}
