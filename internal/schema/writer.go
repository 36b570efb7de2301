package schema

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"klogfs/logstore/format"
)

// Limits of one key or value.
const (
	// MaxPayload is the size in bytes of the largest one that is decoded.
	MaxPayload = 16 << 20
	// MaxValues is the most fields and elements that it may have in all, because each takes memory while it is decoded.
	MaxValues = 1 << 19
	// MaxDepth is how deep objects and arrays may be nested.
	MaxDepth = format.MaxDepth

	// Its JSON may have leastText bytes, and textPerByte more for each byte, up to mostText.
	leastText, textPerByte, mostText = 64 << 10, 256, format.MaxDecoded
)

// Errors for payloads that exceed a limit.
var (
	ErrTooManyValues = fmt.Errorf("it has more than %d fields and elements", MaxValues)
	ErrTooDeep       = fmt.Errorf("it is nested more than %d levels deep", MaxDepth)
)

// Writer appends compact JSON to B, up to a limit.
type Writer struct {
	B            []byte
	start, limit int
	// Variant is nil, or gets what an Encoder needs besides the JSON to make the same payload.
	Variant *Variant
	// Debezium makes Debezium's types for dates, times and decimals look like those of Avro.
	Debezium bool
	// ForRow makes decimals numbers. Otherwise they are strings, so that no program rounds them.
	ForRow bool
	// Marks is nil, or gets the positions in B of the strings that stand for numbers or times.
	Marks *Marks
	// Doubt is set by a decoder if a valid payload seems to be of another schema. It follows the words "the value".
	Doubt string
}

// NewWriter returns a writer that appends the JSON for a payload to dst.
func NewWriter(dst []byte, p Payload) (w Writer) {
	w.Reset(dst, len(p.Data))
	return w
}

// Reset makes w a new writer for a payload with a size.
func (w *Writer) Reset(dst []byte, size int) {
	w.B, w.start, w.limit = dst, len(dst), min(leastText+textPerByte*size, mostText)
	w.Doubt = ""
}

// Err returns an error if the text is too long. A schema can make a long text of a few bytes, so call it for each field
// and element.
func (w *Writer) Err() error { return w.ErrAfter(0) }

// ErrAfter returns what Err would return after n more bytes.
func (w *Writer) ErrAfter(n int) error {
	if len(w.B)-w.start+n > w.limit {
		return tooLongError(w.limit)
	}
	return nil
}

// tooLongError has the limit. Its text is made later, so that the compiler can inline Err.
type tooLongError int

func (e tooLongError) Error() string { return fmt.Sprintf("its JSON is longer than %d bytes", int(e)) }

// Raw writes text that is JSON already.
func (w *Writer) Raw(s string) { w.B = append(w.B, s...) }

// String writes a string. If it isn't valid UTF-8, it writes {"base64":"…"} as records.jsonl does.
func (w *Writer) String(s string) { w.B = format.AppendJSONBytes(w.B, []byte(s)) }

// Text is like String, but it returns an error if the text is then too long.
func (w *Writer) Text(s []byte) error {
	if w.plain(s) {
		return w.Err()
	}
	// Check first that a long string can fit. Escapes make it up to six times as long.
	if len(s) > leastText && utf8.Valid(s) {
		size := len(s)
		for _, c := range s {
			if c < ' ' && !strings.ContainsRune("\b\f\n\r\t", rune(c)) {
				size += len(`\u0000`) - 1
			}
		}
		if err := w.ErrAfter(size); err != nil {
			return err
		}
		w.B = slices.Grow(w.B, size+len(s)/8)
	}
	w.B = format.AppendJSONBytes(w.B, s)
	return w.Err()
}

// plain writes a string if it is ASCII that needs no escapes, and so short that a loop over its bytes is fastest.
func (w *Writer) plain(s []byte) bool {
	const short = 24
	room := w.B[len(w.B):cap(w.B)]
	if len(s) > short || len(room) < short+len(`""`) {
		return false
	}
	for i, c := range s {
		if c < ' ' || c >= utf8.RuneSelf || c == '"' || c == '\\' {
			return false
		}
		room[1+i] = c
	}
	room[0], room[1+len(s)] = '"', '"'
	w.B = w.B[:len(w.B)+len(s)+len(`""`)]
	return true
}

// Bytes writes binary data as a string in base64.
func (w *Writer) Bytes(b []byte) {
	w.B = append(base64.StdEncoding.AppendEncode(append(w.B, '"'), b), '"')
}

// Int writes an integer with all of its digits.
func (w *Writer) Int(v int64) {
	if uint64(v) < 10 {
		w.B = append(w.B, '0'+byte(v))
	} else {
		w.B = strconv.AppendInt(w.B, v, 10)
	}
}

// Float writes a number of 32 or 64 bits with the fewest digits that identify it, and with a fraction. JSON has no numbers for NaN
// and the infinities, so these are strings.
func (w *Writer) Float(v float64, bits int) {
	var space [32]byte
	switch abs := math.Abs(v); {
	case math.IsNaN(v):
		w.Mark()
		w.Raw(`"NaN"`)
	case math.IsInf(v, 1):
		w.Mark()
		w.Raw(`"Infinity"`)
	case math.IsInf(v, -1):
		w.Mark()
		w.Raw(`"-Infinity"`)
	case abs != 0 && (abs < 1e-6 || abs >= 1e21):
		w.Real(strconv.AppendFloat(space[:0], v, 'e', -1, bits))
	case v == math.Trunc(v):
		w.B = strconv.AppendFloat(w.B, v, 'f', -1, bits)
		w.Raw(".0")
	default:
		w.B = strconv.AppendFloat(w.B, v, 'f', -1, bits)
	}
}

// Real writes the text of a number, such as 7, +.5 or 1e21, as JSON with a fraction. Without one, DuckDB and Polars would take the
// column for integers if its first values are whole, and round the others.
func (w *Writer) Real(text []byte) {
	if text[0] == '-' {
		w.Raw("-")
	}
	digits := bytes.TrimLeft(text, "+-0")
	var exponent []byte
	if at := bytes.IndexAny(digits, "eE"); at >= 0 {
		digits, exponent = digits[:at], digits[at:]
	}
	whole, fraction, _ := bytes.Cut(digits, []byte("."))
	w.digitsOrZero(whole)
	w.Raw(".")
	w.digitsOrZero(fraction)
	w.B = append(w.B, exponent...)
}

func (w *Writer) digitsOrZero(digits []byte) {
	if len(digits) == 0 {
		w.Raw("0")
	}
	w.B = append(w.B, digits...)
}
