package schema

import (
	"encoding/json"
	"math"
	"math/big"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"klogfs/internal/test/fixture"
)

func TestWriter(t *testing.T) {
	for want, write := range map[string]func(*Writer){
		`""`:                   func(w *Writer) { w.String("") },
		`"é\n\""`:              func(w *Writer) { w.String("é\n\"") },
		`{"base64":"/w=="}`:    func(w *Writer) { w.String("\xff") },
		`"YQ=="`:               func(w *Writer) { w.Bytes([]byte("a")) },
		`-9223372036854775808`: func(w *Writer) { w.Int(math.MinInt64) },
		`0.1`:                  func(w *Writer) { w.Float(float64(float32(0.1)), 32) },
		`-0.0`:                 func(w *Writer) { w.Float(math.Copysign(0, -1), 64) },
		`1.0e+21`:              func(w *Writer) { w.Float(1e21, 64) },
		`1.0e-07`:              func(w *Writer) { w.Float(1e-7, 64) },
		`7.0`:                  func(w *Writer) { w.Float(7, 64) },
		`-1.5e+300`:            func(w *Writer) { w.Float(-1.5e300, 64) },
		`0.5`:                  func(w *Writer) { w.Real([]byte("+.5")) },
		`-70.0`:                func(w *Writer) { w.Real([]byte("-0070.")) },
		`0.0E5`:                func(w *Writer) { w.Real([]byte("0E5")) },
		`"NaN"`:                func(w *Writer) { w.Float(math.NaN(), 64) },
		`"Infinity"`:           func(w *Writer) { w.Float(math.Inf(1), 32) },
		`"-Infinity"`:          func(w *Writer) { w.Float(math.Inf(-1), 64) },
	} {
		w := NewWriter([]byte(" "), Payload{})
		if write(&w); string(w.B) != " "+want || !json.Valid(w.B) || w.Err() != nil {
			t.Errorf("%q, %v, want %s", w.B, w.Err(), want)
		}
	}
}

// TestText checks each byte in a short and in a long string.
func TestText(t *testing.T) {
	for c := range 256 {
		for _, before := range []string{"", "ab", strings.Repeat("a", 40)} {
			s := append([]byte(before), byte(c))
			got, want := NewWriter(make([]byte, 0, c%50), Payload{}), Writer{}
			if want.String(string(s)); got.Text(s) != nil || string(got.B) != string(want.B) {
				t.Errorf("%q is written as %s, want %s", s, got.B, want.B)
			}
		}
	}
}

// TestLiteral checks short and long texts, with and without room for them.
func TestLiteral(t *testing.T) {
	const text = "abcdefghijklmnopqrst"
	for size := range len(text) {
		for room := range len(text) {
			w := Writer{B: append(make([]byte, 0, 1+room), ' ')}
			if w.Literal(new(NewLiteral(text[:size]))); string(w.B) != " "+text[:size] {
				t.Errorf("%d bytes with room for %d: %q", size, room, w.B)
			}
		}
	}
}

// TestDateTime compares times with those of package time.
func TestDateTime(t *testing.T) {
	check := func(t rapid.TB, seconds int64) {
		var w Writer
		at, want := time.Unix(seconds, 0).UTC(), ""
		if at.Year() >= 0 && at.Year() <= 9999 {
			want = at.Format(`"2006-01-02T15:04:05`)
		}
		if ok := w.BeginDateTime(seconds); string(w.B) != want || ok != (want != "") {
			t.Fatalf("%d: got %s, %v, want %s", seconds, w.B, ok, want)
		}
	}
	for _, seconds := range []int64{firstSecond - 1, firstSecond, -1, 0, lastSecond, lastSecond + 1} {
		check(t, seconds)
	}
	fixture.Check(t, func(t *rapid.T) { check(t, rapid.Int64Range(2*firstSecond, 2*lastSecond).Draw(t, "seconds")) })
}

// TestWriterLimit checks that the limit depends only on the payload, and not on the text before it.
func TestWriterLimit(t *testing.T) {
	for size, limit := range map[int]int{0: 64 << 10, 4: 65 << 10, 1 << 20: 32 << 20} {
		w := NewWriter(make([]byte, 100<<10), Payload{Data: make([]byte, size)})
		if w.Raw("x"); w.ErrAfter(limit-1) != nil || w.ErrAfter(limit) == nil {
			t.Errorf("a payload of %d bytes may not have exactly %d bytes of text", size, limit)
		}
	}
}

// TestDecimal compares decimal numbers with those of package big.
func TestDecimal(t *testing.T) {
	fixture.Check(t, func(t *rapid.T) {
		unscaled, scale := rapid.SliceOfN(rapid.Byte(), 0, 12).Draw(t, "unscaled"), rapid.IntRange(-30, 30).Draw(t, "scale")
		n := new(big.Int).SetBytes(unscaled)
		if len(unscaled) > 0 && unscaled[0] >= 0x80 {
			n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(unscaled))))
		}
		want, _ := new(big.Rat).SetString(n.String() + "e" + big.NewInt(int64(-scale)).String())
		var w Writer
		if err := w.Decimal(unscaled, scale); err != nil || strings.Trim(string(w.B), `"`) != want.FloatString(max(scale, 0)) {
			t.Fatalf("%s, %v, want %s", w.B, err, want.FloatString(max(scale, 0)))
		}
	})
	for size, scale := range map[int]int{maxDigits: 0, 1: maxDigits + 1, 2: -maxDigits - 1} {
		if err := new(Writer).Decimal(make([]byte, size), scale); err == nil {
			t.Errorf("%d bytes with the scale %d are accepted", size, scale)
		}
	}
}

// TestDecimalsInRows checks that a decimal is a number with a fraction in a row, and otherwise a string with its own scale.
func TestDecimalsInRows(t *testing.T) {
	for scale, want := range map[int][2]string{
		3: {`"-0.120"`, `-0.120`}, 1: {`"-12.0"`, `-12.0`}, 0: {`"-120"`, `-120.0`}, -2: {`"-12000"`, `-12000.0`},
	} {
		for i, w := range []Writer{{}, {ForRow: true}} {
			if err := w.Decimal([]byte{0x88}, scale); err != nil || string(w.B) != want[i] {
				t.Errorf("scale %d: %s, %v, want %s", scale, w.B, err, want[i])
			}
		}
	}
}
