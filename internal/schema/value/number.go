package value

import (
	"bytes"
	"fmt"
	"math"
	"math/big"
	"strconv"
)

// maxDigits limits the digits of a number, and its exponent. Converting takes more than linear time.
const maxDigits = 4500

// Int returns a number that is an integer from least to most. It may be written as 1.0 or 1e3.
func (v *Value) Int(least, most int64) (int64, error) {
	if v.Kind != Number {
		return 0, v.Expected("an integer")
	}
	n, err := strconv.ParseInt(string(v.Text), 10, 64)
	if err != nil {
		whole, err := v.Scaled(0)
		if err != nil {
			return 0, v.Expected("an integer")
		}
		if n = whole.Int64(); !whole.IsInt64() {
			return 0, v.Expected(fmt.Sprintf("an integer from %d to %d", least, most))
		}
	}
	if n < least || n > most {
		return 0, v.Expected(fmt.Sprintf("an integer from %d to %d", least, most))
	}
	return n, nil
}

// Decimal returns the digits of a number or of a string with one, and how many of them come after the point. That is
// negative for a number such as 1e3.
func (v *Value) Decimal() (unscaled *big.Int, scale int, _ error) {
	digits, scale, ok := split(v.Text)
	if ok && (v.Kind == Number || v.Kind == String) {
		if unscaled, ok = new(big.Int).SetString(digits, 10); ok {
			return unscaled, scale, nil
		}
	}
	return nil, 0, v.Expected(`a decimal number such as "12.50"`)
}

// Scaled is like Decimal, for a given scale.
func (v *Value) Scaled(scale int) (*big.Int, error) {
	n, given, err := v.Decimal()
	if err != nil || given == scale {
		return n, err
	} else if scale > maxDigits {
		return nil, fmt.Errorf("the scale %d is over %d", scale, maxDigits)
	}
	factor := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(scale-given, given-scale))), nil)
	if given < scale {
		return n.Mul(n, factor), nil
	}
	if _, rest := n.QuoRem(n, factor, new(big.Int)); rest.Sign() != 0 {
		return nil, fmt.Errorf("%s has more than %d digits after the point, and would be rounded", v, scale)
	}
	return n, nil
}

// split returns the sign and the digits of a decimal number, and its scale.
func split(text []byte) (digits string, scale int, ok bool) {
	exponent := 0
	if i := bytes.IndexAny(text, "eE"); i >= 0 {
		var err error
		if exponent, err = strconv.Atoi(string(text[i+1:])); err != nil {
			return "", 0, false
		}
		text = text[:i]
	}
	whole, fraction, _ := bytes.Cut(text, []byte("."))
	ok = len(text) <= maxDigits && exponent >= -maxDigits && exponent <= maxDigits && !bytes.ContainsAny(fraction, "+-")
	return string(whole) + string(fraction), len(fraction) - exponent, ok
}

// Float returns a number for a type with 32 or 64 bits. It refuses one with digits that the type can't keep: 0.1 is
// printed as 0.1 again, but 16777217 doesn't fit into 32 bits. NaN and the infinities are strings.
func (v *Value) Float(bits int) (float64, error) {
	switch {
	case v.Is("NaN"):
		return math.Float64frombits(0x7ff8 << 48), nil // as in Java
	case v.Is("Infinity"):
		return math.Inf(1), nil
	case v.Is("-Infinity"):
		return math.Inf(-1), nil
	case v.Kind != Number:
		return 0, v.Expected("a number")
	}
	f, err := strconv.ParseFloat(string(v.Text), bits)
	if err != nil {
		return 0, fmt.Errorf("%s is too large for a floating-point number of %d bits", v, bits)
	}
	if safe := bits*3/10 - 4; len(v.Text) <= safe && !bytes.ContainsAny(v.Text, "eE") { // 5 or 15 digits are always kept
		return f, nil
	}
	var givenSpace, keptSpace [32]byte
	given := significant(append(givenSpace[:0], v.Text...))
	if bytes.Equal(given, significant(strconv.AppendFloat(keptSpace[:0], f, 'e', -1, bits))) ||
		bytes.Equal(given, significant(strconv.AppendFloat(keptSpace[:0], f, 'e', min(len(given), maxDigits)-1, 64))) {
		return f, nil
	}
	return 0, fmt.Errorf("%s would be rounded to %s in a floating-point number of %d bits", v, strconv.FormatFloat(f, 'g', -1, bits), bits)
}

// significant returns the digits of a number without the zeros at both ends. It overwrites the number.
func significant(number []byte) []byte {
	if i := bytes.IndexAny(number, "eE"); i >= 0 {
		number = number[:i]
	}
	if i := bytes.IndexByte(number, '.'); i >= 0 {
		number = append(number[:i], number[i+1:]...)
	}
	return bytes.Trim(number, "-0")
}

// AppendTwosComplement appends an integer in big-endian two's complement, with as few bytes as Java's BigInteger does.
func AppendTwosComplement(dst []byte, n *big.Int) []byte {
	magnitude := n
	if n.Sign() < 0 {
		magnitude = new(big.Int).Not(n)
	}
	b := magnitude.FillBytes(make([]byte, magnitude.BitLen()/8+1))
	for _, c := range b {
		if n.Sign() < 0 {
			c = ^c
		}
		dst = append(dst, c)
	}
	return dst
}
