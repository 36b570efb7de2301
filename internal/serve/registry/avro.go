package registry

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"klogfs/internal/schema"
	"klogfs/internal/schema/catalog"
	meaning "klogfs/internal/schema/registry"
)

// This file compares the spellings of Avro schemas.

// plainAvro returns the JSON of an Avro schema without namespaces, and without what Avro's library leaves out when it prints one.
func plainAvro(node any, space string) any {
	switch n := node.(type) {
	case string:
		return n[strings.LastIndexByte(n, '.')+1:]
	case []any:
		for i := range n {
			n[i] = plainAvro(n[i], space)
		}
	case map[string]any:
		space = qualifyAliases(n, space)
		delete(n, "namespace")
		if n["order"] == "ascending" {
			delete(n, "order")
		}
		if aliases, ok := n["aliases"].([]any); ok && len(aliases) == 0 {
			delete(n, "aliases")
		}
		for _, key := range []string{"name", "type", "fields", "items", "values"} {
			if child, ok := n[key]; ok {
				n[key] = plainAvro(child, space)
			}
		}
		if len(n) == 1 && n["type"] != nil {
			return n["type"]
		}
	}
	return node
}

// nameOf returns the full name of a type that is defined in a namespace, and the namespace within it. The name is "" for
// other JSON. It begins with a dot if it has no namespace.
func nameOf(n map[string]any, space string) (name, inner string) {
	if kind, _ := n["type"].(string); !slices.Contains([]string{"record", "error", "enum", "fixed"}, kind) {
		return "", space
	}
	if own, ok := n["namespace"].(string); ok {
		space = own
	}
	name, _ = n["name"].(string)
	name = qualify(name, space)
	return name, name[:strings.LastIndexByte(name, '.')]
}

func qualify(name, space string) string {
	if strings.Contains(name, ".") {
		return name
	}
	return space + "." + name
}

// qualifyAliases gives the aliases of a named type their full names. It returns the namespace within the object.
func qualifyAliases(n map[string]any, space string) string {
	name, space := nameOf(n, space)
	aliases, _ := n["aliases"].([]any)
	for i, alias := range aliases {
		if short, ok := alias.(string); ok && name != "" {
			aliases[i] = qualify(short, space)
		}
	}
	return space
}

// lastWrittenOut returns the last version with references whose Avro schema is the wanted one, if that has their types written
// out. Avro's generated classes send it so, and Confluent's registry finds it.
func (r *request) lastWrittenOut(versions []catalog.Registration, wanted catalog.Registration) (_ catalog.Registration, ok bool) {
	if wanted.Type != schema.Avro || len(wanted.References) > 0 {
		return catalog.Registration{}, false
	}
	for _, v := range slices.Backward(versions) {
		if v.Type != schema.Avro || len(v.References) == 0 || r.Context().Err() != nil {
			continue
		}
		registered, err := r.Resolve(v)
		if err == nil && isWrittenOut(registered, wanted.Text) {
			return v, true
		}
	}
	return catalog.Registration{}, false
}

func isWrittenOut(registered *schema.Schema, text string) bool {
	// Same is the quicker test, and limits the number of types.
	if countValues(text) > registered.Size() || !meaning.Same(registered, &schema.Schema{Type: schema.Avro, Text: text}) {
		return false
	}
	types := definitions{}
	var root any
	for _, part := range slices.Concat(registered.References, []schema.Reference{{Text: registered.Text}}) {
		root, _ = parseJSON(part.Text) // Same has parsed it
		root = types.take(root, "")
	}
	whole, _ := parseJSON(text)
	return reflect.DeepEqual(plainAvro(types.put(root), ""), plainAvro(whole, ""))
}

// definitions has named types by their full names.
type definitions map[string]map[string]any

// A use is a name in a schema. It may be that of a primitive type.
type use struct{ name, space string }

// take moves all definitions out of some JSON, and leaves a use of each.
func (d definitions) take(node any, space string) any {
	switch n := node.(type) {
	case string:
		return use{n, space}
	case map[string]any:
		name, inner := nameOf(n, space)
		replaceTypes(n, func(child any) any { return d.take(child, inner) })
		if name != "" {
			n["namespace"] = inner
			d[name] = n
			return use{name: name}
		}
	case []any:
		replaceTypes(n, func(child any) any { return d.take(child, space) })
	}
	return node
}

// put moves each definition back to its first use, as Avro's library prints a schema.
func (d definitions) put(node any) any {
	if u, isUse := node.(use); isUse {
		name := qualify(u.name, u.space)
		if _, isKnown := d[name]; !isKnown { // like Java, fall back to a type that has no namespace
			name = qualify(u.name, "")
		}
		if d[name] == nil {
			return u.name
		}
		node, d[name] = d[name], nil
	}
	replaceTypes(node, d.put)
	return node
}

// replaceTypes replaces the children of some JSON that are types or have some, in their order.
func replaceTypes(node any, replace func(any) any) {
	switch n := node.(type) {
	case []any:
		for i := range n {
			n[i] = replace(n[i])
		}
	case map[string]any:
		key := "type"
		if kind, isText := n["type"].(string); isText {
			key = cmp.Or(map[string]string{"record": "fields", "error": "fields", "array": "items", "map": "values"}[kind], key)
		}
		if name, _ := nameOf(n, ""); n[key] != nil && (name == "" || key != "type") {
			n[key] = replace(n[key])
		}
	}
}
