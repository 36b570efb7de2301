package compat

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"

	"klogfs/internal/schema/jsonschema"
)

// A subschema is a part of a JSON Schema with a single form. References can make cycles of them.
//
// If a JSON object has several forms, such as a type and an enum, it is an allOf with a branch for each. A list of types is an anyOf.
type subschema struct {
	jsonschema.Place
	linked *jsonschema.Linked
	// keywords has those that the draft knows. It may also have the keywords of other forms.
	keywords object
	// form is the name of a type, a keyword, anything or nothing.
	form string
	// branches has the subschemas of an allOf, anyOf or oneOf, or the target of a $ref.
	branches []*subschema
}

const anything, nothing = "anything", "nothing"

// implyingKeywords has the keywords that give a subschema a form, even without the keyword "type".
var implyingKeywords = map[string][]string{
	"string": {"minLength", "maxLength", "pattern", "format"},
	"number": {"minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"},
	"array":  {"items", "prefixItems", "additionalItems", "unevaluatedItems", "minItems", "maxItems", "uniqueItems", "contains"},
	"object": {
		"properties", "patternProperties", "additionalProperties", "unevaluatedProperties", "propertyNames", "required",
		"minProperties", "maxProperties", "dependencies", "dependentRequired", "dependentSchemas",
	},
	"enum":  {"enum"},
	"const": {"const"},
	"not":   {"not"},
	"if":    {"if", "then", "else"},
}

// These have the first and the last draft in which a keyword counts.
var (
	firstDraft = map[string]int{
		"const": 6, "contains": 6, "propertyNames": 6, "if": 7, "then": 7, "else": 7, "prefixItems": 2020,
		"unevaluatedItems": 2019, "unevaluatedProperties": 2019, "dependentRequired": 2019, "dependentSchemas": 2019,
	}
	lastDraft = map[string]int{"format": 7, "dependencies": 7, "additionalItems": 2019}
)

// keywordsAt returns the keywords that count at a place.
func keywordsAt(p jsonschema.Place) object {
	keywords := maps.Clone(asObject(p.JSON))
	hasOnlyRef := p.Draft <= 7 && has(keywords, "$ref")
	maps.DeleteFunc(keywords, func(keyword string, _ any) bool {
		last, hasLast := lastDraft[keyword]
		isOfOtherDraft := p.Draft < firstDraft[keyword] || hasLast && p.Draft > last
		return isOfOtherDraft || hasOnlyRef && keyword != "$ref"
	})
	return keywords
}

// at returns the subschema at a place of a schema.
func (j *jsonJudge) at(linked *jsonschema.Linked, p jsonschema.Place) *subschema {
	key := location{linked, p.Address}
	if known := j.subschemas[key]; known != nil {
		return known
	}
	s := &subschema{Place: p, linked: linked, keywords: keywordsAt(p)}
	j.subschemas[key] = s
	switch parts := j.partsOf(s); {
	case p.JSON == false:
		s.form = nothing
	case len(parts) == 0:
		s.form = anything
	case len(parts) == 1:
		*s = *parts[0]
	default:
		*s = *s.part("allOf", parts...)
	}
	return s
}

// part returns a subschema with the same place and keywords.
func (s *subschema) part(form string, branches ...*subschema) *subschema {
	return &subschema{Place: s.Place, linked: s.linked, keywords: s.keywords, form: form, branches: branches}
}

// partsOf returns a subschema for each form that the keywords of s have.
func (j *jsonJudge) partsOf(s *subschema) (parts []*subschema) {
	targets, err := s.linked.Targets(s.Place)
	j.fail(err)
	for _, target := range targets {
		parts = append(parts, s.part("$ref", j.at(s.linked, target)))
	}
	for _, keyword := range []string{"allOf", "anyOf", "oneOf"} {
		if has(s.keywords, keyword) {
			parts = append(parts, s.part(keyword, j.distinctBranches(s, keyword)...))
		}
	}
	var types []*subschema
	isTyped := map[string]bool{}
	typeNames, isList := s.keywords["type"].([]any)
	if !isList {
		typeNames = []any{s.keywords["type"]}
	}
	for _, v := range typeNames {
		if name, ok := v.(string); ok {
			types = append(types, s.part(name))
			isTyped[name] = true
		}
	}
	if isList {
		types = []*subschema{s.part("anyOf", types...)}
	}
	parts = append(parts, types...)
	isTyped["number"] = isTyped["number"] || isTyped["integer"]
	isPresent := func(keyword string) bool { return has(s.keywords, keyword) }
	for _, form := range names(implyingKeywords, nil) {
		if !isTyped[form] && slices.ContainsFunc(implyingKeywords[form], isPresent) {
			parts = append(parts, s.part(form))
		}
	}
	return parts
}

// distinctBranches returns the subschemas in the list of a keyword. Equal ones count once.
func (j *jsonJudge) distinctBranches(s *subschema, keyword string) (branches []*subschema) {
	seen := map[string]bool{}
	for i, branch := range asList(s.keywords[keyword]) {
		text := j.textOf(branch)
		if !seen[text] {
			seen[text] = true
			branches = append(branches, j.element(s, keyword, i))
		}
	}
	return branches
}

// child returns the subschema of a keyword, or nil.
func (j *jsonJudge) child(s *subschema, keyword string) *subschema {
	if keyword == "" || !has(s.keywords, keyword) {
		return nil
	}
	return j.at(s.linked, s.Child(keyword))
}

// member returns the subschema that a keyword has for a name, or nil.
func (j *jsonJudge) member(s *subschema, keyword, name string) *subschema {
	if !has(asObject(s.keywords[keyword]), name) {
		return nil
	}
	return j.at(s.linked, s.Child(keyword).Child(name))
}

// element returns a subschema in the list of a keyword, or nil.
func (j *jsonJudge) element(s *subschema, keyword string, i int) *subschema {
	if keyword == "" || i >= len(asList(s.keywords[keyword])) {
		return nil
	}
	return j.at(s.linked, s.Child(keyword).Child(strconv.Itoa(i)))
}

// textOf returns the same text for equal JSON values.
func (j *jsonJudge) textOf(v any) string {
	const bytesPerStep = 64
	if j.err != nil {
		return ""
	}
	text, err := json.Marshal(v)
	j.fail(err)
	j.spend(1 + len(text)/bytesPerStep)
	return string(text)
}

// names returns the names that either map has, in order.
func names[V any](r, w map[string]V) []string {
	all := slices.AppendSeq(slices.Collect(maps.Keys(r)), maps.Keys(w))
	slices.Sort(all)
	return slices.Compact(all)
}
