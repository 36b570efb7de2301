package schema

import (
	"fmt"
	"math/big"
	"strings"
)

// maxDigits limits the digits of a decimal number, and its scale. Printing takes more than linear time.
const maxDigits = 2000

// Decimal writes a decimal number in a string, so that no program rounds it. unscaled is a big-endian integer in two's
// complement, and scale is how many of its digits come after the point.
func (w *Writer) Decimal(unscaled []byte, scale int) error {
	if len(unscaled) > maxDigits/2 || scale > maxDigits || scale < -maxDigits {
		return fmt.Errorf("a decimal number has more than %d digits", maxDigits)
	}
	var n big.Int
	n.SetBytes(unscaled)
	w.Raw(`"`)
	if len(unscaled) > 0 && unscaled[0] >= 0x80 {
		n.Sub(new(big.Int).Lsh(big.NewInt(1), uint(8*len(unscaled))), &n)
		w.Raw("-")
	}
	switch digits := n.String(); {
	case scale > 0:
		digits = strings.Repeat("0", max(scale+1-len(digits), 0)) + digits
		w.Raw(digits[:len(digits)-scale] + "." + digits[len(digits)-scale:])
	case n.Sign() == 0:
		w.Raw(digits)
	default:
		w.Raw(digits + strings.Repeat("0", -scale))
	}
	w.Raw(`"`)
	return nil
}
