package recent

import (
	"bytes"
	"slices"

	"klogfs/batch"
	"klogfs/internal/base/diagnose"
	"klogfs/internal/schema"
	"klogfs/logstore/format"
)

// SchemasWarning is for plain JSON that goes to a topic whose values have schemas.
var SchemasWarning = diagnose.Warning{
	Message: "the topic's newest values have schemas, but JSON is stored without one, which their consumers can't read",
	Advice: diagnose.Advice{
		Mount:   `to encode it, write the values to write.decoded.jsonl, or give write.jsonl {"decoded":{"key":…,"value":…}}`,
		Command: "to encode it, use --format decoded, or --format jsonl with --value-schema, and --key-schema if the keys have one",
	},
}

// HaveSchemas reports whether any of some values has a schema ID.
func HaveSchemas(records []Record) bool {
	return slices.ContainsFunc(records, func(r Record) bool { return r.HasValueSchema })
}

// PlainJSON returns the position after the first line with a value, if that is an object or an array of JSON without a schema.
// Otherwise it returns 0.
func PlainJSON(s *format.Syntax, lines []byte) (end int) {
	if s.Format == format.Decoded {
		return 0
	}
	var parser format.Parser
	for line := range bytes.Lines(lines) {
		end += len(line)
		line = bytes.TrimSuffix(line, []byte("\n"))
		r := format.ProducerRecord{Value: line}
		if s.IsBlank(line) {
			continue
		}
		if s.Format == format.JSONL && bytes.Contains(line, []byte(`"decoded":`)) { // parsing it may wait for a registry
			return 0
		}
		if !s.IsPlain() && parser.ParseAs(s, line, &r) != nil {
			return 0
		}
		if isJSON(r.Value) && !slices.ContainsFunc(r.Headers, isValueID) {
			return end
		}
		if len(r.Value) > 0 || end > diagnose.StartBytes {
			break
		}
	}
	return 0
}

// isJSON looks only at the start of a value.
func isJSON(value []byte) bool {
	const space = " \t\r"
	value = bytes.TrimLeft(value, "\ufeff"+space)
	inner := bytes.TrimLeft(value, "[{\n"+space)
	return len(inner) < len(value) && (len(inner) == 0 || inner[0] == '"' || inner[0] == '}')
}

func isValueID(h batch.RecordHeader) bool { return string(h.Key) == schema.ValueHeader }
