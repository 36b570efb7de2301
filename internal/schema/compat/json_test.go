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
			open(`"a":{"$ref":"#t"}`, `"definitions":{"B":{"$id":"#t","type":"integer"}}`), no, no,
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
		{"a problem beside another change", open(a), open(`"a":{"type":"string","x":1},`+propertyB, needsB), no, unknown},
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
		`{"allOf":[X,{"required":["a"]}]}`:                   {ok, no},
		`{"anyOf":[{"required":["c"]},X]}`:                   {ok, "unknown: no single branch"},
		`{"allOf":[X]}`:                                      {ok, no},
		open(`"p":`+ref, definition):                         {ok, no},
		open(`"p":X,"next":{"$ref":"#"}`):                    {ok, no},
		`{"$ref":"r.json"}@r.json X`:                         {ok, "no: r.json#: "},
		`{"not":X}`:                                          {"unknown: #/not/properties has changed", unknown},
		`{"if":X,"then":false}`:                              {unknown, unknown},
		`{"oneOf":[{"type":"object"},X]}`:                    {unknown, unknown},
		`{"dependencies":{"a":X,"b":["c"]}}`:                 {unknown, unknown},
		`{"allOf":[X],"unevaluatedProperties":false}`:        {unknown, unknown},
		`{"not":` + ref + `,` + definition + `}`:             {"unknown: #/definitions/d/properties has changed", unknown},
		`{"not":{"$ref":"r.json"},"type":"object"}@r.json X`: {unknown, unknown},
	} {
		with := func(inner string) string { return strings.Replace(outer, "X", inner, 1) }
		changes = append(changes,
			change{outer, with(closed(propertyA)), with(closed(bothProperties)), verdicts[0], verdicts[1]},
			change{outer, with(closed(propertyA)), with(closed(propertyA, `"description":"new"`)), ok, ok})
	}
	testChanges(t, schema.JSON, changes)
}

// Types, enums and bounds are judged wherever they stand. In each pair, the second schema accepts more than the first.
func TestJSONWiderValues(t *testing.T) {
	const text, null = `{"type":"string"}`, `{"type":"null"}`
	var changes []change
	for _, c := range []struct{ narrow, wide, reason string }{
		{`{"enum":["a"]}`, `{"enum":["b","a"]}`, `allows "b"`},
		{`{"const":"a","type":"string"}`, `{"enum":["a","b"],"type":"string"}`, `allows "b"`},
		{`{"enum":["a"]}`, text, "only the values that it lists"},
		{`{"enum":[1]}`, `{"enum":[1.0,9007199254740993]}`, "9007199254740993"},
		{`{"enum":[{"title":"a"}]}`, `{"enum":[{"title":"a"},{"title":"b"}]}`, `{"title":"b"}`},
		{`{"enum":["ab"]}`, `{"type":"string","minLength":2,"maxLength":2}`, "lists"},
		{`{"const":true}`, `{"type":"boolean"}`, "allows false"},
		{text, `{"type":["string","null"]}`, "allows null"},
		{text, `{"anyOf":[` + text + "," + null + `],"default":null}`, "allows null"},
		{text, `{"oneOf":[` + null + "," + text + "]}", "allows null"},
		{`{"type":["string","null"]}`, `{"anyOf":[{"type":"integer"},` + text + "," + null + "]}", "allows integers"},
		{`{"type":"string","format":"date"}`, `{"anyOf":[{"type":"string","format":"date"},` + null + "]}", "allows null"},
		{`{"type":"string","connect.index":1}`, `{"oneOf":[` + null + "," + text + `],"connect.index":1}`, "allows null"},
		{`{"type":"array","items":` + text + "}", `{"anyOf":[{"type":"array","items":` + text + "}," + null + "]}", "allows null"},
		{`{"$ref":"#/$defs/A"}`, `{"anyOf":[{"$ref":"#/$defs/A"},` + null + "]}", "allows null"},
		{`{"anyOf":[{"$ref":"#/$defs/A"},{"$ref":"#/$defs/B"}]}`, `{"anyOf":[{"$ref":"#/$defs/B"},{"$ref":"#/$defs/A"},` + null + "]}", "allows null"},
		{`{"type":"integer"}`, `{"type":"number"}`, "allows fractions"},
		{`{"type":"integer"}`, `{"anyOf":[{"type":"integer"},{"type":"number"}]}`, "allows fractions"},
		{`{"minimum":1}`, `{"minimum":0.5}`, "minimum"},
		{`{"exclusiveMaximum":5}`, `{"maximum":5}`, "maximum"},
		{`{"type":"integer","exclusiveMinimum":0}`, `{"type":"number","minimum":1}`, "fractions"},
		{`{"maxLength":5}`, `{"maxLength":6}`, "maxLength"},
		{`{"minLength":1}`, `{"minLength":0}`, "minLength"},
		{`{"minItems":1,"maxItems":2}`, `{"maxItems":3}`, "minItems"},
		{`{"maxProperties":1}`, `{}`, "maxProperties"},
		{`false`, `true`, "the writer allows"},
	} {
		for _, place := range []string{
			`"properties":{"p":X}`, `"items":{"additionalProperties":X}`, `"anyOf":[{"type":"array","items":X},` + null + "]",
			`"properties":{"p":{"$ref":"#/definitions/a%20~1b"},"next":{"$ref":"#"}},"definitions":{"a /b":X}`,
			`"properties":{"p":X,"q":{"oneOf":[{"$ref":"#/$defs/A"},{"$ref":"#/$defs/B"}]}}`,
		} {
			outer := `{"$defs":{"A":` + closed(propertyA) + `,"B":` + closed(propertyB) + "}," + place + "}"
			with := func(inner string) string { return strings.Replace(outer, "X", inner, 1) }
			changes = append(changes, change{c.wide, with(c.narrow), with(c.wide), ok, "no: " + c.reason})
		}
	}
	testChanges(t, schema.JSON, changes)
}

// What a keyword means depends on the draft, and on the keywords around it.
func TestJSONContext(t *testing.T) {
	const draft4, text = `{"$schema":"http://json-schema.org/draft-04/schema#",`, `,"definitions":{"t":{"type":"string"}}}`
	testChanges(t, schema.JSON, []change{
		{"exclusive in draft 4", draft4 + `"minimum":1,"exclusiveMinimum":true}`, draft4 + `"minimum":1}`, ok, no},
		{"const in draft 4", draft4 + `"const":1}`, draft4 + `"enum":[1,2]}`, no, unknown},
		{"another draft", draft4 + `"type":"string"}`, `{"type":"string"}`, unknown, unknown},
		{"null twice in a oneOf", `{"oneOf":[{"type":"null"},{"type":"string"}]}`, `{"oneOf":[{"type":"null"},{"type":["string","null"]}]}`, unknown, unknown},
		{"beside a $ref", `{"$ref":"#/definitions/t","maxLength":1` + text, `{"type":"string","maxLength":1}`, unknown, unknown},
		{"bound beside a $ref", `{"$ref":"#/definitions/t","maxLength":1` + text, `{"$ref":"#/definitions/t","maxLength":2` + text, ok, no},
		{"removed format", `{"type":"string","format":"date"}`, `{"type":"string"}`, ok, unknown},
		{"names", `{"propertyNames":{"enum":["a"]}}`, `{"propertyNames":{"enum":["a","b"]}}`, ok, no},
		{"enum as oneOf", `{"oneOf":[{"const":1},{"const":2}]}`, `{"oneOf":[{"const":1},{"const":3},{"const":2}]}`, ok, unknown},
		{"value twice in a oneOf", `{"oneOf":[{"const":1},{"const":2}]}`, `{"oneOf":[{"const":1},{"enum":[1,2]}]}`, unknown, unknown},
		{"written out", `{"$ref":"#/definitions/t"` + text, `{"type":"string"}`, ok, ok},
		{"definition for others", `{"definitions":{"t":{"enum":[1]}}}`, `{"definitions":{"t":{"enum":[1,2]}}}`, ok, no},
		{"own name", `{"$id":"http://example.com/1"}`, `{"$id":"http://example.com/2"}`, ok, ok},
		{"new reference", closed(""), closed(`"p":{"$ref":"r"}`) + "@r {}", ok, no},
		{"renamed reference", `{"$ref":"a/r"}@a/r {}`, `{"$ref":"a/r"}@r false`, no, ok},
		{"endless", `{"type":"string"}`, `{"anyOf":[{"$ref":"#"}]}`, "unknown: without end", unknown},
	})
}

// No other change passes for compatible.
func TestJSONOtherChanges(t *testing.T) {
	var changes []change
	for _, pair := range [][2]string{
		{`{"connect.type":"int16"}`, `{"connect.type":"int32"}`},
		{`{"format":"date"}`, `{"format":"email"}`},
		{`{"pattern":"(?=a)(a)\\1"}`, `{"pattern":"[[:alpha:]]"}`},
		{`{"multipleOf":2}`, `{"multipleOf":4}`},
		{`{"items":{}}`, `{"items":[{}]}`},
		{`{"dependencies":{"a":["b"]}}`, `{"dependencies":{"a":["c"]}}`},
		{`{"not":{"required":["a"]}}`, `{"not":{"required":["b"]}}`},
		{`{"not":{"enum":[1]}}`, `{"not":{"enum":[1,2]}}`},
		{`{"oneOf":[{"maximum":1},{"minimum":3}]}`, `{"oneOf":[{"maximum":4},{"minimum":3}]}`},
	} {
		changes = append(changes, change{pair[1], open(`"p":` + pair[0]), open(`"p":` + pair[1]), "unknown: #/properties/p/", unknown})
	}
	testChanges(t, schema.JSON, changes)
}

// Trying the branches of an anyOf can take exponential time.
func TestJSONLimits(t *testing.T) {
	const level = `"d<i>":{"anyOf":[{"items":{"$ref":"#/$defs/d<i+1>"}},{"items":{"$ref":"#/$defs/d<i+1>"}}]}`
	ending := func(last string) *schema.Schema {
		return parse(schema.JSON, `{"$ref":"#/$defs/d0","$defs":{`+repeat(40, level, ",")+`,"d40":`+last+"}}")
	}
	expect(t, ending(`{"maximum":2}`), ending(`{"maximum":1}`), ok)
	expect(t, ending(`{"maximum":1}`), ending(`{"maximum":2}`), "unknown: too complex")

	// A long anyOf is judged, but not a large value that is compared again and again.
	constants := repeat(1000, `{"const":"zone <i>"}`, ",")
	expect(t, parse(schema.JSON, `{"anyOf":[{"const":"new"},`+constants+"]}"), parse(schema.JSON, `{"anyOf":[`+constants+"]}"), ok)
	large := `,"$defs":{"e":{"enum":[[1],[` + repeat(5000, "null", ",") + "]]}}"
	reader := `{"properties":{` + repeat(1000, `"p<i>":{"$ref":"#/$defs/e"}`, ",") + "}" + large + "}"
	expect(t, parse(schema.JSON, reader), parse(schema.JSON, open(repeat(1000, `"p<i>":{"const":[1]}`, ","))), "unknown: too complex")
}
