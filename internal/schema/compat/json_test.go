package compat

import (
	"fmt"
	"strings"
	"testing"

	"klogfs/internal/schema"
)

// The verdicts in this file are those of Confluent's registry with its default policy, even where they ignore what values are valid.

const (
	propertyA, propertyB = `"a":{"type":"string"}`, `"b":{"type":"integer"}`
	bothProperties       = propertyA + "," + propertyB

	anyString, onlyNull = `{"type":"string"}`, `{"type":"null"}`

	draft4    = `"$schema":"http://json-schema.org/draft-04/schema#"`
	draft7    = `"$schema":"http://json-schema.org/draft-07/schema#"`
	draft2019 = `"$schema":"https://json-schema.org/draft/2019-09/schema"`
	draft2020 = `"$schema":"https://json-schema.org/draft/2020-12/schema"`
)

func open(properties string, keywords ...string) string {
	return `{"type":"object","properties":{` + properties + "}" + strings.Join(append([]string{""}, keywords...), ",") + "}"
}

func closed(properties string, keywords ...string) string {
	return open(properties, append(keywords, `"additionalProperties":false`)...)
}

// with adds a keyword to the first object of a schema.
func with(keyword, text string) string {
	return strings.Replace(strings.Replace(text, "{", "{"+keyword+",", 1), ",}", "}", 1)
}

// testEverywhere tests changes of a subschema in each place whose subschemas are compared, in an old draft and a new one.
func testEverywhere(t *testing.T, changes []change) {
	const definitions = `"$defs":{"Status":{"type":"string","enum":["new","paid"]},"Text":{"type":"string"}}`
	var all []change
	for _, place := range []string{
		closed(`"p":X`),
		`{"type":"array","items":{"additionalProperties":X}}`,
		`{"oneOf":[` + onlyNull + "," + open(`"p":X`) + "," + closed(propertyB) + "]}",
		`{"type":["object","null"],"properties":{"p":X}}`,
		open(`"p":{"$ref":"#/definitions/a%20~1b"},"next":{"$ref":"#"}`, `"definitions":{"a /b":X}`),
	} {
		for _, draft := range []string{draft7, draft2020} {
			outer := with(draft+","+definitions, place)
			for _, c := range changes {
				c.old = strings.Replace(outer, "X", c.old, 1)
				c.new = strings.Replace(outer, "X", c.new, 1)
				all = append(all, c)
			}
		}
	}
	testChanges(t, schema.JSON, all)
}

// An open object may lose properties, and a closed one may gain them.
func TestJSONProperties(t *testing.T) {
	const a, both, needsB = propertyA, bothProperties, `"required":["b"]`
	const partly, pattern = `"additionalProperties":{"type":"number"}`, `"patternProperties":{"^b":{"type":"integer"}}`
	testEverywhere(t, []change{
		{"open", open(a), open(both), `no: restricts the property "b"`, ok},
		{"open, any value", open(a), open(a + `,"b":{"title":"B"},"c":true`), ok, ok},
		{"open in other words", open(a), open(a, `"additionalProperties":true`), ok, ok},
		{"open by an empty schema", open(a), open(a, `"additionalProperties":{}`), no, ok},
		{"closed", closed(a), closed(both), ok, `no: lacks the property "b"`},
		{"closed, required", closed(a), closed(both, needsB), `no: requires the property "b"`, no},
		{"closed, required with a default", closed(a), closed(a+`,"b":{"default":null}`, needsB), ok, no},
		{"closed, forbidden", closed(a), closed(a + `,"b":false`), ok, ok},
		{"opened", closed(a), open(both), ok, "no: additionalProperties: only the reader"},
		{"newly required", open(both), open(both, needsB), no, ok},
		{"required without a schema", open(a), open(a, needsB), ok, ok},
		{"order", open(both, `"required":["a","b"]`), open(propertyB+","+a, `"required":["b","a"]`), ok, ok},
		{"named like an annotation", closed(a), closed(a + `,"title":{}`), ok, no},
		{"partly open", open(a, partly), open(both, partly), "no: the reader has integer, and the writer has number", ok},
		{"matching pattern", closed(a, pattern), closed(both, pattern), ok, ok},
		{"other pattern", open(propertyB, pattern), open(both, pattern), ok, `no: lacks the property "a"`},
		{"without the type", `{"properties":{` + a + "}}", open(a), ok, ok},
	})
}

// A keyword for which Confluent's registry has no rule may come, go and change anywhere, also beside another change.
func TestJSONIgnoredKeywords(t *testing.T) {
	var changes []change
	for _, inner := range []string{
		`{}`, anyString, `{"type":"string","enum":["a"]}`, `{"type":["integer","null"]}`, `{"$ref":"#/$defs/Status"}`, closed(propertyA),
		`{"oneOf":[` + onlyNull + "," + anyString + "]}", `{"not":` + anyString + "}",
	} {
		const first = `"connect.index":0,"connect.type":"int16","confluent:tags":["PII"],"example":{"type":"null"},"x-a":1,"title":"A"`
		const second = `"connect.index":1,"connect.type":"int32","connect.parameters":{"a":"b"},"nullable":true,"deprecated":true,` +
			`"readOnly":true,"$comment":"c","examples":[1],"default":null,"contentEncoding":"base64","javaType":"B","":[{}]`
		changes = append(changes,
			change{"added to " + inner, inner, with(first, inner), ok, ok},
			change{"changed in " + inner, with(first, inner), with(second, inner), ok, ok})
	}
	indexed := func(name string, i int) string {
		return fmt.Sprintf(`%q:{"type":"string","connect.index":%d}`, name, i)
	}
	testEverywhere(t, append(changes, []change{
		{"new column", closed(indexed("a", 0)), closed(indexed("b", 0) + "," + indexed("a", 1)), ok, no},
		{"format", `{"type":"string","format":"date"}`, `{"type":"string","format":"email"}`, ok, ok},
		{"new format", anyString, `{"type":"string","format":"date"}`, ok, ok},
		{"condition", `{"if":{"const":1},"then":false}`, `{"if":{"const":2},"then":false}`, ok, ok},
		{"names", open(""), open("", `"propertyNames":{"maxLength":1}`), ok, ok},
		{"decimal", `{"type":"string","connect.type":"bytes"}`, `{"type":"number","connect.type":"bytes"}`, ok, ok},
	}...))
}

// A schema may name its draft, or another one.
func TestJSONDrafts(t *testing.T) {
	text := closed(propertyA+`,"e":{"type":"string","enum":["x"]},"n":{"type":["integer","null"],"minimum":0}`, `"required":["a"]`)
	const ref, definition = `"$ref":"#/definitions/t"`, `"definitions":{"t":{"type":"string"}}`
	changes := []change{
		{"exclusive in draft 4", `{` + draft4 + `,"minimum":1,"exclusiveMinimum":true}`, `{` + draft4 + `,"minimum":1}`, ok, ok},
		{"const in draft 4", `{` + draft4 + `,"const":1}`, `{` + draft4 + `,"enum":[1,2]}`, no, ok},
		{"beside a $ref", `{` + ref + "," + definition + "}", `{"maxLength":1,` + ref + "," + definition + "}", ok, ok},
		{
			"beside a $ref in 2020-12", `{` + draft2020 + "," + ref + "," + definition + "}",
			`{` + draft2020 + `,"maxLength":1,` + ref + "," + definition + "}", no, ok,
		},
		{"format of a number", `{"type":"integer"}`, `{"type":"integer","format":"int32"}`, no, ok},
		{"format of a number in 2020-12", `{"type":"integer"}`, `{` + draft2020 + `,"type":"integer","format":"int32"}`, ok, ok},
		{"tuple", `{"items":[{}],"additionalItems":false}`, `{` + draft2020 + `,"prefixItems":[{},{}],"items":false}`, ok, "no: item 1"},
		{"dependency", `{"dependencies":{"a":["b","c"]}}`, `{` + draft2020 + `,"dependentRequired":{"a":["b"]}}`, ok, `no: "c"`},
		{"dependent schema", `{"dependencies":{"a":{"maxLength":1}}}`, `{` + draft2019 + `,"dependentSchemas":{"a":{"maxLength":2}}}`, ok, no},
		{"kind of dependency", `{"dependencies":{"a":["b"]}}`, `{"dependencies":{"a":{"required":["b"]}}}`, no, no},
	}
	for _, draft := range []string{draft4, draft7, draft2019, draft2020} {
		changes = append(changes, change{draft, text, with(draft, text), ok, ok})
	}
	testChanges(t, schema.JSON, changes)
}

// In each pair, the second subschema reads the first, but not the other way round.
func TestJSONWiderValues(t *testing.T) {
	var changes []change
	for _, c := range []struct{ narrow, wide, reason string }{
		{`{"enum":["a"]}`, `{"enum":["b","a"]}`, `allows "b"`},
		{`{"enum":[9007199254740992]}`, `{"enum":[9007199254740992,9007199254740993]}`, "9007199254740993"},
		{`{"enum":[{"title":"a"}]}`, `{"enum":[{"title":"a"},{"title":"b"}]}`, `{"title":"b"}`},
		{`{"type":"string","enum":["a"]}`, `{"type":"string","enum":["a","b"]}`, `allows "b"`},
		{`{"type":"string","enum":["a"]}`, `{"type":["string","null"],"enum":["a",null]}`, "no branch"},
		{`{"type":"string","enum":["a"]}`, anyString, "the reader has allOf[string enum], and the writer has string"},
		{`{"enum":["a"]}`, `{"anyOf":[{"enum":["a"]},` + onlyNull + "]}", "anyOf[enum null]"},
		{anyString, `{"type":["string","null"]}`, "anyOf[string null]"},
		{anyString, `{"oneOf":[` + onlyNull + "," + anyString + "]}", "oneOf[null string]"},
		{`{"$ref":"#/$defs/Text"}`, `{"anyOf":[{"$ref":"#/$defs/Text"},` + onlyNull + "]}", "anyOf"},
		{`{"type":["string","null"]}`, `{"anyOf":[{"type":"integer"},` + anyString + "," + onlyNull + "]}", "anyOf"},
		{`{"oneOf":[{"const":1},{"const":2}]}`, `{"oneOf":[{"const":1},{"const":3},{"const":2}]}`, "oneOf"},
		{`{"anyOf":[{"maximum":1},{"maximum":3}]}`, `{"anyOf":[{"maximum":3},{"maximum":2}]}`, "no branch"},
		{`{"allOf":[{"maximum":1},{"maxLength":1}]}`, `{"allOf":[{"maxLength":1}]}`, "allOf"},
		{`{"anyOf":[` + anyString + "]}", `{"oneOf":[` + onlyNull + "," + anyString + "]}", "oneOf"},
		{`{"type":"integer"}`, `{"type":"number"}`, "the reader has integer"},
		{`{"minimum":1}`, `{"minimum":0.5}`, "minimum"},
		{`{"exclusiveMaximum":5}`, `{"exclusiveMaximum":6}`, "exclusiveMaximum"},
		{`{"multipleOf":0.4}`, `{"multipleOf":0.2}`, "multipleOf"},
		{`{"maxLength":5}`, `{"maxLength":6}`, "maxLength"},
		{`{"type":"string","pattern":"a"}`, anyString, "pattern"},
		{`{"minItems":1,"maxItems":2}`, `{"maxItems":3}`, "minItems"},
		{`{"uniqueItems":true}`, `{"uniqueItems":false}`, "uniqueItems"},
		{`{"type":"array","items":` + anyString + "}", `{"type":"array"}`, "items: only the reader"},
		{`{"maxProperties":1}`, `{}`, "the writer has anything"},
		{`{"not":{"enum":[1,2]}}`, `{"not":{"enum":[1]}}`, "excludes more"},
	} {
		changes = append(changes, change{c.wide, c.narrow, c.wide, ok, "no: " + c.reason})
	}
	testEverywhere(t, changes)
}

// Subschemas are compared keyword by keyword, so these changes are refused, although the new subschema accepts each old value.
func TestJSONRefusesOtherKeywords(t *testing.T) {
	const status, ref = `{"type":"string","enum":["new","paid"]}`, `{"$ref":"#/$defs/Status"}`
	changes := []change{
		{"minimum", `{"type":"integer","exclusiveMinimum":0}`, `{"type":"integer","minimum":0}`, "no: only the reader has minimum", no},
		{"maximum", `{"exclusiveMaximum":5}`, `{"maximum":9}`, "no: only the reader has maximum", no},
		{"exclusive", `{"minimum":1}`, `{"exclusiveMinimum":0}`, no, no},
		{"no limit", anyString, `{"type":"string","minLength":0}`, no, ok},
		{"list to oneOf", `{"type":["string","null"]}`, `{"oneOf":[` + onlyNull + "," + anyString + "]}", "no: has oneOf", ok},
		{"anyOf to oneOf", `{"anyOf":[` + onlyNull + "," + anyString + "]}", `{"oneOf":[` + onlyNull + "," + anyString + "]}", no, ok},
		{"list to anyOf", `{"type":["string","null"]}`, `{"anyOf":[` + onlyNull + "," + anyString + "]}", ok, ok},
		{"two branches to one", `{"type":["integer","number"]}`, `{"type":"number"}`, no, ok},
		{"repeated branch", `{"anyOf":[` + anyString + "," + anyString + "]}", anyString, ok, ok},
		{"const to enum", `{"const":"a"}`, `{"enum":["a","b"]}`, no, no},
		{"enum to type", `{"enum":["a"]}`, anyString, no, no},
		{"other const", `{"const":"a"}`, `{"const":"b"}`, no, no},
		{"other pattern", `{"pattern":"a"}`, `{"pattern":"a|b"}`, no, no},
	}
	for _, enum := range []string{status, ref} {
		for _, choice := range []string{"anyOf", "oneOf"} {
			nullable := fmt.Sprintf(`{%q:[%s,%s],"default":null}`, choice, enum, onlyNull)
			changes = append(changes, change{nullable, enum, nullable, no, no})
		}
	}
	testEverywhere(t, changes)
}

// A reference counts as its target, and a definition only where a reference uses it.
func TestJSONReferences(t *testing.T) {
	recursive := func(draft, anchor, ref, property string) string {
		return closed(`"next":{`+ref+"},"+property, draft, anchor)
	}
	const dynamicAnchor, dynamicRef = `"$dynamicAnchor":"n"`, `"$dynamicRef":"#n"`
	testChanges(t, schema.JSON, []change{
		{
			"moved anchor", open(`"a":{"$ref":"#t"}`, `"definitions":{"A":{"$id":"#t","type":"string"}}`),
			open(`"a":{"$ref":"#t"}`, `"definitions":{"B":{"$id":"#t","type":"integer"}}`), no, no,
		},
		{"written out", `{"$ref":"#/definitions/t","definitions":{"t":` + anyString + "}}", anyString, ok, ok},
		{"unused definition", `{"definitions":{"t":{"enum":[1]}}}`, `{"definitions":{"t":{"enum":[2]}}}`, ok, ok},
		{"own name", `{"$id":"http://example.com/1"}`, `{"$id":"http://example.com/2"}`, ok, ok},
		{"new reference", closed(""), closed(`"p":{"$ref":"r"}`) + "@r {}", ok, no},
		{"changed reference", `{"$ref":"r.json"}@r.json ` + closed(""), `{"$ref":"r.json"}@r.json ` + closed(propertyA), ok, "no: r.json#"},
		{"renamed reference", `{"$ref":"a/r"}@a/r {}`, `{"$ref":"a/r"}@r false`, no, ok},
		{"dynamic", recursive(draft2020, dynamicAnchor, dynamicRef, propertyA), closed(`"next":` + anyString + "," + propertyA), no, no},
		{
			"recursive", recursive(draft2019, `"$recursiveAnchor":true`, `"$recursiveRef":"#"`, propertyA),
			recursive(draft2020, dynamicAnchor, dynamicRef, bothProperties), ok, no,
		},
		{"endless", `{"$ref":"#"}`, `{"anyOf":[{"$ref":"#"}]}`, ok, ok},
	})
}

// A comparison takes no exponential time, and gives up if it has too much to do.
func TestJSONLimits(t *testing.T) {
	const level = `"d<i>":{"anyOf":[{"items":{"$ref":"#/$defs/d<i+1>"}},{"title":"","items":{"$ref":"#/$defs/d<i+1>"}}]}`
	ending := func(last string) *schema.Schema {
		return parse(schema.JSON, `{"$ref":"#/$defs/d0","$defs":{`+repeat(40, level, ",")+`,"d40":`+last+"}}")
	}
	expect(t, ending(`{"maximum":2}`), ending(`{"maximum":1}`), ok)
	expect(t, ending(`{"maximum":1}`), ending(`{"maximum":2}`), no)

	// A long anyOf is judged, but not a large value that is compared again and again.
	constants := repeat(1000, `{"const":"zone <i>"}`, ",")
	expect(t, parse(schema.JSON, `{"anyOf":[{"const":"new"},`+constants+"]}"), parse(schema.JSON, `{"anyOf":[`+constants+"]}"), ok)
	large := `,"$defs":{"e":{"enum":[1,"` + strings.Repeat("x", 300_000) + `"]}}`
	reader := `{"properties":{` + repeat(1000, `"p<i>":{"$ref":"#/$defs/e"}`, ",") + "}" + large + "}"
	expect(t, parse(schema.JSON, reader), parse(schema.JSON, open(repeat(1000, `"p<i>":{"enum":[1]}`, ","))), "unknown: too complex")
}
