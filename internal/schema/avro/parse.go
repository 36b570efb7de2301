package avro

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"klogfs/internal/schema"
)

// Limits of a schema with its references. They bound the time and memory for compiling it.
const (
	maxTypes     = 50_000
	maxNamespace = 1000
)

var errTooManyTypes = fmt.Errorf("the schema has more than %d types, fields and symbols", maxTypes)

type fullName struct{ space, name string }

// qualify returns what a name means in a namespace.
func qualify(space, name string) fullName {
	if i := strings.LastIndexByte(name, '.'); i >= 0 {
		return fullName{name[:i], name[i+1:]}
	}
	return fullName{space, name}
}

// parser turns schemas into nodes. It ignores all that doesn't matter for reading, such as the spelling of names, and it
// doesn't check defaults.
type parser struct {
	named map[fullName]*node // the last definition of each name
	types int
	used  []*node // the types that the root uses, and the root
	// forEncoder keeps the values of defaults, with all digits.
	forEncoder bool
	// keepsJSON sets node.declared.
	keepsJSON bool
	// locations is nil unless the texts are the user's files.
	locations *locations
}

// parse returns the type that s defines, with all names resolved.
func (p *parser) parse(s *schema.Schema) (*node, error) {
	for _, r := range s.References {
		if _, err := p.parseText(r.Text); err != nil {
			return nil, fmt.Errorf("reference %s: %w", quote(r.Name), err)
		}
	}
	root, err := p.parseText(s.Text)
	if err != nil {
		return nil, err
	}
	root.isRaw = root.kind == kindBytes && s.File == ""
	return p.resolve(root)
}

// An unknownTypeError has a name that no type has.
type unknownTypeError struct{ use *node }

func (e unknownTypeError) Error() string { return "unknown type " + quote(e.use.name.name) }

// resolve replaces names by their definitions, in n and in all types that it uses.
func (p *parser) resolve(n *node) (*node, error) {
	top := &node{children: []*node{n}}
	seen := map[*node]bool{}
	for queue := []*node{top}; len(queue) > 0; queue = queue[1:] {
		for i, child := range queue[0].children {
			if name := child.name; child.kind == kindName {
				// Like Java, fall back to a type that has no namespace.
				if child = cmp.Or(p.named[qualify(name.space, name.name)], p.named[qualify("", name.name)]); child == nil {
					return nil, unknownTypeError{queue[0].children[i]}
				}
				queue[0].children[i] = child
			}
			if !seen[child] {
				seen[child], queue, p.used = true, append(queue, child), append(p.used, child)
			}
		}
	}
	return top.children[0], nil
}

func (p *parser) parseText(text string) (*node, error) {
	var v any
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		return nil, fromLibrary("invalid JSON", err)
	}
	if p.forEncoder {
		d := json.NewDecoder(strings.NewReader(text))
		d.UseNumber()
		v = nil
		if err := d.Decode(&v); err != nil {
			return nil, fromLibrary("invalid JSON", err)
		}
	}
	return p.parseType(v, "")
}

// parseType parses a type in a namespace. Package json has limited its depth.
func (p *parser) parseType(v any, space string) (*node, error) {
	if p.types++; p.types > maxTypes {
		return nil, errTooManyTypes
	}
	switch v := v.(type) {
	case string:
		if k, ok := primitive(v); ok {
			return &node{kind: k, nullable: k == kindNull}, nil
		}
		use := &node{kind: kindName, name: fullName{space, v}}
		p.locations.add(use)
		return use, nil
	case []any:
		return p.parseUnion(v, space)
	case map[string]any:
		p.locations.enter(v)
		n, err := p.parseObject(v, space)
		if err == nil && n.logical.form == formNone {
			if n.logical = parseLogical(n, v); n.logical.form != formNone {
				n.debezium = nil
			} else if n.debezium == nil {
				n.debezium = parseDebezium(n, v)
			}
			n.isZoned = n.isZoned || v["connect.name"] == debeziumZoned
		}
		return n, err
	}
	return nil, errors.New("a type is missing, or is not a string, an object or an array")
}

func (p *parser) parseUnion(branches []any, space string) (*node, error) {
	n := &node{kind: kindUnion}
	for _, v := range branches {
		branch, err := p.parseType(v, space)
		if err != nil {
			return nil, err
		}
		if branch.kind == kindUnion {
			return nil, errors.New("a union contains a union")
		}
		n.children, n.nullable = append(n.children, branch), n.nullable || branch.nullable
	}
	return n, nil
}

func (p *parser) parseObject(object map[string]any, space string) (*node, error) {
	switch object["type"] {
	case "array":
		items, err := p.parseType(object["items"], space)
		return &node{kind: kindArray, children: []*node{items}}, err
	case "map":
		values, err := p.parseType(object["values"], space)
		return &node{kind: kindMap, children: []*node{values}}, err
	case "record", "error", "enum", "fixed":
		return p.parseNamed(object, space)
	}
	return p.parseType(object["type"], space)
}

// integer returns the value of an attribute that is a 32-bit integer. Some programs write it as a string.
func integer(v any) (int, bool) {
	if s, ok := v.(string); ok {
		n, err := strconv.ParseInt(s, 10, 32)
		return int(n), err == nil
	}
	f, ok := v.(float64)
	if number, isNumber := v.(json.Number); isNumber {
		var err error
		f, err = number.Float64()
		ok = err == nil
	}
	return int(f), ok && f == math.Trunc(f) && math.Abs(f) <= math.MaxInt32
}
