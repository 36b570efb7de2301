package compat

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	library "github.com/twmb/avro"

	"klogfs/internal/schema"
	"klogfs/internal/schema/avro"
)

// defaultType stands in for each default. The library takes exponential time to check defaults, and registries don't check them.
const defaultType = "klogfs.Default"

// anyValue is a default that fits each type.
type anyValue struct{}

func checkAvro(found *findings, reader, writer *schema.Schema) error {
	r, w, err := parseBoth(reader, writer, func(s *schema.Schema) (*library.Schema, error) { return parseAvro(s, s == reader) })
	if err != nil {
		return err
	}
	if isTooComplex(r, w) {
		return errTooComplex
	}
	err = library.CheckCompatibility(w, r)
	problem, ok := errors.AsType[*library.CompatibilityError](err)
	switch {
	case !ok:
		return err
	case problem.WriterType == "":
		found.add("%s: the writer lacks this field, and the reader has no default", problem.Path)
	case problem.ReaderType == "union": // it may be a union only because of defaultType
		found.add("%s: the reader's type can't read the writer's %s", problem.Path, problem.WriterType)
	default:
		found.add("%s: %s (the reader has %s, and the writer %s)", problem.Path, problem.Detail, problem.ReaderType, problem.WriterType)
	}
	return nil
}

// parseAvro returns a record that has the schema as its field "#". The other fields define the references, and match none
// of the other side. The library's SchemaCache would copy each type for all types around it.
func parseAvro(s *schema.Schema, isReader bool) (*library.Schema, error) {
	if _, err := avro.Compile(s); err != nil { // it checks the limits
		return nil, err
	}
	texts := []string{`{"type":"array","items":{"type":"fixed","size":0,"name":"` + defaultType + `"}}`}
	for _, r := range s.References {
		if !slices.Contains(texts, r.Text) {
			texts = append(texts, r.Text)
		}
	}
	var fields []any
	for i, text := range append(texts, s.Text) {
		field := object{"name": "#"}
		if i < len(texts) {
			field = object{"name": fmt.Sprintf("reference %d (reader: %t)", i, isReader), "default": anyValue{}}
		}
		var kind any
		if err := json.Unmarshal([]byte(text), &kind); err != nil {
			return nil, err
		}
		field["type"] = kind
		fields = append(fields, field)
	}
	whole := object{"type": "record", "name": "whole schema", "fields": fields}
	simplifyFields(whole, isReader)
	text, err := json.Marshal(whole)
	if err != nil {
		return nil, err
	}
	return library.Parse(string(text), library.WithLaxNames(nil)) // Java accepts more names than the specification
}

// simplifyFields removes all defaults of fields in a type. A reader's field gets the branch defaultType instead.
func simplifyFields(kind any, isReader bool) {
	for _, branch := range asList(kind) {
		simplifyFields(branch, isReader)
	}
	for _, attribute := range []string{"type", "items", "values"} {
		if inner := asObject(kind)[attribute]; inner != nil {
			simplifyFields(inner, isReader)
		}
	}
	fields := asList(asObject(kind)["fields"])
	for i, v := range fields {
		field := asObject(v)
		simplifyFields(field["type"], isReader)
		simple := object{"name": field["name"], "type": field["type"], "aliases": append([]any{}, asList(field["aliases"])...)}
		if isReader && hasUsableDefault(field) {
			branches, isUnion := field["type"].([]any)
			if !isUnion {
				branches = []any{field["type"]}
			}
			simple["type"] = append([]any{defaultType}, branches...)
			simple["default"] = ""
		}
		fields[i] = simple
	}
}

// hasUsableDefault is false for a default of the wrong kind, such as null for a string. It can't fill an old record.
func hasUsableDefault(field object) bool {
	branches, isUnion := field["type"].([]any)
	if !isUnion {
		branches = []any{field["type"]}
	}
	return has(field, "default") && slices.ContainsFunc(branches, func(branch any) bool { return mayHold(branch, field["default"]) })
}

// mayHold reports whether a type can have a value, without looking into records, arrays and maps.
func mayHold(kind, value any) bool {
	if value == (anyValue{}) {
		return true
	}
	if inner := asObject(kind)["type"]; inner != nil {
		return mayHold(inner, value)
	}
	name, _ := kind.(string)
	fits := value != nil // for the name of a type
	switch name {
	case "null":
		fits = value == nil
	case "boolean":
		_, fits = value.(bool)
	case "int", "long":
		_, fits = value.(float64)
	case "string", "bytes", "enum", "fixed":
		_, fits = value.(string)
	case "array":
		_, fits = value.([]any)
	case "record", "map":
		_, fits = value.(object)
	}
	return fits
}
