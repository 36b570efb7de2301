package registry_test

import (
	"encoding/json"
	"strings"
	"testing"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema/registry"
	"klogfs/logstore/format"
)

// keyOf returns the decoded key of a line, "none", or "error".
func (s *site) keyOf(syntax format.Syntax, key registry.Choice, line string) string {
	s.t.Helper()
	syntax.Encoder = s.registry.NewEncoder(naming.TopicPartition{Topic: "t"}, key, registry.Choice{})
	var r format.ProducerRecord
	err := new(format.Parser).ParseAs(&syntax, []byte(line), &r)
	if err != nil {
		return "error"
	} else if r.Key == nil {
		return "none"
	}
	s.add("t", r)
	lines := strings.Split(strings.TrimSpace(s.records("t")), "\n")
	var last struct{ Decoded struct{ Key json.RawMessage } }
	must(s.t, json.Unmarshal([]byte(lines[len(lines)-1]), &last))
	return string(last.Decoded.Key)
}

// A key whose schema has only strings is its text. JSON for a string, and all that other schemas take, keep their meaning.
func TestKeysAsText(t *testing.T) {
	const isJSON = `,"schemaType":"JSON"`
	texts := map[string]string{
		"A17": `"A17"`, "0012": `"0012"`, "1001": `"1001"`, " 1.50": `" 1.50"`, "true": `"true"`, "null": `"null"`,
		"[1]": `"[1]"`, `{"id": 1}`: `"{\"id\": 1}"`, `"1001"`: `"1001"`, `"\"a\""`: `"\"a\""`, "": "none",
	}
	for _, c := range []struct {
		schema, more string
		want         map[string]string
	}{
		{`"string"`, "", texts},
		{`{"type":"string","logicalType":"uuid"}`, "", texts},
		{`["null","string"]`, "", texts},
		{`{"type":"string"}`, isJSON, texts},
		{`syntax = "proto3"; package google.protobuf; message StringValue { string value = 1; }`, `,"schemaType":"PROTOBUF"`, texts},
		{`{"oneOf":[{"type":"null"},{"$ref":"#/definitions/id"}],"definitions":{"id":{"type":"string"}}}`, isJSON, texts},
		{`["null","string"]`, "", map[string]string{`{"string":"a"}`: `"a"`, `{"base64":"/w=="}`: `{"base64":"/w=="}`}},
		{`{"type":"enum","name":"E","symbols":["true","null"]}`, "", map[string]string{"true": `"true"`, "null": `"null"`, "1": "error"}},
		{`["string","int"]`, "", map[string]string{"12": "12", "a": `"a"`, "null": "none"}},
		{`"bytes"`, "", map[string]string{"1234": "error", "null": "none"}},
		{`"long"`, "", map[string]string{"12": "12", "null": "none"}},
		{`{}`, isJSON, map[string]string{"12": "12", "null": "none"}},
		{`{"type":"string","pattern":"^A"}`, isJSON, map[string]string{"12": "error"}},
	} {
		s := newSite(t)
		s.version("t-key", 1, 1, c.schema, c.more)
		for text, want := range c.want {
			got := s.keyOf(format.Syntax{Format: format.Decoded, Separator: []byte("|"), EmptyIsNull: true}, registry.Choice{}, text+"|")
			if got != want {
				t.Errorf("%s, the key %s: got %s, want %s", c.schema, text, got, want)
			}
		}
	}
}

// A key without a schema is text, also if records.jsonl shows it as JSON.
func TestPlainKeysGetChosenSchema(t *testing.T) {
	s := newSite(t)
	s.version("ids", 1, 1, `"string"`, "")
	for line, want := range map[string]string{
		`{"key":"1001","value":null}`: `"1001"`,
		`{"key":"null","value":null}`: `"null"`,
		`{"key":null,"value":null}`:   "none",
		`{"key":"1001","value":null,"decoded":{"key":1001,"keySchema":{"type":"json"}}}`: `"1001"`,
		`{"key":"null","value":null,"decoded":{"key":null,"keySchema":{"type":"json"}}}`: `"null"`,
	} {
		if got := s.keyOf(format.Syntax{Format: format.JSONL}, registry.ParseChoice("ids", ""), line); got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}
