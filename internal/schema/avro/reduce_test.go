package avro

import (
	"fmt"
	"strconv"
)

// reducer writes a schema for the library that has the same encoding as a node. It has no logical types, and its
// enums are integers. Its names are numbers: those of fields are their indexes.
type reducer struct {
	text    []byte
	defined map[*node]int
	names   int
}

// reduce returns the reduced schema. It is always a record: any other type becomes the only field of one.
func reduce(root *node) (string, error) {
	if root.kind != kindRecord {
		root = &node{kind: kindRecord, children: []*node{root}}
	}
	r := reducer{defined: map[*node]int{}}
	err := r.add(root, 0)
	return string(r.text), err
}

func (r *reducer) printf(format string, args ...any) { r.text = fmt.Appendf(r.text, format, args...) }

func (r *reducer) add(n *node, depth int) (err error) {
	if name, ok := r.defined[n]; ok {
		r.printf(`"t%d"`, name)
		return nil
	} else if depth > maxNesting {
		return fmt.Errorf("the schema is nested more than %d levels deep", maxNesting)
	}
	switch n.kind {
	case kindEnum:
		r.printf(`"int"`)
	case kindFixed:
		r.defined[n] = r.newName()
		r.printf(`{"type":"fixed","name":"t%d","size":%d}`, r.defined[n], n.size)
	case kindRecord:
		r.defined[n] = r.newName()
		err = r.addRecord(r.defined[n], n.children, 0, depth)
	case kindArray:
		r.printf(`{"type":"array","items":`)
		err = r.add(n.children[0], depth+1)
		r.printf("}")
	case kindMap:
		r.printf(`{"type":"map","values":`)
		err = r.add(n.children[0], depth+1)
		r.printf("}")
	case kindUnion:
		err = r.addUnion(n, depth)
	default:
		r.printf("%q", primitives[n.kind])
	}
	return err
}

func (r *reducer) newName() int {
	r.names++
	return r.names
}

func (r *reducer) addRecord(name int, fields []*node, first, depth int) error {
	r.printf(`{"type":"record","name":"t%d","fields":[`, name)
	for i, field := range fields {
		r.printf(`%s{"name":%q,"type":`, comma(i), fieldName(first+i))
		if err := r.add(field, depth+1); err != nil {
			return err
		}
		r.printf("}")
	}
	r.printf("]}")
	return nil
}

// addUnion tags a branch by putting it into a record, which takes no bytes. The name of its field is the branch's index.
func (r *reducer) addUnion(n *node, depth int) (err error) {
	r.printf("[")
	for i, branch := range n.children {
		if r.printf("%s", comma(i)); n.isTagged() {
			err = r.addRecord(r.newName(), n.children[i:i+1], i, depth)
		} else {
			err = r.add(branch, depth+1)
		}
		if err != nil {
			return err
		}
	}
	r.printf("]")
	return nil
}

func fieldName(i int) string { return "f" + strconv.Itoa(i) }
