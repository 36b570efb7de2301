package avro

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"klogfs/internal/schema"
)

// write writes a value that the library has decoded with the reduced schema of n.
func write(w *schema.Writer, n *node, v any) (err error) {
	switch n.kind {
	case kindBoolean:
		w.Raw(strconv.FormatBool(v.(bool)))
	case kindInt:
		writeInt(w, n, int64(v.(int32)))
	case kindLong:
		writeInt(w, n, v.(int64))
	case kindFloat:
		w.Float(float64(v.(float32)), 32)
	case kindDouble:
		w.Float(v.(float64), 64)
	case kindString:
		err = w.CheckedString(v.(string))
	case kindBytes, kindFixed:
		err = writeBytes(w, n, v.([]byte))
	case kindEnum:
		w.Raw(n.texts[v.(int32)])
	case kindRecord:
		fields := v.(map[string]any)
		err = writeRecord(w, n, func(i int) any { return fields[fieldName(i)] })
	case kindArray:
		err = writeArray(w, n.children[0], v.([]any))
	case kindMap:
		err = writeMap(w, n.children[0], v.(map[string]any))
	case kindUnion:
		err = writeUnion(w, n, v)
	default:
		w.Raw("null")
	}
	if err != nil {
		return err
	}
	return w.Err()
}

func writeRecord(w *schema.Writer, n *node, value func(field int) any) error {
	w.Raw("{")
	for i, field := range n.children {
		w.Raw(comma(i))
		w.Raw(n.texts[i])
		w.Raw(":")
		if err := write(w, field, value(i)); err != nil {
			return inField(n.names[i], err)
		}
	}
	w.Raw("}")
	return w.Err()
}

func writeArray(w *schema.Writer, n *node, elements []any) error {
	w.Raw("[")
	for i, v := range elements {
		w.Raw(comma(i))
		if err := write(w, n, v); err != nil {
			return err
		}
	}
	w.Raw("]")
	return nil
}

// writeMap writes a map, sorted by key. A key in JSON must be a string, so invalid UTF-8 becomes U+FFFD.
func writeMap(w *schema.Writer, n *node, entries map[string]any) error {
	w.Raw("{")
	for i, key := range slices.Sorted(maps.Keys(entries)) {
		w.Raw(comma(i))
		if err := w.CheckedString(strings.ToValidUTF8(key, "\uFFFD")); err != nil {
			return err
		}
		w.Raw(":")
		if err := write(w, n, entries[key]); err != nil {
			return err
		}
	}
	w.Raw("}")
	return nil
}

func writeUnion(w *schema.Writer, n *node, v any) error {
	i := 0
	if n.isTagged() {
		for tag, value := range v.(map[string]any) {
			i, _ = strconv.Atoi(tag[1:])
			v = value
		}
	} else if (n.children[0].kind == kindNull) != (v == nil) {
		i = 1
	}
	return write(w, n.children[i], v)
}
