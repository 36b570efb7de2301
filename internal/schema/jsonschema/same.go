package jsonschema

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"klogfs/internal/schema"
)

// Same reports whether two schemas are the same apart from their layout, their documentation, and the names of their references.
func Same(a, b *schema.Schema) (bool, error) {
	x, err := fingerprint(a)
	if err != nil {
		return false, err
	}
	y, err := fingerprint(b)
	return err == nil && slices.Equal(x, y), err
}

// sums has the checksums of some references by their names.
type sums map[string]string

// fingerprint returns the checksum of a schema, and then those of its references in a fixed order.
func fingerprint(s *schema.Schema) (all []string, err error) {
	known := sums{}
	for _, r := range s.References {
		known[r.Name], err = known.sum(r.Text)
		if err != nil {
			return nil, err
		}
		all = append(all, known[r.Name])
	}
	slices.Sort(all)
	own, err := known.sum(s.Text)
	return append([]string{own}, all...), err
}

func (known sums) sum(text string) (string, error) {
	var v any
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		return "", err
	}
	known.strip(v)
	sorted, err := json.Marshal(v)
	return fmt.Sprintf("%x", sha256.Sum256(sorted)), err
}

// strip removes what means nothing from a schema, or a list of schemas. Package json has limited the depth.
func (known sums) strip(v any) {
	list, _ := v.([]any)
	for _, element := range list {
		known.strip(element)
	}
	object, _ := v.(map[string]any)
	for keyword, value := range object {
		switch keyword {
		case "title", "description", "$comment", "examples":
			delete(object, keyword)
		case "const", "enum", "default": // these are data
		case "required":
			names, _ := value.([]any)
			slices.SortFunc(names, func(a, b any) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
		case "$ref":
			name, fragment, _ := strings.Cut(fmt.Sprint(value), "#")
			if sum, ok := known[name]; ok {
				object[keyword] = sum + "#" + fragment
			}
		case "properties", "patternProperties", "definitions", "$defs", "dependencies", "dependentSchemas", "dependentRequired":
			members, _ := value.(map[string]any) // their names are no keywords
			for _, member := range members {
				known.strip(member)
			}
		default:
			known.strip(value)
		}
	}
}
