package compat

import (
	"fmt"
	"regexp"
	"strings"

	library "github.com/twmb/avro"

	"klogfs/internal/schema"
	"klogfs/internal/schema/avro"
)

func checkAvro(found *findings, reader, writer *schema.Schema) error {
	r, w, err := parseBoth(reader, withoutDefaults(writer), parseAvro) // so a new version can correct a bad default
	if err != nil {
		return err
	}
	if isTooComplex(r, w) {
		return errTooComplex
	}
	if problem := library.CheckCompatibility(w, r); problem != nil {
		found.add("%s", strings.TrimPrefix(problem.Error(), "avro: "))
	}
	return nil
}

func parseAvro(s *schema.Schema) (*library.Schema, error) {
	if _, err := avro.Compile(s); err != nil { // it checks the limits, and that each text is JSON
		return nil, err
	}
	var cache library.SchemaCache
	anyName := library.WithLaxNames(nil) // Java accepts more names than the specification
	if _, err := cache.Parse(joinReferences(s.References), anyName); err != nil {
		return nil, err
	}
	return cache.Parse(s.Text, anyName)
}

// joinReferences returns one record that defines all types. The library would parse a type again for each text that uses it.
func joinReferences(references []schema.Reference) string {
	var fields []string
	seen := map[string]bool{}
	for i, r := range references {
		if !seen[r.Text] {
			fields = append(fields, fmt.Sprintf(`{"name":"reference%d","type":%s}`, i+1, r.Text))
		}
		seen[r.Text] = true
	}
	return `{"type":"record","name":"klogfs references","fields":[` + strings.Join(fields, ",") + "]}"
}

var defaultKey = regexp.MustCompile(`"default"(\s*:)`)

// withoutDefaults renames the attribute, so that the library ignores it.
func withoutDefaults(s *schema.Schema) *schema.Schema {
	const other = `"ignored"$1`
	changed := &schema.Schema{Type: s.Type, Text: defaultKey.ReplaceAllString(s.Text, other)}
	for _, r := range s.References {
		r.Text = defaultKey.ReplaceAllString(r.Text, other)
		changed.References = append(changed.References, r)
	}
	return changed
}
