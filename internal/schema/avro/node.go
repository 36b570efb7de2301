package avro

import (
	"slices"

	"klogfs/internal/schema"
)

// kind is one of Avro's types.
type kind uint8

const (
	kindNull kind = iota
	kindBoolean
	kindInt
	kindLong
	kindFloat
	kindDouble
	kindBytes
	kindString
	kindFixed
	kindEnum
	kindRecord
	kindArray
	kindMap
	kindUnion
	kindName // the name of a type, until it is resolved
)

// primitives has the names of the first kinds.
var primitives = []string{"null", "boolean", "int", "long", "float", "double", "bytes", "string"}

// A node is a type in a schema. A named type has one node, however often it is used, so nodes can form cycles.
type node struct {
	kind     kind
	capped   bool             // for an array that may have only maxEmpty elements
	children []*node          // the types of the fields, the branches, or the type of the elements
	names    []string         // of the fields or symbols
	texts    []schema.Literal // the names as JSON; that of a field has the comma before it and the colon after it
	size     int              // of a fixed
	logical  logical
	name     fullName // for kindName
}

// isTagged reports whether a union has several branches besides null, so that a value doesn't show its branch.
func (n *node) isTagged() bool {
	return len(n.children) > 2 || len(n.children) == 2 && (n.children[0].kind == kindNull) == (n.children[1].kind == kindNull)
}

func primitive(name string) (kind, bool) {
	i := slices.Index(primitives, name)
	return kind(i), i >= 0
}
