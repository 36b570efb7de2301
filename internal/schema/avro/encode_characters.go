package avro

import (
	"bytes"
	"fmt"
	"math"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
)

// appendCharacters appends a value of the type bytes or fixed that is a string of Avro's JSON.
func appendCharacters(dst []byte, n *node, v *value.Value) ([]byte, error) {
	out := dst
	for _, c := range string(v.Text) {
		if c > math.MaxUint8 {
			return dst, v.Expected(`bytes as characters up to \u00ff, as in Avro's JSON`)
		}
		out = append(out, byte(c))
	}
	data := out[len(dst):]
	if n.kind == kindFixed && len(data) != n.size {
		return dst, fmt.Errorf("expected %d bytes as characters, as in Avro's JSON, but %s has %d", n.size, v, len(data))
	}
	if n.isDecimal() && !isValidDecimal(n, data) {
		return dst, v.Expected("the bytes of a decimal that fits its type, as in Avro's JSON")
	}
	return out, nil
}

func isValidDecimal(n *node, data []byte) bool {
	var space [48]byte
	w := schema.Writer{B: space[:0]}
	if n.logical.form == formBigDecimal {
		return writeBigDecimal(&w, data) == nil
	}
	err := w.Decimal(data, 0)
	return err == nil && len(data) > 0 && len(bytes.Trim(w.B, `"-`)) <= n.logical.precision
}
