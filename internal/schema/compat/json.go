package compat

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"klogfs/internal/schema"
)

// annotations don't restrict values.
var annotations = []string{"title", "description", "$comment", "examples", "default", "deprecated", "readOnly", "writeOnly"}

// A jsonJudge compares the subschemas that have the same path. It follows no $ref, since it compares their targets anyway.
type jsonJudge struct {
	*findings
	// hasExactRef is set if a $ref stands where nothing may change.
	hasExactRef bool
	// documents has the names of the schema and its references.
	documents []string
}

func checkJSON(found *findings, reader, writer *schema.Schema) error {
	r, w, err := parseBoth(reader, writer, parseJSON)
	if err != nil {
		return err
	}
	shared := slices.DeleteFunc(names(r, w), func(name string) bool { return r[name] == nil || w[name] == nil })
	if len(shared) < min(len(r), len(w)) { // a $ref may find another name
		return errors.New("the names of the references have changed")
	}
	j := jsonJudge{findings: found, documents: shared}
	for _, name := range shared {
		if err := j.compare(name+"#", r[name], w[name], false); err != nil {
			return err
		}
	}
	if !j.hasExactRef {
		return nil
	}
	for _, name := range shared {
		if err := j.compare(name+"#", r[name], w[name], true); err != nil {
			*found = nil // they may have the opposite meaning there
			return fmt.Errorf("%w, and an alternative or a condition has a $ref", err)
		}
	}
	return nil
}

// compare judges two subschemas. If exact is set, any change is an error: below a keyword such as "not", accepting more
// values can make the whole schema accept fewer.
func (j *jsonJudge) compare(path string, reader, writer any, exact bool) error {
	r, w := rules(reader), rules(writer)
	exact = exact || r["unevaluatedProperties"] != nil // it depends on the properties of other subschemas
	for _, keyword := range names(r, w) {
		isOwnName := (keyword == "$id" || keyword == "id") && path == "#"
		if isOwnName || !exact && isAboutProperties(keyword, r, w) {
			continue
		}
		if err := j.compareKeyword(path, keyword, r, w, exact); err != nil {
			return err
		}
	}
	if exact {
		return nil
	}
	return j.compareProperties(path, r, w)
}

// compareKeyword returns an error unless a keyword is the same in r and w, apart from its subschemas.
func (j *jsonJudge) compareKeyword(path, keyword string, r, w object, exact bool) error {
	isRef := keyword == "$ref" || keyword == "$dynamicRef" || keyword == "$recursiveRef"
	j.hasExactRef = j.hasExactRef || exact && isRef
	if target, isText := r[keyword].(string); isRef && isText && !j.isPath(target) {
		return fmt.Errorf("%s/%s names an $id or an anchor, which may have moved", path, keyword)
	}
	readers, writers := subschemas(keyword, r[keyword]), subschemas(keyword, w[keyword])
	isDefinitions := keyword == "definitions" || keyword == "$defs" // a new one counts only where a $ref uses it
	same := has(r, keyword) == has(w, keyword) && (readers != nil || reflect.DeepEqual(r[keyword], w[keyword]))
	exact = exact || !isDefinitions && !passesOn(keyword, readers)
	for _, step := range names(readers, writers) {
		if readers[step] == nil || writers[step] == nil {
			same = false
		} else if err := j.compare(path+"/"+keyword+step, readers[step], writers[step], exact); err != nil {
			return err
		}
	}
	if !same && !isDefinitions {
		return fmt.Errorf("%s/%s has changed", path, keyword)
	}
	return nil
}

// isPath reports whether the target of a $ref has the same path in both schemas.
func (j *jsonJudge) isPath(target string) bool {
	document, fragment, _ := strings.Cut(target, "#")
	return slices.Contains(j.documents, document) && (fragment == "" || fragment[0] == '/')
}

// subschemas returns those in a keyword's value by their paths, or nil if the value is data.
func subschemas(keyword string, value any) object {
	all := object{}
	switch keyword {
	case "properties", "patternProperties", "dependentSchemas", "dependencies", "definitions", "$defs":
		for name, member := range asObject(value) {
			all["/"+name] = member
		}
	case "allOf", "anyOf", "oneOf", "not", "if", "then", "else", "additionalProperties", "unevaluatedProperties", "propertyNames",
		"items", "prefixItems", "additionalItems", "unevaluatedItems", "contains":
		elements, isList := value.([]any)
		for i, element := range elements {
			all["/"+strconv.Itoa(i)] = element
		}
		if !isList {
			all[""] = value
		}
	default:
		return nil
	}
	return all
}

// passesOn reports whether a change in the subschemas of a keyword has the same verdict for the schema that has the keyword.
func passesOn(keyword string, subschemas object) bool {
	if keyword == "allOf" || keyword == "anyOf" || keyword == "oneOf" { // if it wraps one subschema, or makes it nullable
		isNull := func(v any) bool { return asObject(v)["type"] == "null" }
		return len(slices.DeleteFunc(slices.Collect(maps.Values(subschemas)), isNull)) == 1
	}
	return keyword == "items" || keyword == "prefixItems" || keyword == "additionalProperties"
}

// rules returns the keywords of a subschema that may restrict values.
func rules(subschema any) object {
	keywords, isObject := subschema.(object)
	if !isObject && subschema != true { // it is false, or a list in "dependencies"
		return object{"type": subschema}
	}
	keywords = maps.Clone(keywords)
	for _, keyword := range annotations {
		delete(keywords, keyword)
	}
	return keywords
}

// names returns the names that either object has, in order.
func names(r, w object) []string {
	all := slices.AppendSeq(slices.Collect(maps.Keys(r)), maps.Keys(w))
	slices.Sort(all)
	return slices.Compact(all)
}
