package compat

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"klogfs/internal/schema/jsonschema"
)

// ignored has the keywords that don't restrict values. Names and definitions count only where a $ref uses them.
var ignored = []string{
	"title", "description", "$comment", "examples", "default", "deprecated", "readOnly", "writeOnly",
	"$id", "id", "$anchor", "definitions", "$defs",
}

// A subschema is a part of a JSON Schema. References can make cycles of them.
type subschema struct {
	jsonschema.Place
	// rules has the keywords that may restrict values.
	rules object
	// inner has the subschemas of each keyword that has some, by their names or numbers. A single one has the name "".
	inner map[string]map[string]*subschema
	// choice is "", or a keyword that accepts a value if one of its branches does.
	choice   string
	branches []*subschema
	// kinds has at least those of all values that it accepts.
	kinds kinds
	// size is about how much work it is to compare it, without those within it.
	size int
}

// A graph has the subschemas of a schema by their addresses.
type graph struct {
	*jsonschema.Linked
	// isDynamic is set if the target of a reference may depend on the way to it.
	isDynamic bool
	all       map[string]*subschema
	// isClassified is false for a subschema while classify works on it.
	isClassified map[*subschema]bool
}

// at returns the subschema at a place, with all that it uses.
func (g *graph) at(p jsonschema.Place) (*subschema, error) {
	var added []*subschema
	root, err := g.add(p, &added)
	for i := 0; i < len(added) && err == nil; i++ {
		err = g.classify(added[i])
	}
	return root, err
}

func (g *graph) add(p jsonschema.Place, added *[]*subschema) (*subschema, error) {
	if known := g.all[p.Address]; known != nil {
		return known, nil
	}
	s := &subschema{Place: p, rules: rulesOf(p.JSON), inner: map[string]map[string]*subschema{}}
	g.all[p.Address] = s
	*added = append(*added, s)
	for _, keyword := range names(s.rules, nil) {
		places, err := g.placesIn(p, keyword)
		if err != nil {
			return nil, fmt.Errorf("%s/%s: %w", p.Path(), keyword, err)
		}
		if places != nil {
			s.inner[keyword] = map[string]*subschema{}
			s.size += 1 + len(places)
		} else {
			s.size += sizeOf(s.rules[keyword])
		}
		for _, name := range names(places, nil) {
			s.inner[keyword][name], err = g.add(places[name], added)
			if err != nil {
				return nil, err
			}
		}
	}
	return s, nil
}

// placesIn returns the subschemas of a keyword, or nil if its value is data.
func (g *graph) placesIn(p jsonschema.Place, keyword string) (map[string]jsonschema.Place, error) {
	value := asObject(p.JSON)[keyword]
	places := map[string]jsonschema.Place{}
	switch keyword {
	case "$ref", "$dynamicRef", "$recursiveRef":
		if g.isDynamic && keyword != "$ref" {
			return nil, errTooComplex
		}
		target, err := g.Target(p, keyword)
		places[""] = target
		return places, err
	case "properties", "patternProperties", "dependentSchemas", "dependencies":
		for name := range asObject(value) {
			places[name] = p.Child(keyword).Child(name)
		}
	case "allOf", "anyOf", "oneOf", "not", "if", "then", "else", "additionalProperties", "unevaluatedProperties", "propertyNames",
		"items", "prefixItems", "additionalItems", "unevaluatedItems", "contains":
		elements, isList := value.([]any)
		for i := range elements {
			places[strconv.Itoa(i)] = p.Child(keyword).Child(strconv.Itoa(i))
		}
		if !isList {
			places[""] = p.Child(keyword)
		}
	default:
		return nil, nil
	}
	return places, nil
}

// classify sets the choice and the kinds of a subschema.
func (g *graph) classify(s *subschema) error {
	if isDone, hasBegun := g.isClassified[s]; isDone {
		return nil
	} else if hasBegun {
		return fmt.Errorf("%s refers to itself without end", s.Path())
	}
	g.isClassified[s] = false
	s.kinds = s.ownKinds()
	for _, keyword := range []string{"oneOf", "anyOf", "allOf", "$ref"} {
		var branches []*subschema
		var some kinds
		for i := range len(s.inner[keyword]) {
			branch := cmp.Or(s.inner[keyword][strconv.Itoa(i)], s.inner[keyword][""])
			if err := g.classify(branch); err != nil {
				return err
			}
			branches = append(branches, branch)
			some |= branch.kinds
		}
		if len(branches) == 0 {
			continue
		}
		s.kinds &= some
		if keyword == "$ref" { // up to draft 7, it overrides the keywords beside it
			s.kinds = some
		}
		if len(branches) == 1 || keyword == "anyOf" || keyword == "oneOf" && areDisjoint(branches) {
			s.choice, s.branches = keyword, branches
		}
	}
	g.isClassified[s] = true
	return nil
}

// areDisjoint reports whether no value fits two subschemas, by their kinds or by the values that they list.
func areDisjoint(all []*subschema) bool {
	var some, unlisted kinds
	owners := map[string]*subschema{}
	for _, s := range all {
		values, isListed := s.listed(s.kinds)
		isListed = isListed && !has(s.rules, "$ref")
		if s.kinds&unlisted != 0 || !isListed && s.kinds&some != 0 {
			return false
		}
		some |= s.kinds
		if !isListed {
			unlisted |= s.kinds
			continue
		}
		for _, v := range values {
			if cmp.Or(owners[spelling(v)], s) != s {
				return false
			}
			owners[spelling(v)] = s
		}
	}
	return true
}

// sizeOf returns about how many values some JSON has. A long one counts as several.
func sizeOf(v any) int {
	size := 1
	switch v := v.(type) {
	case string:
		size += len(v) / 64
	case json.Number:
		size += len(v) / 8
	case []any:
		for _, element := range v {
			size += sizeOf(element)
		}
	case object:
		for name, member := range v {
			size += sizeOf(name) + sizeOf(member)
		}
	}
	return size
}

// rulesOf returns the keywords of a subschema that may restrict values.
func rulesOf(v any) object {
	keywords, isObject := v.(object)
	if !isObject && v != true { // it is false, or a list in "dependencies"
		return object{"type": v}
	}
	keywords = maps.Clone(keywords)
	for _, keyword := range ignored {
		delete(keywords, keyword)
	}
	return keywords
}

// beside returns the keywords beside the choice, if there is one.
func (s *subschema) beside() []string {
	if s.choice == "" {
		return nil
	}
	return slices.DeleteFunc(names(s.rules, nil), func(keyword string) bool { return keyword == s.choice })
}

// split returns a part with some keywords, and one with the others and the choice.
func (s *subschema) split(keywords []string) (chosen, rest *subschema) {
	chosen, rest = new(*s), new(*s)
	chosen.rules, chosen.choice = object{}, ""
	rest.rules = maps.Clone(s.rules)
	for _, keyword := range keywords {
		if has(s.rules, keyword) {
			chosen.rules[keyword] = s.rules[keyword]
			delete(rest.rules, keyword)
		}
	}
	return chosen, rest
}

// within returns the subschemas of a keyword.
func (s *subschema) within(keyword string) map[string]*subschema {
	if !has(s.rules, keyword) { // split may have removed it
		return nil
	}
	return s.inner[keyword]
}

// names returns the names that either map has, in order.
func names[V any](r, w map[string]V) []string {
	all := slices.AppendSeq(slices.Collect(maps.Keys(r)), maps.Keys(w))
	slices.Sort(all)
	return slices.Compact(all)
}
