package compat

import "fmt"

// A slot is what a subschema says about a property of an object, or about an item of a tuple.
type slot struct {
	// own is nil unless the subschema names the property, or lists the item.
	own *subschema
	// rest applies without own. It is nil if any value is allowed, and has the form nothing if none is.
	rest *subschema
}

// compareSlots compares a property or an item that at least one of the subschemas has. closer is the keyword that forbids other ones.
func (j *jsonJudge) compareSlots(found *findings, r, w slot, name, closer string) {
	switch {
	case r.own != nil && w.own != nil:
		found.addAll(j.compare(r.own, w.own))
	case r.own != nil && w.rest != nil:
		found.addAll(j.compare(r.own, w.rest))
	case r.own != nil:
		if r.own.form != anything {
			found.add(`%s: the reader restricts the %s, but the writer allows any value, since it lacks %q: false`, r.own.Path(), name, closer)
		}
	case r.rest == nil:
	case r.rest.form == nothing && w.own.form != nothing:
		found.add("%s: the reader lacks the %s, and allows no additional ones", r.rest.Path(), name)
	default:
		found.addAll(j.compare(r.rest, w.own))
	}
}

// compareOptional compares two subschemas that are nil if they are missing.
func (j *jsonJudge) compareOptional(found *findings, r, w *subschema) {
	switch {
	case r == nil:
	case w == nil:
		found.add("%s: only the reader has this restriction", r.Path())
	default:
		found.addAll(j.compare(r, w))
	}
}

// additional returns the subschema for the properties or items that have none of their own, or nil if the keyword is true or missing.
func (j *jsonJudge) additional(s *subschema, keyword string) *subschema {
	if s.keywords[keyword] == true {
		return nil
	}
	return j.child(s, keyword)
}

func (j *jsonJudge) compareObjects(found *findings, r, w *subschema) {
	j.compareOptional(found, j.additional(r, "additionalProperties"), j.additional(w, "additionalProperties"))
	readerRequires := j.setOf(asList(r.keywords["required"]))
	writerRequires := j.setOf(asList(w.keywords["required"]))
	for _, name := range names(asObject(r.keywords["properties"]), asObject(w.keywords["properties"])) {
		quoted := j.textOf(name)
		reader, writer := j.property(r, name), j.property(w, name)
		j.compareSlots(found, reader, writer, "property "+quoted, "additionalProperties")
		isNeeded := reader.own != nil && readerRequires[quoted] && !has(reader.own.keywords, "default")
		mayBeMissing := writer.own != nil && !writerRequires[quoted] || writer.own == nil && writer.rest != nil
		if isNeeded && mayBeMissing {
			found.add("%s: the reader requires the property %s, which has no default, and the writer doesn't", r.Path(), quoted)
		}
	}
	for _, keyword := range []string{"dependencies", "dependentRequired", "dependentSchemas"} {
		for _, name := range names(asObject(r.keywords[keyword]), nil) {
			j.compareDependency(found, r, w, keyword, name)
		}
	}
}

// property returns the slot of a property. Beside patternProperties, a name that matches none of them counts as forbidden.
func (j *jsonJudge) property(s *subschema, name string) slot {
	if own := j.member(s, "properties", name); own != nil {
		return slot{own: own}
	}
	patterns := names(asObject(s.keywords["patternProperties"]), nil)
	j.spend(len(patterns))
	for _, pattern := range patterns {
		if j.err != nil {
			break
		}
		matches, err := j.patterns.Match(pattern, name)
		j.fail(err)
		if matches {
			return slot{rest: j.member(s, "patternProperties", pattern)}
		}
	}
	rest := j.additional(s, "additionalProperties")
	if rest == nil && len(patterns) > 0 {
		rest = s.part(nothing)
	}
	return slot{rest: rest}
}

// compareDependency compares what a keyword of the reader demands if a property is present: other properties, or a subschema.
func (j *jsonJudge) compareDependency(found *findings, r, w *subschema, keyword, name string) {
	j.spend(1)
	needed, isList := asObject(r.keywords[keyword])[name].([]any)
	writersKeyword := "dependencies"
	switch {
	case w.Draft > 7 && isList:
		writersKeyword = "dependentRequired"
	case w.Draft > 7:
		writersKeyword = "dependentSchemas"
	}
	written, isWrittenList := asObject(w.keywords[writersKeyword])[name].([]any)
	switch {
	case isList:
		if missing := j.firstMissing(needed, written); missing != "" {
			found.add("%s/%s: only the reader requires %s beside the property %q", r.Path(), keyword, missing, name)
		}
	case isWrittenList:
		j.compareOptional(found, j.member(r, keyword, name), nil)
	default:
		j.compareOptional(found, j.member(r, keyword, name), j.member(w, writersKeyword, name))
	}
}

// itemKeywords has the keywords of an array for all items, for those of a tuple, and for those after the tuple. "" stands for none.
type itemKeywords struct{ all, tuple, rest string }

func (s *subschema) itemKeywords() itemKeywords {
	_, isTuple := s.keywords["items"].([]any)
	_, isBoolean := s.keywords["items"].(bool)
	switch {
	case isTuple:
		return itemKeywords{tuple: "items", rest: "additionalItems"}
	case has(s.keywords, "prefixItems"), s.Draft > 7 && isBoolean:
		return itemKeywords{tuple: "prefixItems", rest: "items"}
	}
	return itemKeywords{all: "items", rest: "additionalItems"}
}

func (j *jsonJudge) compareArrays(found *findings, r, w *subschema) {
	if r.keywords["uniqueItems"] == true && w.keywords["uniqueItems"] != true {
		found.add("%s: only the reader has uniqueItems", r.Path())
	}
	readers, writers := r.itemKeywords(), w.itemKeywords()
	j.compareOptional(found, j.child(r, readers.all), j.child(w, writers.all))
	readersRest, writersRest := j.additional(r, readers.rest), j.additional(w, writers.rest)
	j.compareOptional(found, readersRest, writersRest)
	for i := 0; j.err == nil; i++ {
		j.spend(1)
		reader := slot{j.element(r, readers.tuple, i), readersRest}
		writer := slot{j.element(w, writers.tuple, i), writersRest}
		if reader.own == nil && writer.own == nil {
			break
		}
		j.compareSlots(found, reader, writer, fmt.Sprint("item ", i), writers.rest)
	}
}
