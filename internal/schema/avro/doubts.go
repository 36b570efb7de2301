package avro

import "slices"

// A doubt says that the encoder might not find a branch from its JSON. The zero value says that it will.
type doubt struct {
	name string
	// prefix limits the doubt to JSON that begins with it.
	prefix string
}

// findDoubts sets node.doubts for the unions among some types. It returns the bytes of the names that it keeps.
func findDoubts(types []*node) (size int) {
	c := comparer{steps: 1 << 22}
	for _, n := range types {
		if n.kind != kindUnion {
			continue
		}
		names := branchNames(n)
		tags := indexBranches(n, names)
		for i, branch := range n.children {
			d := doubt{name: names[i]}
			switch {
			case branch.kind == kindMap && !n.isTagged():
				d.prefix = `{"map":` // only this key looks like a tag
			case looksTagged(branch, tags), n.isTagged() && c.hasRival(n, i):
			default:
				continue
			}
			if n.doubts == nil {
				n.doubts = make([]doubt, len(n.children))
			}
			n.doubts[i], size = d, size+len(d.name)
		}
	}
	return size
}

// looksTagged reports whether the JSON of a type may be an object whose only name is a tag.
func looksTagged(n *node, tags map[string]int) (found bool) {
	switch {
	case n.kind == kindString:
		_, found = tags[binaryName]
	case n.kind == kindRecord && len(n.names) == 1:
		_, found = tags[n.names[0]]
	}
	return found || n.kind == kindMap
}

// A comparer tells types apart by their JSON. When its steps are used up, it finds all types alike, which is safe.
type comparer struct{ steps int }

// hasRival reports whether another branch of a union may take the JSON of branch i.
func (c *comparer) hasRival(union *node, i int) bool {
	const depth = 3 // enough for an enum in a header that tells events apart
	printed := union.children[i]
	for j, other := range union.children {
		if c.steps--; c.steps < 0 {
			return true
		}
		losesTie := j > i && printed.isPlainNumber() && other.isPlainNumber()
		if j != i && !losesTie && c.mayAccept(other, printed, depth) {
			return true
		}
	}
	return false
}

// mayAccept returns false only if the encoder refuses for type n all that the decoder prints for another type.
func (c *comparer) mayAccept(n, printed *node, depth int) bool {
	switch c.steps--; {
	case c.steps < 0 || depth < 0:
		return true
	case printed.kind == kindUnion:
		return slices.ContainsFunc(printed.children, func(p *node) bool { return c.mayAccept(n, p, depth) })
	case n.kind == kindUnion:
		mayBeTagged := printed.shape()&(shapeObject|shapeBinary) != 0
		return mayBeTagged || slices.ContainsFunc(n.children, func(b *node) bool { return c.mayAccept(b, printed, depth) })
	case n.shape()&printed.shape() == 0:
		return false
	case n.kind == kindEnum && printed.kind == kindEnum:
		c.steps -= len(n.names) * len(printed.names)
		return c.steps < 0 || slices.ContainsFunc(printed.names, func(s string) bool { return slices.Contains(n.names, s) })
	case n.kind == kindRecord && printed.kind == kindRecord && (n.debezium == nil || printed.debezium == nil):
		return c.mayAcceptFields(n, printed, depth)
	}
	return true
}

func (c *comparer) mayAcceptFields(n, printed *node, depth int) bool {
	for i, name := range printed.names {
		c.steps -= len(n.names)
		if j := slices.Index(n.names, name); j < 0 || !c.mayAccept(n.children[j], printed.children[i], depth-1) {
			return false
		} else if c.steps < 0 {
			return true
		}
	}
	c.steps -= len(n.names)
	for j, name := range n.names {
		if !n.isOptional(j) && !slices.Contains(printed.names, name) {
			return false
		}
	}
	return true
}
