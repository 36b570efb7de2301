package avro

import (
	"encoding/json/jsontext"
	"strconv"
	"strings"

	"klogfs/internal/schema/value"
)

// A memberIndex finds the members of large objects, for which a search for each path would take quadratic time.
type memberIndex map[*value.Value]map[string]*value.Value

// follow returns the value at a path, or nil.
func (m memberIndex) follow(v *value.Value, path string) *value.Value {
	if path == "." {
		return v
	} else if !strings.HasPrefix(path, ".") {
		return nil
	} else if strings.HasPrefix(path, ".[") {
		path = path[1:]
	}
	for v != nil && path != "" {
		v, path = m.step(v, path)
	}
	return v
}

// step follows the first step of a path, and returns the others.
func (m memberIndex) step(v *value.Value, path string) (_ *value.Value, rest string) {
	switch {
	case path[0] == '.':
		end := 1 + strings.IndexAny(path[1:], ".[")
		if end == 0 {
			end = len(path)
		}
		if end > 1 {
			return m.member(v, path[1:end]), path[end:]
		}
	case strings.HasPrefix(path, `["`):
		end := 2
		for ; end < len(path) && path[end] != '"'; end++ {
			if path[end] == '\\' {
				end++
			}
		}
		if rest, ok := strings.CutPrefix(path[min(end, len(path)):], `"]`); ok {
			if name, err := jsontext.AppendUnquote(nil, []byte(path[1:end+1])); err == nil {
				return m.member(v, string(name)), rest
			}
		}
	case path[0] == '[':
		digits, rest, ok := strings.Cut(path[1:], "]")
		if i, err := strconv.Atoi(digits); ok && err == nil && v.Kind == value.Array && i >= 0 && i < len(v.Children) {
			return &v.Children[i], rest
		}
	}
	return nil, ""
}

func (m memberIndex) member(v *value.Value, name string) *value.Value {
	const few = 32
	if len(v.Children) <= few || v.Kind != value.Object {
		return v.Member(name)
	}
	if m[v] == nil {
		m[v] = make(map[string]*value.Value, len(v.Children))
		for i := range v.Children {
			m[v][string(v.Children[i].Name)] = &v.Children[i]
		}
	}
	return m[v][name]
}
