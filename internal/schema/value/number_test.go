package value

import (
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// convert checks the result of a conversion for each text.
func convert[T any](t *testing.T, f func(*Value) (T, error), wants map[string]string) {
	t.Helper()
	for text, want := range wants {
		got, err := f(parse(t, text))
		check(t, text, got, err, want)
	}
}

func TestInt(t *testing.T) {
	const outside = "error: expected an integer from -5 to 9223372036854775807, not "
	convert(t, func(v *Value) (int64, error) { return v.Int(-5, math.MaxInt64) }, map[string]string{
		"-5": "-5", "-0": "0", "1.0": "1", "1E+3": "1000", "1200e-2": "12", "9223372036854775807.0": "9223372036854775807",
		"-6": outside, "9223372036854775808": outside, "1e30": outside,
		"1.5": "error: expected an integer, not 1.5", `"1"`: "error: expected an integer", "1e999999999": "error: expected an integer",
	})
}

func TestScaled(t *testing.T) {
	const invalid = "error: expected a decimal number"
	convert(t, func(v *Value) (*big.Int, error) { return v.Scaled(2) }, map[string]string{
		`"12.50"`: "1250", "-12.5": "-1250", `"1.2300"`: "123", `"1e2"`: "10000", `"-.5"`: "-50", "100e-4": "1",
		"0.001": "error: 0.001 has more than 2 digits after the point, and would be rounded",
		`""`:    invalid, `"."`: invalid, `".-5"`: invalid, `"1.2.3"`: invalid, `"1_0"`: invalid, `"0x1"`: invalid, `"1e"`: invalid,
		`" 1"`: invalid, "true": invalid, "[1]": invalid, "1e-9999": invalid, strings.Repeat("1", maxDigits+1): invalid,
	})
}

func TestFloat(t *testing.T) {
	convert(t, func(v *Value) (float64, error) { return v.Float(32) }, map[string]string{
		"0.5": "0.5", "-0": "-0", "0.000000000": "0", "0e5": "0", "16777216": "1.6777216e+07", "0.10000000149011612": "0.10000000149011612",
		"1.4E-45": "1.401298464324817e-45", `"NaN"`: "NaN", `"Infinity"`: "+Inf", `"-Infinity"`: "-Inf",
		"16777217": "error: 16777217 would be rounded", "1e-60": "error: 1e-60 would be rounded to 0", "1e39": "error: 1e39 is too large",
		`"1"`: "error: expected a number",
	})
	convert(t, func(v *Value) (float64, error) { return v.Float(64) }, map[string]string{
		"0.1": "0.1", "0.10000000000000001": "0.1", "4.9E-324": "5e-324", "9223372036854775808": "9.223372036854776e+18",
		"9007199254740993": "error: 9007199254740993 would be rounded", "0.1000000000000000001": "error: 0.1000000000000000001 would be rounded",
	})
}

func TestPrintedFloats(t *testing.T) {
	r := fixture.Rand(0)
	for range 5000 {
		for bits, f := range map[int]float64{32: float64(math.Float32frombits(r.Uint32())), 64: math.Float64frombits(r.Uint64())} {
			if math.IsNaN(f) || math.IsInf(f, 0) {
				continue
			}
			for _, format := range []byte("ef") {
				text := strconv.FormatFloat(f, format, -1, bits)
				got, err := parse(t, text).Float(bits)
				check(t, text, got, err, fmt.Sprint(f))
			}
		}
	}
}

func TestTwosComplement(t *testing.T) {
	for n, want := range map[int64]string{0: "00", 127: "7f", 128: "0080", -1: "ff", -128: "80", -129: "ff7f", math.MinInt64: "8000000000000000"} {
		check(t, fmt.Sprint(n), fmt.Sprintf("%x", AppendTwosComplement([]byte{1}, big.NewInt(n))), nil, "01"+want)
	}
}
