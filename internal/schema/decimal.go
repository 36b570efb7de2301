package schema

import (
	"fmt"
	"math/big"
	"strconv"
	"strings"
)

// maxDigits limits the digits of a decimal number, and its scale. Printing takes more than linear time.
const maxDigits = 2000

// Decimal writes a decimal number with all its digits. unscaled is a big-endian integer in two's complement, and scale is how many
// of its digits come after the point. A string gets no further fraction, because its digits give the scale when it is encoded again.
func (w *Writer) Decimal(unscaled []byte, scale int) error {
	if len(unscaled) > maxDigits/2 || scale > maxDigits || scale < -maxDigits {
		return fmt.Errorf("a decimal number has more than %d digits", maxDigits)
	}
	var space [24]byte
	digits := appendInteger(space[:0], unscaled)
	if !w.ForRow {
		w.Mark()
		w.Raw(`"`)
	}
	if digits[0] == '-' {
		w.Raw("-")
		digits = digits[1:]
	}
	switch point := len(digits) - scale; {
	case scale > 0 && point > 0:
		w.B = append(append(append(w.B, digits[:point]...), '.'), digits[point:]...)
	case scale > 0:
		w.B = append(append(append(w.B, "0."...), strings.Repeat("0", -point)...), digits...)
	case digits[0] == '0':
		w.Raw("0")
	default:
		w.B = append(append(w.B, digits...), strings.Repeat("0", -scale)...)
	}
	switch {
	case !w.ForRow:
		w.Raw(`"`)
	case scale <= 0:
		w.Raw(".0")
	}
	return nil
}

// appendInteger appends the digits of a big-endian integer in two's complement. Most are small, and package big is slow.
func appendInteger(dst, b []byte) []byte {
	if len(b) <= 8 {
		var v int64
		for _, c := range b {
			v = v<<8 | int64(c)
		}
		unused := 64 - 8*len(b)
		return strconv.AppendInt(dst, v<<unused>>unused, 10)
	}
	n := new(big.Int).SetBytes(b)
	if b[0] >= 0x80 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
	}
	return n.Append(dst, 10)
}
