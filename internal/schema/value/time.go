package value

import (
	"bytes"
	"fmt"
	"time"
)

// Timestamp returns a time as in RFC 3339, with a zone.
func (v *Value) Timestamp() (time.Time, error) {
	return v.time(time.RFC3339, `a time with a zone, such as "2026-12-17T14:00:00Z"`)
}

// LocalTimestamp returns a time without a zone as one in UTC.
func (v *Value) LocalTimestamp() (time.Time, error) {
	return v.time("2006-01-02T15:04:05", `a time without a zone, such as "2026-12-17T14:00:00"`)
}

// Date returns the start of a day in UTC.
func (v *Value) Date() (time.Time, error) {
	return v.time(time.DateOnly, `a date such as "2026-12-17"`)
}

// TimeOfDay returns the time since midnight.
func (v *Value) TimeOfDay() (time.Duration, error) {
	t, err := v.time(time.TimeOnly, `a time of day such as "14:00:00"`)
	return t.Sub(time.Date(0, 1, 1, 0, 0, 0, 0, time.UTC)), err
}

func (v *Value) time(layout, what string) (time.Time, error) {
	t, err := time.Parse(layout, string(v.Text))
	if v.Kind != String || err != nil {
		return time.Time{}, v.Expected(what)
	}
	const nanoDigits = 9 // package time drops the others
	if point := bytes.IndexAny(v.Text, ".,"); point >= 0 {
		fraction := v.Text[point+1:]
		if fraction = fraction[:len(fraction)-len(bytes.TrimLeft(fraction, "0123456789"))]; len(bytes.TrimRight(fraction, "0")) > nanoDigits {
			return time.Time{}, fmt.Errorf("%s has more than %d digits after the point, and would be rounded", v, nanoDigits)
		}
	}
	return t, nil
}
