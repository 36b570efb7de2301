// Package compat judges whether one schema can read what another has written, as Confluent's registry does.
//
// Avro follows the rules of its specification. Protobuf is judged by field numbers and types, and JSON Schema keyword by keyword.
// A comparison that would take too long is an error.
package compat

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"klogfs/internal/base/usertext"
	"klogfs/internal/schema"
	"klogfs/internal/schema/protobuf"
)

// ErrCannotJudge is returned when a schema doesn't parse, or two schemas are too complex to compare.
var ErrCannotJudge = errors.New("klogfs can't judge the compatibility")

var errTooComplex = errors.New("the schemas are too complex")

// Limits of a result. A schema can have many long names.
const maxProblems, maxText = 20, 400

// Validate checks that a schema parses with its references. The error says where it doesn't.
func Validate(s *schema.Schema) (err error) {
	if strings.TrimSpace(s.Text) == "" {
		return errors.New("the schema is empty")
	}
	switch s.Type {
	case schema.Avro:
		err = validateAvro(s)
	case schema.Protobuf:
		_, err = protobuf.Link(s)
	case schema.JSON:
		_, err = parseJSON(s)
	default:
		err = fmt.Errorf("the type %.60q is not AVRO, PROTOBUF or JSON", s.Type)
	}
	return err
}

// Check returns the reasons why reader can't read what writer has written, and none if it can. It may leave out some reasons.
// Each error matches ErrCannotJudge.
func Check(reader, writer *schema.Schema) (problems []string, err error) {
	var found findings
	switch {
	case reader.Type != writer.Type:
		found.add("the reader's schema has the type %s, and the writer's has %s", reader.Type, writer.Type)
	case reader.Text == writer.Text && slices.Equal(reader.References, writer.References):
	case reader.Type == schema.Avro:
		err = checkAvro(&found, reader, writer)
	case reader.Type == schema.Protobuf:
		err = checkProtobuf(&found, reader, writer)
	case reader.Type == schema.JSON:
		err = checkJSON(&found, reader, writer)
	default:
		err = Validate(reader)
	}
	if err != nil && len(found) == 0 { // one problem decides, whatever else has changed
		return nil, fmt.Errorf("%w: %s", ErrCannotJudge, oneLine(err.Error()))
	}
	return found, nil
}

// findings has the first problems of a comparison.
type findings []string

func (f *findings) add(format string, args ...any) {
	if len(*f) < maxProblems {
		*f = append(*f, oneLine(fmt.Sprintf(format, args...)))
	}
}

func (f *findings) addAll(more findings) {
	room := maxProblems - len(*f)
	*f = append(*f, more[:min(room, len(more))]...)
}

func oneLine(text string) string { return usertext.Escape(usertext.Clip(text, maxText)) }

// parseBoth parses the reader's schema and the writer's.
func parseBoth[T any](reader, writer *schema.Schema, parse func(*schema.Schema) (T, error)) (r, w T, err error) {
	if r, err = parse(reader); err != nil {
		return r, w, fmt.Errorf("the reader's schema: %w", err)
	}
	if w, err = parse(writer); err != nil {
		return r, w, fmt.Errorf("the writer's schema: %w", err)
	}
	return r, w, nil
}

// An object is what package json makes of one.
type object = map[string]any

func asObject(v any) object {
	o, _ := v.(object)
	return o
}

func has(o object, name string) bool {
	_, ok := o[name]
	return ok
}

func asList(v any) []any {
	list, _ := v.([]any)
	return list
}
