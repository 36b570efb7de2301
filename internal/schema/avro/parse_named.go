package avro

import (
	"fmt"

	"klogfs/internal/schema"
)

func (p *parser) parseNamed(object map[string]any, space string) (*node, error) {
	if s, ok := object["namespace"].(string); ok {
		space = s
	}
	name, _ := object["name"].(string)
	full, n := qualify(space, name), &node{}
	if name == "" {
		return nil, fmt.Errorf("a type %q has no name", object["type"])
	} else if len(full.space) > maxNamespace {
		return nil, fmt.Errorf("a namespace is longer than %d bytes", maxNamespace)
	}
	if p.locations.redefines(p.named[full]) {
		return nil, fmt.Errorf("type %s is defined twice; give only its name the second time", quote(name))
	}
	p.named[full], n.name = n, full
	p.locations.add(n)
	if p.keepsJSON {
		n.declared = object
	}
	switch object["type"] {
	case "enum":
		return n, p.parseEnum(n, name, object["symbols"])
	case "fixed":
		size, ok := integer(object["size"])
		if n.kind, n.size = kindFixed, size; !ok || size < 0 {
			return nil, fmt.Errorf("fixed %s has no valid size", quote(name))
		}
		return n, nil
	}
	return n, p.parseRecord(n, full, object["fields"])
}

func (p *parser) parseEnum(n *node, name string, v any) error {
	n.kind = kindEnum
	symbols, ok := v.([]any)
	if !ok {
		return fmt.Errorf("enum %s has no symbols", quote(name))
	} else if p.types += len(symbols); p.types > maxTypes {
		return errTooManyTypes
	}
	for _, v := range symbols {
		symbol, ok := v.(string)
		if !ok {
			return fmt.Errorf("enum %s has a symbol that is not a string", quote(name))
		}
		n.addName("", symbol, "")
	}
	return nil
}

func (p *parser) parseRecord(n *node, record fullName, v any) error {
	n.kind = kindRecord
	fields, ok := v.([]any)
	if !ok {
		return fmt.Errorf("record %s has no fields", quote(record.name))
	}
	seen := map[string]bool{}
	for _, v := range fields {
		field, _ := v.(map[string]any)
		p.locations.enter(field)
		name, ok := field["name"].(string)
		if !ok {
			return fmt.Errorf("record %s has a field without a name", quote(record.name))
		} else if seen[name] {
			return fmt.Errorf("record %s has two fields named %s", quote(record.name), quote(name))
		}
		child, err := p.parseType(field["type"], record.space)
		if err != nil {
			return inField(name, err)
		}
		seen[name], n.children = true, append(n.children, child)
		n.addName(comma(len(n.names)), name, ":")
		n.defaults = append(n.defaults, p.parseDefault(field))
	}
	n.hasBinaryName = seen[binaryName]
	return nil
}

func (p *parser) parseDefault(field map[string]any) any {
	if v, ok := field["default"]; !ok {
		return noDefault{}
	} else if p.forEncoder {
		return v
	}
	return nil // a decoder only needs to know that there is one
}

func (n *node) addName(before, name, after string) {
	var w schema.Writer
	w.String(name)
	n.names, n.texts = append(n.names, name), append(n.texts, schema.NewLiteral(before+string(w.B)+after))
}
