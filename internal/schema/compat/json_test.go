package compat

import (
	"strings"
	"testing"

	"klogfs/internal/schema"
)

const (
	propertyA, propertyB = `"a":{"type":"string"}`, `"b":{"type":"integer"}`
	bothProperties       = propertyA + "," + propertyB
)

func open(properties string, keywords ...string) string {
	return `{"type":"object","properties":{` + properties + "}" + strings.Join(append([]string{""}, keywords...), ",") + "}"
}

func closed(properties string, keywords ...string) string {
	return open(properties, append(keywords, `"additionalProperties":false`)...)
}

// An open object may lose properties, and a closed one may gain them.
func TestJSONProperties(t *testing.T) {
	const a, both, needsB = propertyA, bothProperties, `"required":["b"]`
	const partly, pattern = `"additionalProperties":{"type":"string"}`, `"patternProperties":{"^b":{"type":"string"}}`
	testChanges(t, schema.JSON, []change{
		{"open", open(a), open(both), `no: #: the reader restricts the property "b"`, ok},
		{"open, any value", open(a), open(a + `,"b":{"title":"B"},"c":true`), ok, ok},
		{
			"moved anchor", open(`"a":{"$ref":"#t"}`, `"definitions":{"A":{"$id":"#t","type":"string"}}`),
			open(`"a":{"$ref":"#t"}`, `"definitions":{"B":{"$id":"#t","type":"integer"}}`), unknown, unknown,
		},
		{"open in other words", open(a, `"additionalProperties":{}`), open(a, `"additionalProperties":true`), ok, ok},
		{"closed", closed(a), closed(both), ok, `no: lacks the property "b"`},
		{"closed, required", closed(a), closed(both, needsB), `no: requires the property "b"`, no},
		{"closed, required with a default", closed(a), closed(a+`,"b":{"default":null}`, needsB), ok, no},
		{"closed, forbidden", closed(a), closed(a + `,"b":false`), ok, ok},
		{"opened", closed(a), open(both), ok, "no: allows additional properties"},
		{"newly required", open(both), open(both, needsB), no, ok},
		{"required without a schema", open(a), open(a, needsB), no, ok},
		{"order", open(both, `"required":["a","b"]`), open(propertyB+","+a, `"required":["b","a"]`), ok, ok},
		{"named like an annotation", closed(a), closed(a + `,"title":{}`), ok, no},
		{"partly open", open(a, partly), open(both, partly), `unknown: "b"`, unknown},
		{"patterns", closed(a, pattern), closed(both, pattern), unknown, unknown},
		{"a problem beside another change", open(a), open(`"a":{"type":"number"},`+propertyB, needsB), no, unknown},
	})
}

// A nested object is judged only where accepting more values makes the whole schema accept more. Annotations never count.
func TestJSONNesting(t *testing.T) {
	const ref, definition = `{"$ref":"#/definitions/d"}`, `"definitions":{"d":X}`
	var changes []change
	for outer, verdicts := range map[string][2]string{
		open(`"p":X`):                                        {ok, "no: #/properties/p: "},
		`{"items":X}`:                                        {ok, no},
		`{"items":[{},X]}`:                                   {ok, "no: #/items/1: "},
		`{"additionalProperties":X}`:                         {ok, no},
		`{"oneOf":[{"type":"null"},X]}`:                      {ok, no},
		`{"allOf":[X]}`:                                      {ok, no},
		open(`"p":`+ref, definition):                         {ok, no},
		open(`"p":X,"next":{"$ref":"#"}`):                    {ok, no},
		`{"$ref":"r.json"}@r.json X`:                         {ok, "no: r.json#: "},
		`{"not":X}`:                                          {"unknown: #/not/properties has changed", unknown},
		`{"if":X,"then":false}`:                              {unknown, unknown},
		`{"oneOf":[{"type":"object"},X]}`:                    {unknown, unknown},
		`{"dependencies":{"a":X,"b":["c"]}}`:                 {unknown, unknown},
		`{"allOf":[X],"unevaluatedProperties":false}`:        {unknown, unknown},
		`{"not":` + ref + `,` + definition + `}`:             {"unknown: has a $ref", unknown},
		`{"not":{"$ref":"r.json"},"type":"object"}@r.json X`: {unknown, unknown},
	} {
		with := func(inner string) string { return strings.Replace(outer, "X", inner, 1) }
		changes = append(changes,
			change{outer, with(closed(propertyA)), with(closed(bothProperties)), verdicts[0], verdicts[1]},
			change{outer, with(closed(propertyA)), with(closed(propertyA, `"description":"new"`)), ok, ok})
	}
	testChanges(t, schema.JSON, changes)
}

// No other change passes for compatible.
func TestJSONOtherChanges(t *testing.T) {
	var changes []change
	for _, pair := range [][2]string{
		{`{"type":"integer"}`, `{"type":"number"}`},
		{`{}`, `{"maxLength":1}`},
		{`{}`, `{"const":null}`},
		{`{}`, `{"items":false}`},
		{`{}`, `{"connect.type":"int32"}`},
		{`true`, `false`},
		{`{"format":"date"}`, `{"format":"email"}`},
		{`{"const":9007199254740992}`, `{"const":9007199254740993}`},
		{`{"enum":[{"title":"a"}]}`, `{"enum":[{"title":"b"}]}`},
		{`{"items":{}}`, `{"items":[{}]}`},
		{`{"anyOf":[{"type":"string"}]}`, `{"anyOf":[{"type":"string"},{"type":"null"}]}`},
		{`{"dependencies":{"a":["b"]}}`, `{"dependencies":{"a":["c"]}}`},
		{`{"additionalProperties":{"type":"string"}}`, `{"additionalProperties":true}`},
		{`{"not":{"required":["a"]}}`, `{"not":{"required":["b"]}}`},
		{`{"$id":"#a"}`, `{"$id":"#b"}`},
		{`{"$ref":"#"}`, `{"$ref":"#/properties/p/definitions/d","definitions":{"d":{}}}`},
	} {
		changes = append(changes, change{pair[1], open(`"p":` + pair[0]), open(`"p":` + pair[1]), "unknown: #/properties/p/", unknown})
	}
	testChanges(t, schema.JSON, append(changes,
		change{"own name", `{"$id":"http://example.com/1"}`, `{"$id":"http://example.com/2"}`, ok, ok},
		change{"patterns", `{"pattern":"(?=a)(a)\\1"}`, `{"pattern":"[[:alpha:]]"}`, unknown, unknown},
		change{"new reference", closed(""), closed(`"p":{"$ref":"r"}`) + "@r {}", ok, no},
		change{"renamed reference", `{"$ref":"a/r"}@a/r {}`, `{"$ref":"a/r"}@r false`, unknown, unknown},
	))
}
