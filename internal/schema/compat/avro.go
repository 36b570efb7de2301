package compat

import (
	"encoding/json"
	"fmt"
	"slices"

	library "github.com/twmb/avro"

	"klogfs/internal/schema"
	"klogfs/internal/schema/avro"
)

func checkAvro(found *findings, reader, writer *schema.Schema) error {
	conflicts, err := avro.Conflicts(reader, writer, maxProblems)
	for _, conflict := range conflicts {
		found.add("%s", conflict)
	}
	return err
}

// validateAvro lets the library parse a record that has a field for each reference, and one for the schema. Its SchemaCache
// would copy each type for all types around it.
func validateAvro(s *schema.Schema) error {
	if _, err := avro.Compile(s); err != nil { // it checks the limits
		return err
	}
	var texts []string
	for _, r := range s.References {
		if !slices.Contains(texts, r.Text) {
			texts = append(texts, r.Text)
		}
	}
	var fields []any
	for i, text := range append(texts, s.Text) {
		var kind any
		if err := json.Unmarshal([]byte(text), &kind); err != nil {
			return err
		}
		fields = append(fields, object{"name": fmt.Sprint("part ", i), "type": kind})
	}
	whole := object{"type": "record", "name": "whole schema", "fields": fields}
	removeDefaults(whole)
	text, err := json.Marshal(whole)
	if err != nil {
		return err
	}
	_, err = library.Parse(string(text), library.WithLaxNames(nil)) // Java accepts more names than the specification
	return err
}

// removeDefaults removes those of all fields in a type. Registries don't check them, and the library takes exponential time for that.
func removeDefaults(kind any) {
	for _, branch := range asList(kind) {
		removeDefaults(branch)
	}
	for _, attribute := range []string{"type", "items", "values"} {
		if inner := asObject(kind)[attribute]; inner != nil {
			removeDefaults(inner)
		}
	}
	fields := asList(asObject(kind)["fields"])
	for i, v := range fields {
		field := asObject(v)
		removeDefaults(field["type"])
		fields[i] = object{"name": field["name"], "type": field["type"], "aliases": append([]any{}, asList(field["aliases"])...)}
	}
}
