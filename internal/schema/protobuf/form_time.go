package protobuf

import (
	"bytes"
	"slices"

	"klogfs/internal/schema/value"
)

func buildTimestamp(b *builder, p *plan, v *value.Value) error {
	t, err := v.Timestamp()
	if err != nil {
		return err
	} else if !within(t.Unix(), firstSecond, lastSecond) {
		return v.Expected("a time in the years 1 to 9999")
	}
	return b.integers(p.fields, t.Unix(), int64(t.Nanosecond()))
}

func buildDate(b *builder, p *plan, v *value.Value) error {
	t, err := v.Date()
	if err != nil {
		return err
	} else if t.Year() < 1 || t.Year() > 9999 {
		return v.Expected("a date in the years 1 to 9999")
	}
	return b.integers(p.fields, int64(t.Year()), int64(t.Month()), int64(t.Day()))
}

func buildDuration(b *builder, p *plan, v *value.Value) error {
	text, hasUnit := bytes.CutSuffix(v.Text, []byte("s"))
	text, negative := bytes.CutPrefix(text, []byte("-"))
	whole, nanos := cutNanos(text)
	seconds := parseDigits(whole)
	if !hasUnit || nanos < 0 || !within(seconds, 0, longestDuration) {
		return v.Expected(`a duration such as "1.500s", in whole nanoseconds and up to 10,000 years`)
	}
	if negative {
		seconds, nanos = -seconds, -nanos
	}
	return b.integers(p.fields, seconds, nanos)
}

// buildTimeOfDay allows 24:00:00 and leap seconds, which package time doesn't.
func buildTimeOfDay(b *builder, p *plan, v *value.Value) error {
	text := v.Text
	if len(text) == len("14:00") { // Java leaves out the seconds if they are 0
		text = slices.Concat(text, []byte(":00"))
	}
	if clock, nanos := cutNanos(text); len(clock) == len("14:00:00") && clock[2] == ':' && clock[5] == ':' {
		hours, minutes, seconds := parseDigits(clock[:2]), parseDigits(clock[3:5]), parseDigits(clock[6:])
		if isTimeOfDay(hours, minutes, seconds, nanos) {
			return b.integers(p.fields, hours, minutes, seconds, nanos)
		}
	}
	return v.Expected(`a time of day such as "14:00:00", in whole nanoseconds`)
}

// cutNanos removes the fraction of a second from a text. nanos is -1 if that is invalid, or would be rounded.
func cutNanos(text []byte) (whole []byte, nanos int64) {
	whole, fraction, found := bytes.Cut(text, []byte("."))
	digits := []byte("000000000")
	if n := copy(digits, fraction); found && n == 0 || len(bytes.TrimRight(fraction, "0")) > n {
		return whole, -1
	}
	return whole, parseDigits(digits)
}

// parseDigits returns -1 unless a text is from 1 to 18 digits.
func parseDigits(text []byte) (n int64) {
	if len(text) == 0 || len(text) > 18 {
		return -1
	}
	for _, c := range text {
		if c < '0' || c > '9' {
			return -1
		}
		n = 10*n + int64(c-'0')
	}
	return n
}
