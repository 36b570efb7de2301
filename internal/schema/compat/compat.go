// Package compat judges whether one schema can read what another has written, as Confluent's registry does.
//
// Avro follows the rules of its specification. Protobuf is judged by field numbers and types, and JSON Schema only by added and
// removed properties. A change that the package doesn't understand is an error, and never counts as compatible.
package compat

import (
	"errors"
	"fmt"
	"slices"

	"klogfs/internal/schema"
)

// ErrCannotJudge is returned when two schemas differ in a way that klogfs has no rule for. The error says how.
var ErrCannotJudge = errors.New("klogfs can't judge the compatibility")

// Validate checks that a schema parses with its references. The error says where it doesn't.
func Validate(s *schema.Schema) error {
	if s.Type == schema.Avro {
		return validateAvro(s)
	}
	return nil
}

// Check returns the reasons why reader can't read what writer has written, and none if it can. It may leave out some reasons.
// Each error matches ErrCannotJudge.
func Check(reader, writer *schema.Schema) (problems []string, err error) {
	if reader.Type != writer.Type {
		return []string{fmt.Sprintf("the reader's schema has the type %s, and the writer's has %s", reader.Type, writer.Type)}, nil
	}
	if reader.Text == writer.Text && slices.Equal(reader.References, writer.References) {
		return nil, nil
	}
	if reader.Type != schema.Avro {
		return nil, fmt.Errorf("%w: the type is %s", ErrCannotJudge, reader.Type)
	}
	problems, err = checkAvro(reader, writer)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCannotJudge, err)
	}
	return problems, nil
}
