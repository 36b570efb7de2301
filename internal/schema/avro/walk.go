package avro

import "fmt"

// maxNesting is how deep the definitions of types may be nested.
const maxNesting = 600

// A walker visits the types of a schema in the order of their definitions. A record or a fixed is defined where it is first used.
type walker struct {
	fields map[*node]int // how many fields of each defined type have ended
	empty  map[*node]bool
}

// walk returns an error if a schema is nested too deep. It sets node.capped.
func walk(root *node) error {
	w, depth := walker{map[*node]int{}, map[*node]bool{}}, 0
	if root.kind != kindRecord { // it counts as a field
		depth++
	}
	return w.visit(root, depth)
}

func (w walker) visit(n *node, depth int) error {
	if _, defined := w.fields[n]; defined {
		return nil
	} else if depth > maxNesting {
		return fmt.Errorf("the schema is nested more than %d levels deep", maxNesting)
	}
	if n.kind == kindRecord || n.kind == kindFixed {
		w.fields[n] = 0
	}
	for _, child := range n.children {
		if err := w.visit(child, depth+1); err != nil {
			return err
		}
		if n.kind == kindRecord {
			w.fields[n]++
		}
	}
	if n.kind == kindArray || n.kind == kindMap {
		n.capped = w.isEmpty(n.children[0]) && n.kind == kindArray
	}
	return nil
}

// isEmpty reports whether a value takes no bytes. It judges a record that is still being defined by its fields so far,
// and keeps that answer. Another answer would change the text of some records, see format.Version.
func (w walker) isEmpty(n *node) bool {
	empty, known := w.empty[n]
	if known || n.kind != kindRecord && n.kind != kindUnion {
		return empty || n.kind == kindNull || n.kind == kindFixed && n.size == 0
	}
	w.empty[n] = false // ends a cycle
	children := n.children
	if empty = n.kind == kindRecord; empty {
		children = children[:w.fields[n]]
	}
	for _, child := range children {
		empty = w.isEmpty(child) && empty
	}
	w.empty[n] = empty
	return empty
}
