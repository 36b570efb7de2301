package compat

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	library "github.com/santhosh-tekuri/jsonschema/v6"

	"klogfs/internal/schema"
	"klogfs/internal/schema/jsonschema"
)

// A subschema costs the length of its path, and subschemaCost more. The library's time grows with the square of their number.
const subschemaCost, maxJSONCost = 1000, 10 << 20

// hugeNumber matches the numbers for which the library would compute thousands of digits.
var hugeNumber = regexp.MustCompile(`[eE][-+]?\d{4}|\d{400}`)

// knownDraft keeps a reference from being the metaschema, which could take exponential time.
var knownDraft = regexp.MustCompile(`^https?://json-schema\.org/(draft-0[467]/|draft/(2019-09|2020-12)/)?schema#?$`)

// parseJSON checks a schema and its limits.
func parseJSON(s *schema.Schema) (*jsonschema.Linked, error) {
	total := 0
	for _, r := range slices.Concat(s.References, []schema.Reference{{Text: s.Text}}) {
		v, err := library.UnmarshalJSON(strings.NewReader(r.Text))
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
			err = fmt.Errorf("at byte %d: %w", syntax.Offset, err)
		}
		if err != nil {
			return nil, fmt.Errorf("%.60s is not JSON: %w", cmp.Or(r.Name, "the schema"), err)
		}
		if draft, ok := asObject(v)["$schema"].(string); ok && !knownDraft.MatchString(draft) {
			return nil, fmt.Errorf("the $schema %.100q is not draft 4, 6, 7, 2019-09 or 2020-12", draft)
		}
		total += cost(v, 0)
	}
	if total > maxJSONCost {
		return nil, errors.New("the schema has too many subschemas, or too long paths or numbers")
	}
	return jsonschema.Link(s)
}

// cost returns the cost of a value whose path has some bytes.
func cost(v any, path int) (sum int) {
	switch v := v.(type) {
	case json.Number:
		if hugeNumber.MatchString(string(v)) {
			return maxJSONCost
		}
	case bool:
		return subschemaCost + path
	case []any:
		for _, element := range v {
			sum += cost(element, path+len("/0"))
		}
	case object:
		sum = subschemaCost + path
		for name, member := range v {
			sum += cost(member, path+len("/")+len(name))
		}
	}
	return sum
}
