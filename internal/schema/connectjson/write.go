package connectjson

import (
	"math"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
)

// write writes a part of a payload that is within some arrays and objects. It shows what the record has: null and a missing
// field don't become a default, and a field that the schema lacks stays.
func write(w *schema.Writer, n *node, v *value.Value, depth int) (err error) {
	switch {
	case n == nil || v.Kind == value.Null:
		err = writeAny(w, v, depth)
	case n.logical.form == formDecimal:
		err = writeDecimal(w, v, n.logical.digits)
	case n.logical.form == formVariableScale && writeVariableScale(w, v):
	default:
		err = writeTyped(w, n, v, depth)
	}
	if err != nil {
		return err
	}
	return w.Err()
}

func writeAny(w *schema.Writer, v *value.Value, depth int) error {
	switch v.Kind {
	case value.Array, value.Object:
		return writeChildren(w, v, depth, func(int) *node { return nil })
	case value.String:
		return w.Text(v.Text)
	default:
		w.B = append(w.B, v.Raw...)
		return nil
	}
}

func writeTyped(w *schema.Writer, n *node, v *value.Value, depth int) error {
	switch k := n.kind; {
	case k >= kindInt8 && k <= kindInt64:
		return writeInt(w, n, v)
	case (k == kindFloat || k == kindDouble) && (v.Is("NaN") || v.Is("Infinity") || v.Is("-Infinity")):
		w.Mark()
	case (k == kindFloat || k == kindDouble) && v.Kind == value.Number:
		w.Real(v.Raw)
		return nil
	case k == kindMap && v.Kind == value.Array: // its keys aren't strings
		pair := &node{kind: kindPair, keys: n.keys, elements: n.elements}
		return writeChildren(w, v, depth, func(int) *node { return pair })
	case v.Kind != k.inJSON(), k == kindPair && len(v.Children) != 2:
		return v.Expected(k.describe())
	case k >= kindArray:
		return writeChildren(w, v, depth, func(i int) *node { return n.child(v, i) })
	case n.logical.form == formZoned:
		w.Mark()
	}
	return writeAny(w, v, depth)
}

// writeInt writes an integer. A date or time that is out of range stays a number.
func writeInt(w *schema.Writer, n *node, v *value.Value) error {
	most := int64(math.MaxInt64)
	if n.kind != kindInt64 {
		most = math.MaxInt32
	}
	i, err := v.Int(-most-1, most)
	if err != nil {
		return err
	}
	if n.logical.form == formNone || !writeTime(w, n.logical, i) {
		w.Int(i)
	}
	return nil
}

// writeChildren writes an array or an object. typeOf returns the type of the child with an index.
func writeChildren(w *schema.Writer, v *value.Value, depth int, typeOf func(int) *node) error {
	if depth == schema.MaxDepth {
		return schema.ErrTooDeep
	}
	w.B = append(w.B, v.Raw[0])
	for i := range v.Children {
		if i > 0 {
			w.Raw(",")
		}
		err := writeChild(w, typeOf(i), v, i, depth+1)
		if err != nil {
			return err
		}
	}
	w.B = append(w.B, v.Raw[len(v.Raw)-1])
	return nil
}

func writeChild(w *schema.Writer, n *node, parent *value.Value, i, depth int) error {
	child := &parent.Children[i]
	if parent.Kind == value.Object {
		_ = w.Text(child.Name) // write checks the length too
		w.Raw(":")
	}
	err := write(w, n, child, depth)
	switch {
	case err == nil:
		return nil
	case parent.Kind == value.Object:
		return value.InMember(string(child.Name), err)
	}
	return value.InElement(i, err)
}

// child returns the type of the child of a value that has an index.
func (n *node) child(v *value.Value, i int) *node {
	switch {
	case n.kind == kindStruct:
		return n.fields[string(v.Children[i].Name)]
	case n.kind == kindPair && i == 0:
		return n.keys
	}
	return n.elements
}

// inJSON returns the type that the values of a kind have in JSON.
func (k kind) inJSON() value.Kind {
	switch k {
	case kindBoolean:
		return value.Bool
	case kindBytes, kindString:
		return value.String
	case kindArray, kindPair:
		return value.Array
	case kindMap, kindStruct:
		return value.Object
	default:
		return value.Number
	}
}

func (k kind) describe() string {
	if k == kindPair {
		return "a key and a value in an array of two elements"
	}
	return "a value of the type " + kindNames[k]
}
