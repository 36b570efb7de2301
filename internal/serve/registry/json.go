package registry

import (
	"encoding/json"
	"strings"
)

// parseJSON returns a value that is deeply equal for all spellings of some JSON. ok is false if the text isn't JSON.
func parseJSON(text string) (value any, ok bool) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if d.Decode(&value) != nil || strings.TrimSpace(text[d.InputOffset():]) != "" {
		return nil, false
	}
	return withPlainNumbers(value), true
}

func withPlainNumbers(node any) any {
	switch n := node.(type) {
	case json.Number:
		return plainNumber(n)
	case []any:
		for i := range n {
			n[i] = withPlainNumbers(n[i])
		}
	case map[string]any:
		for key := range n {
			n[key] = withPlainNumbers(n[key])
		}
	}
	return node
}

// plainNumber returns a float64, so that 1 equals 1.0, unless that would round a long.
func plainNumber(n json.Number) any {
	const exact = 1 << 53
	if long, err := n.Int64(); err == nil && (long >= exact || long <= -exact) {
		return long
	}
	if f, err := n.Float64(); err == nil {
		return f
	}
	return n
}
