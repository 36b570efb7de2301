package protobuf

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// listOwn adds messages of the schema's own file, and those within them. Indexes can select no others.
func (d *decoder) listOwn(plans []*plan) {
	if d.byShortName == nil {
		d.byShortName = map[string][]*plan{}
	}
	for _, p := range plans {
		if short := string(p.desc.Name()); !p.isEntry {
			d.own, d.byShortName[short] = append(d.own, p), append(d.byShortName[short], p)
			d.listOwn(p.nested)
		}
	}
}

// findOwn returns the message that has a full name, or the only one that has a short name.
func (d *decoder) findOwn(name string, preferTop bool) (*plan, error) {
	namesakes := d.byShortName[name[strings.LastIndexByte(name, '.')+1:]]
	isShort := !strings.Contains(name, ".")
	for _, p := range namesakes {
		if p.name() == strings.TrimPrefix(name, ".") || isShort && (len(namesakes) == 1 || preferTop && p.isTop()) {
			return p, nil
		}
	}
	if isShort && len(namesakes) > 1 {
		return nil, fmt.Errorf("several messages have the name %.60q; use a full name: %s", name, list(namesakes, (*plan).name))
	}
	return nil, fmt.Errorf("the schema has no message %.60q; it has %s", name, list(d.own, (*plan).name))
}

func (p *plan) isTop() bool {
	_, ok := p.desc.Parent().(protoreflect.FileDescriptor)
	return ok
}

// list joins as many names as an error has room for.
func list[T any](items []T, name func(T) string) string {
	const room = 160
	var b strings.Builder
	for i, item := range items {
		if b.Len() > room {
			fmt.Fprintf(&b, " and %d more", len(items)-i)
			break
		} else if i > 0 {
			b.WriteString(", ")
		}
		fmt.Fprintf(&b, "%.100s", name(item))
	}
	return b.String()
}
