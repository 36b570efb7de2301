package avro

import (
	"slices"

	"klogfs/internal/schema"
)

// Same reports whether two schemas give all payloads the same meaning. Documentation, aliases and defaults don't count, and
// neither does the place where a type is defined.
func Same(a, b *schema.Schema) (same bool, err error) {
	defer recoverTo(&err, "parser")
	var roots [2]*node
	for i, s := range []*schema.Schema{a, b} {
		p := parser{named: map[fullName]*node{}}
		roots[i], err = p.parse(s)
		if err != nil {
			return false, err
		}
	}
	seen := map[[2]*node]bool{roots: true}
	for queue := [][2]*node{roots}; len(queue) > 0; queue = queue[1:] {
		x := queue[0][0]
		y := queue[0][1]
		if !x.isLike(y) {
			return false, nil
		}
		for i := range x.children {
			pair := [2]*node{x.children[i], y.children[i]}
			if !seen[pair] {
				seen[pair] = true
				queue = append(queue, pair)
			}
		}
	}
	return true, nil
}

// isLike reports whether two types are the same, apart from the types within them.
func (n *node) isLike(other *node) bool {
	sameShape := n.kind == other.kind && n.size == other.size && len(n.children) == len(other.children)
	sameNames := n.name == other.name && slices.Equal(n.names, other.names)
	return sameShape && sameNames && *n.meaning() == *other.meaning()
}
