package compat

import "fmt"

// isPartlyOpen reports whether an object allows only some of the properties that it doesn't name.
func (s *subschema) isPartlyOpen() bool {
	return s.rules["patternProperties"] != nil || len(rulesOf(asObject(s.rules["additionalProperties"]))) > 0
}

func (s *subschema) isClosed() bool { return s.rules["additionalProperties"] == false }

// isAboutProperties reports whether compareProperties judges a keyword.
func isAboutProperties(keyword string, r, w *subschema) bool {
	if keyword == "additionalProperties" {
		return !r.isPartlyOpen() && !w.isPartlyOpen()
	}
	return keyword == "properties" || keyword == "required"
}

func (j *jsonJudge) compareProperties(r, w *subschema) error {
	if r.isClosed() && !w.isClosed() {
		j.add("%s: the writer allows additional properties, and the reader doesn't", r.Path())
	}
	j.compareRequired(r, w)
	readers, writers := r.within("properties"), w.within("properties")
	for _, name := range names(readers, writers) {
		switch reader, writer := readers[name], writers[name]; {
		case reader != nil && writer != nil:
			if err := j.compare(reader, writer, anyKind); err != nil {
				return err
			}
		case r.isPartlyOpen() || w.isPartlyOpen():
			return fmt.Errorf("%s: only one schema has the property %q, and other keywords may apply to it", r.Path(), name)
		case reader == nil && r.isClosed() && writer.kinds != 0:
			j.add("%s: the reader lacks the property %q, and allows no additional properties", r.Path(), name)
		case writer == nil && !w.isClosed() && len(reader.rules) > 0:
			j.add(`%s: the reader restricts the property %q, but the writer allows any value, since it lacks "additionalProperties": false`, r.Path(), name)
		}
	}
	return nil
}

// compareRequired lets the reader require a property that has a default, as Confluent's registry does.
func (j *jsonJudge) compareRequired(r, w *subschema) {
	written := w.required()
	for _, name := range names(r.required(), nil) {
		property := asObject(asObject(r.rules["properties"])[name])
		if !has(written, name) && !has(property, "default") {
			j.add("%s: the reader requires the property %q, which has no default, and the writer doesn't", r.Path(), name)
		}
	}
}

func (s *subschema) required() object {
	set := object{}
	for _, name := range asList(s.rules["required"]) {
		set[fmt.Sprint(name)] = true
	}
	return set
}
