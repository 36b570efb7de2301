package value

import (
	"errors"
	"io"
	"strings"
	"testing"
)

func TestScalars(t *testing.T) {
	const noBytes = "error: expected bytes as a string in base64"
	convert(t, (*Value).Bool, map[string]string{"true": "true", "false": "false", "1": "error: expected true or false, not 1"})
	convert(t, func(v *Value) ([]byte, error) { return v.AppendBytes([]byte{7}) }, map[string]string{
		`""`: "[7]", `"AP8="`: "[7 0 255]", `"/w=="`: "[7 255]", `"_w=="`: "[7 255]", `"AP8"`: noBytes, `"AP9="`: noBytes, "1234": noBytes,
	})
	convert(t, (*Value).Chars, map[string]string{
		`"a"`: "[97]", `{"base64":"/w=="}`: "[255]", `{"base64":1}`: noBytes,
		`{"base64":"","a":1}`: "error: expected a string, not an object", "[]": "error: expected a string, not an array",
	})
	text := `"` + strings.Repeat("é", 30) + `"`
	check(t, text, parse(t, text), nil, `"`+strings.Repeat("é", 19)+"…")
}

func TestTimes(t *testing.T) {
	const invalid = "error: expected a "
	convert(t, func(v *Value) (int64, error) { at, err := v.Timestamp(); return at.UnixNano(), err }, map[string]string{
		`"1970-01-01T00:00:01Z"`: "1000000000", `"1970-01-01T01:00:00.5+01:00"`: "500000000", `"1970-01-01T00:00:00.0000000010Z"`: "1",
		`"1970-01-01T00:00:00.0000000001Z"`: `error: "1970-01-01T00:00:00.0000000001Z" has more than 9 digits`,
		`"1970-01-01T00:00:00,0000000001Z"`: `error: "1970-01-01T00:00:00,0000000001Z" has more than 9 digits`,
		`"1970-01-01T00:00:00"`:             invalid, `"2016-12-31T23:59:60Z"`: invalid, "1": invalid,
	})
	convert(t, (*Value).LocalTimestamp, map[string]string{`"2026-12-17T14:00:00.5"`: "2026-12-17 14:00:00.5 +0000 UTC", `"2026-12-17T14:00:00Z"`: invalid})
	convert(t, (*Value).Date, map[string]string{`"0000-01-01"`: "0000-01-01 00:00:00 +0000 UTC", `"2026-02-30"`: invalid})
	convert(t, (*Value).TimeOfDay, map[string]string{`"14:00:00.123"`: "14h0m0.123s", `"25:00:00"`: invalid})
}

func TestPaths(t *testing.T) {
	for want, err := range map[string]error{
		"EOF":                           &PathError{Err: io.EOF},
		"field .items[2]._a1: EOF":      InMember("items", InElement(2, InMember("_a1", io.EOF))),
		`field .[0]["1a"][""]: EOF`:     InElement(0, InMember("1a", InMember("", io.EOF))),
		`field .["é\n"]["@"]["{"]: EOF`: InMember("é\n", InMember("@", InMember("{", io.EOF))),
		"field …" + strings.Repeat("a", 200) + ": EOF": InMember(strings.Repeat("a", 999), io.EOF),
	} {
		if err.Error() != want || !errors.Is(err, io.EOF) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	check(t, "the root", Whole(""), nil, ".")
}
