package avro

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"klogfs/internal/base/usertext"
	"klogfs/internal/schema"
)

// FromSource returns the schema in an .avsc file, or that of one named type in it. Its errors have the file and the line.
// find returns the file that defines a type with one of some full names.
func FromSource(root schema.Source, typeName string, find func(names ...string) (schema.Source, error)) (*schema.Schema, error) {
	p := parser{named: map[fullName]*node{}, locations: &locations{of: map[*node]location{}}}
	top, err := p.parseSource(&root)
	if err != nil {
		return nil, err
	}
	s := &schema.Schema{Type: schema.Avro, Text: root.Text}
	if typeName != "" {
		top, err = p.findNamed(typeName)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", root.Path, err)
		}
		name, _ := json.Marshal(top.typeName()) // a string can't fail
		s.Text = string(name)
		s.References = []schema.Reference{{Name: top.typeName(), Text: root.Text}}
	}
	if err := p.addImports(s, top, find); err != nil {
		return nil, err
	}
	if _, err := Compile(s); err != nil {
		return nil, fmt.Errorf("%s: %w", root.Path, err)
	}
	return s, nil
}

// addImports adds a reference for each type that is used, but not defined.
func (p *parser) addImports(s *schema.Schema, top *node, find func(names ...string) (schema.Source, error)) error {
	for len(s.References) <= schema.MaxReferences && s.Size() <= schema.MaxSize {
		_, err := p.resolve(top)
		unknown, isUnknown := errors.AsType[unknownTypeError](err)
		if !isUnknown {
			return err
		}
		use := unknown.use.name
		full := qualify(use.space, use.name)
		source, err := find(strings.TrimPrefix(full.space+"."+full.name, "."), use.name)
		if err != nil {
			return fmt.Errorf("%s: %w: %w", p.locations.of[unknown.use].at(use.name), unknown, err)
		}
		if _, err := p.parseSource(&source); err != nil {
			return err
		}
		// Of two definitions, the last one counts. That must be the one in the importing file.
		s.References = slices.Insert(s.References, 0, schema.Reference{Name: use.name, Text: source.Text})
	}
	return fmt.Errorf("the schema has more than %d files or %d MiB", schema.MaxReferences, schema.MaxSize>>20)
}

// findNamed returns the type with a full name, or the only one with a short name.
func (p *parser) findNamed(name string) (*node, error) {
	if n := p.named[qualify("", name)]; n != nil {
		return n, nil
	}
	var fitting []*node
	var names []string
	for full, n := range p.named {
		names = append(names, n.typeName())
		if full.name == name {
			fitting = append(fitting, n)
		}
	}
	if len(fitting) != 1 {
		slices.Sort(names)
		return nil, fmt.Errorf("no type has the full name %s; it has %s", quoteLong(name), usertext.Clip(strings.Join(names, ", "), 300))
	}
	return fitting[0], nil
}

func (p *parser) parseSource(source *schema.Source) (*node, error) {
	if err := usertext.ParseJSON([]byte(source.Text), new(any)); err != nil {
		return nil, fmt.Errorf("%s: %w", source.Path, err)
	}
	p.locations.current = location{source: source}
	n, err := p.parseText(withPositions(source.Text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.locations.current, err)
	}
	return n, nil
}
