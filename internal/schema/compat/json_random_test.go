package compat

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	library "github.com/santhosh-tekuri/jsonschema/v6"

	"klogfs/internal/schema"
	"klogfs/internal/test/fixture"
)

// A variator makes random schemas. Two with the same shape differ only where their slips say so.
type variator struct{ shape, slips *rand.Rand }

func (v variator) pick(choices ...string) string {
	i := v.shape.IntN(len(choices))
	if v.slips.IntN(8) == 0 {
		i = v.slips.IntN(len(choices))
	}
	return choices[i]
}

func (v variator) subschema(depth int, ref string) string {
	inner := func() string { return v.subschema(depth-1, ref) }
	plain := v.pick(`"type":"string"`, `"type":"integer"`, `"type":"number"`, `"type":["null","string"]`, `"type":"object"`, `"title":""`,
		`"enum":["a"]`, `"enum":["a","ab",1,null]`, `"const":1`, `"type":"array"`, `"type":"boolean"`) + "," +
		v.pick(`"minimum":1`, `"exclusiveMinimum":1`, `"maximum":1.5`, `"exclusiveMaximum":2`, `"maxLength":1`, `"minLength":1`, `"minItems":1`,
			`"required":["a"]`, `"additionalProperties":false`, `"pattern":"b"`, `"x":1`, `"examples":[]`, `"examples":[]`)
	if depth > 0 {
		first, second := inner(), inner()
		list := fmt.Sprintf(`"%s":[%s,%s]`, v.pick("anyOf", "anyOf", "oneOf", "allOf"), first, second)
		nested := v.pick(list, list, `"properties":{"a":`+first+"}", `"items":`+first, `"not":`+first, ref)
		plain = v.pick(nested, nested, plain+","+nested)
	}
	return fmt.Sprintf(v.pick("{%s}", "{%s}", "{%s}", `{"anyOf":[{%s},{"type":"null"}]}`, `{"oneOf":[{"type":"null"},{%s}]}`), plain)
}

func (v variator) schema() string {
	draft := v.pick("draft-07/schema#", "draft/2020-12/schema")
	root := v.subschema(v.shape.IntN(3), `"$ref":"#/definitions/d"`)
	text := `{"$schema":"http://json-schema.org/` + draft + `","definitions":{"d":` + v.subschema(1, `"items":{"$ref":"#"}`) + "}," + root[1:]
	if strings.Contains(draft, "07") { // the validator applies a const beside a $ref, which this draft forbids
		return strings.ReplaceAll(text, `"const":1`, `"enum":[1]`)
	}
	return text
}

// If a random change is called compatible, a validator accepts each of the writer's values with the reader's schema.
func TestJSONNeverGuesses(t *testing.T) {
	texts := strings.Fields(`null true false 0 1 1.25 1.75 2 "" "a" "b" "ab" [] {} {"b":1}`)
	for _, text := range texts {
		texts = append(texts, "["+text+"]", `{"a":`+text+"}", `[{"a":`+text+"}]", `{"a":[`+text+"]}", `{"a":{"a":`+text+"}}", "[["+text+"]]")
	}
	parseValue := func(text string) any {
		v, err := library.UnmarshalJSON(strings.NewReader(text))
		if err != nil {
			t.Fatal(text, err)
		}
		return v
	}
	compile := func(text string) *library.Schema {
		c := library.NewCompiler()
		if err := c.AddResource("s", parseValue(text)); err != nil {
			t.Fatal(err)
		}
		return c.MustCompile("s")
	}
	rounds, accepted := fixture.SoakSize(1000, 100_000), 0
	for seed := range uint64(rounds) {
		version := func(number uint64) string {
			return variator{rand.New(rand.NewPCG(seed, 0)), rand.New(rand.NewPCG(seed, number))}.schema()
		}
		reader, writer := version(1), version(2)
		problems, err := Check(parse(schema.JSON, reader), parse(schema.JSON, writer))
		if err != nil || len(problems) > 0 || reader == writer {
			continue
		}
		accepted++
		r, w := compile(reader), compile(writer)
		for _, text := range texts {
			if v := parseValue(text); w.Validate(v) == nil && r.Validate(v) != nil {
				t.Fatalf("%s is valid for\n%s, but not for\n%s", text, writer, reader)
			}
		}
	}
	if accepted < rounds/20 {
		t.Errorf("only %d of %d changes were accepted", accepted, rounds)
	}
	t.Logf("%d of %d changes were accepted", accepted, rounds)
}
