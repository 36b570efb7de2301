package compat

import (
	"fmt"

	library "github.com/twmb/avro"

	"klogfs/internal/schema"
	"klogfs/internal/schema/avro"
)

func validateAvro(s *schema.Schema) error {
	_, err := parseAvro(s)
	return err
}

func checkAvro(reader, writer *schema.Schema) ([]string, error) {
	r, err := parseAvro(reader)
	if err != nil {
		return nil, fmt.Errorf("the reader's schema: %w", err)
	}
	w, err := parseAvro(writer)
	if err != nil {
		return nil, fmt.Errorf("the writer's schema: %w", err)
	}
	var problems []string
	if problem := library.CheckCompatibility(w, r); problem != nil {
		problems = append(problems, problem.Error())
	}
	return problems, nil
}

func parseAvro(s *schema.Schema) (*library.Schema, error) {
	if _, err := avro.Compile(s); err != nil { // it checks the limits, and the library doesn't
		return nil, err
	}
	var cache library.SchemaCache
	for _, r := range s.References {
		if _, err := cache.Parse(r.Text, library.WithLaxNames(nil)); err != nil {
			return nil, fmt.Errorf("reference %.60q: %w", r.Name, err)
		}
	}
	return cache.Parse(s.Text, library.WithLaxNames(nil))
}
