package compat

import (
	"strings"

	library "github.com/twmb/avro"
)

// maxAvroCost allows about 1,000 records of 15 fields.
const maxAvroCost = 1 << 29

// isTooComplex reports whether the library could need too much time or memory. It may compare all pairs of types with the same
// short name or alias, each pair within the last, and it copies the whole path at each step.
func isTooComplex(reader, writer *library.Schema) bool {
	readers, writers := extents{}, extents{}
	readers.add("", readers.measure(reader.Root()))
	writers.add("", writers.measure(writer.Root()))
	var steps, path float64
	for name, r := range readers {
		w := writers[name]
		steps += r.steps*w.types + w.steps*r.types
		path += r.path * w.types
	}
	return steps*max(path, 100) > maxAvroCost // a step costs something even with a short path
}

// An extent describes some types, without the named types within them. It adds up the bytes of the longest path in each.
type extent struct{ types, steps, path float64 }

// extents has an extent for each short name.
type extents map[string]extent

func (all extents) add(name string, e extent) {
	name = name[strings.LastIndexByte(name, '.')+1:]
	sum := all[name]
	all[name] = extent{sum.types + 1, sum.steps + e.steps, sum.path + e.path}
}

// measure adds the named types in n, and returns the extent of the rest.
func (all extents) measure(n *library.SchemaNode) extent {
	e := extent{steps: float64(1 + len(n.Symbols) + len(n.Aliases))}
	include := func(name string, child *library.SchemaNode) {
		if child != nil {
			inner := all.measure(child)
			e.steps += inner.steps
			e.path = max(e.path, float64(len(name)+1)+inner.path)
		}
	}
	include("items", n.Items)
	include("values", n.Values)
	for _, branch := range n.Branches {
		include("", &branch)
	}
	for _, field := range n.Fields {
		include(field.Name, &field.Type)
		e.steps += float64(len(field.Aliases))
	}
	if n.Name == "" {
		return e
	}
	all.add(n.Name, e)
	for _, alias := range n.Aliases {
		all.add(alias, e)
	}
	return extent{steps: 1}
}
