package avro

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/avro"

	"klogfs/internal/schema"
)

// library decodes payloads with github.com/twmb/avro.
type library struct {
	*decoder
	reduced *avro.Schema
}

func newLibrary(t testing.TB, d *decoder) library {
	t.Helper()
	text, err := reduce(d.root)
	if err != nil {
		t.Fatal(err)
	}
	reduced, err := avro.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return library{d, reduced}
}

// compare checks that a payload decodes to what the library makes of it.
func (l library) compare(t testing.TB, data []byte) {
	t.Helper()
	got, w := decode(l.decoder, data), schema.NewWriter(nil, schema.Payload{Data: data})
	if _, err := measure(&w, l.root, data); err != nil && !errors.Is(err, errPaddedInt) {
		return // the library is more lenient, and has no limit for the number of values
	}
	var row map[string]any
	rest, err := l.reduced.Decode(data, &row)
	switch {
	case err != nil:
		err = fromLibrary("it can't be decoded", err)
	case len(rest) > 0:
		err = errors.New("bytes are left")
	case l.root.kind == kindRecord:
		err = writeAny(&w, l.root, row)
	default:
		err = writeAny(&w, l.root, row[fieldName(0)])
	}
	want := string(w.B)
	if err != nil {
		want = "error: " + err.Error()
	}
	if got != want {
		t.Fatalf("%.300x:\n got %.300s\nwant %.300s", data, got, want)
	}
}

// writeAny writes a value that the library has decoded with the reduced schema of n.
func writeAny(w *schema.Writer, n *node, v any) (err error) {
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
		w.String(v.(string))
	case kindBytes, kindFixed:
		err = writeBytes(w, n, v.([]byte))
	case kindEnum:
		w.String(n.names[v.(int32)])
	case kindRecord, kindArray, kindMap:
		err = writeChildren(w, n, v)
	case kindUnion:
		branch := 0
		if n.isTagged() {
			for i := range n.children {
				if tagged, ok := v.(map[string]any)[fieldName(i)]; ok {
					return writeAny(w, n.children[i], tagged)
				}
			}
		} else if (n.children[0].kind == kindNull) != (v == nil) {
			branch = 1
		}
		err = writeAny(w, n.children[branch], v)
	default:
		w.Raw("null")
	}
	if err != nil {
		return err
	}
	return w.Err()
}

func writeChildren(w *schema.Writer, n *node, v any) error {
	if elements, ok := v.([]any); ok {
		w.Raw("[")
		for i, v := range elements {
			w.Raw(comma(i))
			if err := writeAny(w, n.children[0], v); err != nil {
				return err
			}
		}
		w.Raw("]")
		return nil
	}
	w.Raw("{")
	values := v.(map[string]any)
	for i, key := range slices.Sorted(maps.Keys(values)) {
		w.Raw(comma(i))
		if n.kind == kindMap {
			w.String(strings.ToValidUTF8(key, "\uFFFD"))
			if err := w.Err(); err != nil {
				return err
			}
			w.Raw(":")
			if err := writeAny(w, n.children[0], values[key]); err != nil {
				return err
			}
			continue
		}
		w.String(n.names[i])
		w.Raw(":")
		if err := writeAny(w, n.children[i], values[fieldName(i)]); err != nil {
			return inField(n.names[i], err)
		}
	}
	w.Raw("}")
	return nil
}
