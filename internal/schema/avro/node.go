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
	kind          kind
	capped        bool             // for an array that may have only maxEmpty elements
	nullable      bool             // for null, and a union that has it
	hasBinaryName bool             // for a record with the field "base64"
	isZoned       bool             // for a string that is Debezium's timestamp with a zone
	isRaw         bool             // for the schema "bytes" of a registry; see rawDecoder
	children      []*node          // the types of the fields, the branches, or the type of the elements
	names         []string         // of the fields, symbols or branches
	texts         []schema.Literal // the names as JSON; that of a field has the comma before it and the colon after it
	size          int              // of a fixed
	logical       logical
	debezium      *logical // what a type without a logical type means to Debezium, or nil
	name          fullName // of a named type, or for kindName
	defaults      []any    // for each field: its default as package json parses it, or noDefault
	doubts        []doubt  // for each branch; nil if the JSON always shows the branch
	// declared is the JSON of a named type. Only Conflicts has it.
	declared map[string]any
	// index finds a field, a symbol or a branch by its name. Only an encoder has it, and the names of branches.
	index map[string]int
}

// noDefault stands for a default that a field doesn't have.
type noDefault struct{}

// hasDefault reports whether the field with an index has a default, valid or not.
func (n *node) hasDefault(i int) bool { return n.defaults[i] != noDefault{} }

// isOptional reports whether a value may leave out the field with an index.
func (n *node) isOptional(i int) bool { return n.hasDefault(i) || n.children[i].nullable }

// meaning returns the logical type whose JSON the encoder accepts.
func (n *node) meaning() *logical {
	if n.debezium != nil {
		return n.debezium
	}
	return &n.logical
}

// isPlainNumber reports whether a type is a number that stands for nothing else.
func (n *node) isPlainNumber() bool {
	return n.kind >= kindInt && n.kind <= kindDouble && n.meaning().form == formNone
}

// typeName returns the name that tags a type in Avro's JSON encoding.
func (n *node) typeName() string {
	switch {
	case int(n.kind) < len(primitives):
		return primitives[n.kind]
	case n.kind == kindArray:
		return "array"
	case n.kind == kindMap:
		return "map"
	case n.name.space == "":
		return n.name.name
	}
	return n.name.space + "." + n.name.name
}

// isTagged reports whether a union has several branches besides null, so that a value doesn't show its branch.
func (n *node) isTagged() bool {
	return len(n.children) > 2 || len(n.children) == 2 && (n.children[0].kind == kindNull) == (n.children[1].kind == kindNull)
}

func primitive(name string) (kind, bool) {
	i := slices.Index(primitives, name)
	return kind(i), i >= 0
}

func (n *node) hasBytes() bool { return n.kind == kindBytes || n.kind == kindFixed }

func (n *node) isDecimal() bool {
	return n.logical.form == formDecimal || n.logical.form == formBigDecimal
}
