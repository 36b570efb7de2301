package recent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"klogfs/batch"
	"klogfs/internal/base/diagnose"
	"klogfs/internal/schema"
	"klogfs/internal/schema/serde"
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
	return slices.ContainsFunc(records, func(r Record) bool { return r.ValueID != schema.ID{} })
}

// AllowPlainJSON lets an encoder store JSON without a schema, if that fits in with the newest values of its topic.
func (r *Reader) AllowPlainJSON(ctx context.Context, encoder format.Encoder, topic string) {
	checker, ok := encoder.(interface{ CheckTopicWith(func() error) })
	if !ok {
		return
	}
	begun := time.Now()
	checker.CheckTopicWith(func() error {
		newest, err := r.find(ctx, topic, begun, search{needsKeys: true, reportsDenial: true})
		if err != nil {
			return fmt.Errorf("the topic's newest records can't be read: %w", err)
		}
		return checkPlain(newest)
	})
}

// GuardHeaders makes an encoder refuse values without a registry's header, if the topic's consumers need one.
func (r *Reader) GuardHeaders(ctx context.Context, encoder format.Encoder, topic string) {
	checker, ok := encoder.(interface {
		CheckHeadersWith(func() (schema.NewestValues, error))
	})
	if !ok {
		return
	}
	begun := time.Now()
	checker.CheckHeadersWith(func() (schema.NewestValues, error) {
		newest, err := r.find(ctx, topic, begun, search{reportsDenial: true})
		return describeValues(newest), err
	})
}

func describeValues(newest []Record) (v schema.NewestValues) {
	const mostIDs = 16 // each may cost a request
	values := slices.DeleteFunc(slices.Clone(newest), func(r Record) bool { return r.IsTombstone })
	v.AreLikeGlue = len(values) > 0 && !slices.ContainsFunc(values, func(r Record) bool { return !r.IsLikeGlue })
	for _, r := range slices.Backward(values) {
		if r.ValueID != (schema.ID{}) && len(v.IDs) < mostIDs && !slices.Contains(v.IDs, r.ValueID) {
			v.IDs = append(v.IDs, r.ValueID)
		}
	}
	return v
}

// checkPlain takes a few binary values for bad records, such as the one that is being repaired.
func checkPlain(newest []Record) error {
	binary, text := 0, 0
	for _, r := range newest {
		switch {
		case r.MayHaveValueID:
			return errors.New("the topic's newest values have schema IDs")
		case r.IsBinary:
			binary++
		case !r.IsTombstone:
			text++
		}
	}
	if binary > text {
		return errors.New("the topic's newest values are binary, and may need --decode")
	}
	return nil
}

func isBinary(value []byte) bool {
	const start = 256
	isControl := func(c byte) bool { return c < ' ' && c != '\t' && c != '\n' && c != '\r' }
	return slices.ContainsFunc(value[:min(len(value), start)], isControl)
}

func mayHaveValueID(r *batch.Record) bool {
	_, isApicurios := serde.GlobalIDs.Split(r, r.Value, "value")
	return isApicurios || schema.Split(r, r.Value, schema.ValueHeader, new(schema.Payload)) != nil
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
