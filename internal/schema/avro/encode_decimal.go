package avro

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/big"
	"math/bits"
	"slices"

	"klogfs/internal/schema/value"
)

// The limits of schema.Writer.Decimal.
const maxDecimalBytes, maxScale = 1000, 2000

var errLongDecimal = unreadable(fmt.Errorf("a decimal number has more than %d bytes, or a scale over %d", maxDecimalBytes, maxScale))

// appendDecimal appends a decimal that has the scale of its type.
func appendDecimal(dst []byte, n *node, v *value.Value) ([]byte, error) {
	l, start := &n.logical, len(dst)
	if n.size > maxDecimalBytes || l.scale > maxScale {
		return dst, errLongDecimal
	}
	small, digits, ok := smallDecimal(v, l.scale)
	if ok {
		dst = appendSmall(dst, small)
	} else {
		unscaled, err := v.Scaled(l.scale)
		if err != nil {
			return dst, err
		}
		dst = value.AppendTwosComplement(dst, unscaled)
		digits = len(unscaled.Abs(unscaled).String())
	}
	if digits > l.precision {
		return dst, fmt.Errorf("%s needs %d digits, but the decimal has a precision of %d and a scale of %d", v, digits, l.precision, l.scale)
	} else if len(dst)-start > maxDecimalBytes {
		return dst, errLongDecimal
	}
	if padding := n.size - (len(dst) - start); padding > 0 { // the precision ensures that a fixed is large enough
		sign := byte(int8(dst[start]) >> 7)
		dst = append(dst, make([]byte, padding)...)
		copy(dst[start+padding:], dst[start:])
		for i := range padding {
			dst[start+i] = sign
		}
	}
	return dst, nil
}

// smallDecimal converts the usual decimals without package big, which allocates. It leaves all others to that.
func smallDecimal(v *value.Value, scale int) (unscaled int64, digits int, ok bool) {
	const mostDigits = 18
	text, negative := bytes.CutPrefix(v.Text, []byte("-"))
	whole, fraction, _ := bytes.Cut(text, []byte("."))
	if len(whole) == 0 || len(fraction) > scale || len(whole)+scale > mostDigits {
		return 0, 0, false
	}
	for i := range len(whole) + scale {
		c := byte('0')
		if i < len(whole) {
			c = whole[i]
		} else if i-len(whole) < len(fraction) {
			c = fraction[i-len(whole)]
		}
		if c < '0' || c > '9' {
			return 0, 0, false
		}
		if unscaled = 10*unscaled + int64(c-'0'); unscaled > 0 {
			digits++
		}
	}
	if negative {
		unscaled = -unscaled
	}
	return unscaled, digits, true
}

// appendSmall is like value.AppendTwosComplement.
func appendSmall(dst []byte, i int64) []byte {
	for shift := bits.Len64(uint64(i^i>>63)) / 8 * 8; shift >= 0; shift -= 8 {
		dst = append(dst, byte(i>>shift))
	}
	return dst
}

// appendBigDecimal is the inverse of writeBigDecimal.
func appendBigDecimal(dst []byte, v *value.Value) ([]byte, error) {
	start := len(dst)
	dst, scale, err := appendUnscaled(dst, v)
	var space [binary.MaxVarintLen64]byte
	dst = slices.Insert(dst, start, binary.AppendVarint(space[:0], int64(len(dst)-start))...)
	return binary.AppendVarint(dst, int64(scale)), err
}

// appendUnscaled appends the digits of a decimal that has its own scale, and returns that.
func appendUnscaled(dst []byte, v *value.Value) (_ []byte, scale int, _ error) {
	if point := bytes.IndexByte(v.Text, '.'); point >= 0 {
		scale = len(v.Text) - point - 1
	}
	if small, _, ok := smallDecimal(v, scale); ok {
		return appendSmall(dst, small), scale, nil
	}
	unscaled, scale, err := v.Decimal()
	if err != nil {
		return dst, 0, err
	}
	// The decoder prints a negative scale as zeros, and with these the number may be too long.
	for ten, rest := big.NewInt(10), new(big.Int); scale <= 0 && unscaled.BitLen() >= 8*maxDecimalBytes; scale-- {
		if rest.Rem(unscaled, ten).Sign() != 0 {
			break
		}
		unscaled.Quo(unscaled, ten)
	}
	out := value.AppendTwosComplement(dst, unscaled)
	if len(out)-len(dst) > maxDecimalBytes || max(scale, -scale) > maxScale {
		return dst, 0, errLongDecimal
	}
	return out, scale, nil
}
