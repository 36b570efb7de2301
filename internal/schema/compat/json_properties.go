package compat

import "fmt"

// isPartlyOpen reports whether an object allows only some of the properties that it doesn't name.
func isPartlyOpen(o object) bool {
	return o["patternProperties"] != nil || len(rules(asObject(o["additionalProperties"]))) > 0
}

func isClosed(o object) bool { return o["additionalProperties"] == false }

// isAboutProperties reports whether compareProperties judges a keyword.
func isAboutProperties(keyword string, r, w object) bool {
	if keyword == "additionalProperties" {
		return !isPartlyOpen(r) && !isPartlyOpen(w)
	}
	return keyword == "properties" || keyword == "required"
}

func (j *jsonJudge) compareProperties(path string, r, w object) error {
	if isClosed(r) && !isClosed(w) {
		j.add("%s: the writer allows additional properties, and the reader doesn't", path)
	}
	j.compareRequired(path, r, w)
	readers, writers := asObject(r["properties"]), asObject(w["properties"])
	for _, name := range names(readers, writers) {
		switch reader, writer := readers[name], writers[name]; {
		case reader != nil && writer != nil:
			if err := j.compare(path+"/properties/"+name, reader, writer, false); err != nil {
				return err
			}
		case isPartlyOpen(r) || isPartlyOpen(w):
			return fmt.Errorf("%s: only one schema has the property %q, and other keywords may apply to it", path, name)
		case reader == nil && isClosed(r) && writer != false:
			j.add("%s: the reader lacks the property %q, and allows no additional properties", path, name)
		case writer == nil && !isClosed(w) && len(rules(reader)) > 0:
			j.add(`%s: the reader restricts the property %q, but the writer allows any value, since it lacks "additionalProperties": false`, path, name)
		}
	}
	return nil
}

// compareRequired lets the reader require a property that has a default, as Confluent's registry does.
func (j *jsonJudge) compareRequired(path string, r, w object) {
	written := required(w)
	for _, name := range names(required(r), nil) {
		property := asObject(asObject(r["properties"])[name])
		if !has(written, name) && !has(property, "default") {
			j.add("%s: the reader requires the property %q, which has no default, and the writer doesn't", path, name)
		}
	}
}

func required(o object) object {
	set := object{}
	for _, name := range asList(o["required"]) {
		set[fmt.Sprint(name)] = true
	}
	return set
}
