package where

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// A moment is a date or a timestamp. One without a zone is taken for UTC.
type moment struct {
	time.Time
	hasZone, hasOffset bool
}

// parseMoment reads a time as in RFC 3339. It may lack its zone and its last parts, and have a space for the T.
// The scanner of package value refuses the short forms that a condition needs, such as "2026-12", and takes forms that are only
// texts here.
func parseMoment(text string) (m moment, ok bool) {
	const layout, dateSize = "2006-01-02T15:04:05", len(time.DateOnly)
	if t, ok := postgresTime(text); ok {
		return moment{Time: t, hasZone: true}, true
	}
	var zone string
	if len(text) > dateSize {
		if text[dateSize] == ' ' || text[dateSize] == 't' {
			text = text[:dateSize] + "T" + text[dateSize+1:]
		}
		if i := strings.IndexAny(text[dateSize:], "Zz+- "); i >= 0 {
			zone = strings.TrimSpace(text[dateSize+i:])
			text = text[:dateSize+i]
		}
	}
	size := min(len(text), len(layout))
	if size < len("2006") || size%3 != 1 { // each part after the year has three bytes
		return m, false
	}
	t, err := time.Parse(layout[:size], text)
	offset, ok := parseZone(zone)
	return moment{t.Add(-offset), zone != "", offset != 0}, ok && err == nil
}

// compareZonedTimes returns false unless both values are texts with a date, a time of day and a zone.
func compareZonedTimes(l, r any) (order int, ok bool) {
	left, ok := parseZonedTime(l)
	if !ok {
		return 0, false
	}
	right, ok := parseZonedTime(r)
	return left.Compare(right), ok
}

func parseZonedTime(v any) (time.Time, bool) {
	text, _ := v.(string)
	if len(text) < len("2006-01-02T15:04Z") || text[4] != '-' || text[13] != ':' {
		return time.Time{}, false
	}
	if t, err := time.Parse(time.RFC3339, text); err == nil { // the usual form, which is much faster
		return t, true
	}
	const minuteSize = len("2006-01-02T15:04")
	rest, isLeapSecond := strings.CutPrefix(text[minuteSize:], ":60")
	if isLeapSecond { // package time refuses it
		m, ok := parseMoment(text[:minuteSize] + ":59" + rest)
		return m.Truncate(time.Second).Add(time.Second - 1), ok && m.hasZone
	}
	m, ok := parseMoment(text)
	return m.Time, ok && m.hasZone
}

// needsZone reports whether m lacks a zone, and may mean another one than UTC: that of the other moment, or the local one.
func (m moment) needsZone(other moment) bool {
	if m.hasZone || !other.hasZone {
		return false
	}
	_, localOffset := m.Local().Zone()
	return other.hasOffset || localOffset != 0
}

// postgresTime reads the times before and after all others, which Debezium passes on.
func postgresTime(text string) (time.Time, bool) {
	const far = 1 << 50 // seconds
	switch text {
	case "infinity":
		return time.Unix(far, 0), true
	case "-infinity":
		return time.Unix(-far, 0), true
	}
	return time.Time{}, false
}

func parseZone(zone string) (offset time.Duration, ok bool) {
	zone, _, _ = strings.Cut(zone, "[") // Java adds the name of a region
	if zone == "" || zone == "Z" || zone == "z" || zone == "UTC" {
		return 0, true
	}
	zone = strings.Replace(zone, ":", "", 1)
	if len(zone) == len("+01") {
		zone += "00"
	}
	t, err := time.Parse("-0700", zone)
	_, seconds := t.Zone()
	return time.Duration(seconds) * time.Second, err == nil
}

// compareInstant compares a date or timestamp with a text or a number. It returns false if that has no clear meaning as a time.
func (e *evaluator) compareInstant(text string, other any) (order int, ok bool) {
	left, ok := parseMoment(text)
	if !ok {
		return 0, false
	}
	otherText, isText := other.(string)
	if !isText || e.made.kindOf(other) == decimal {
		return compareWithEpoch(left.Time, other)
	}
	right, ok := parseMoment(otherText)
	if ok && (left.needsZone(right) || right.needsZone(left)) {
		e.warn(missingZone, text, other)
	}
	order = left.Compare(right.Time)
	if order == 0 && len(otherText) <= len("2006-01") { // the first day of a month or year is in it like the others, as for a text
		order = 1
	}
	return order, ok
}

// compareWithEpoch compares a time with a number of seconds, milliseconds, microseconds or nanoseconds since 1970. The number
// of its digits tells the unit for the years 2001 to 2286.
func compareWithEpoch(t time.Time, number any) (order int, ok bool) {
	f, ok := approximate(number)
	if ok && f == 0 {
		return t.Compare(time.Unix(0, 0)), true
	}
	for i, least := range [...]float64{1e9, 1e12, 1e15, 1e18} {
		switch {
		case f < least || f >= 10*least:
		case t.Unix() < 0:
			return -1, true
		default:
			return compareNumbers(fmt.Sprintf("%d.%09de%d", t.Unix(), t.Nanosecond(), 3*i), number)
		}
	}
	return 0, false
}

// compareTimesOfDay returns false unless the other value is a text such as 14:00 or 14:00:00.5.
func compareTimesOfDay(text string, other any) (order int, ok bool) {
	otherText, _ := other.(string)
	left, leftOK := parseTimeOfDay(text)
	right, rightOK := parseTimeOfDay(otherText)
	return cmp.Compare(left, right), leftOK && rightOK
}

// parseTimeOfDay doesn't use a layout, which would refuse 24:00 and leap seconds.
func parseTimeOfDay(text string) (time.Duration, bool) {
	hours, rest, _ := strings.Cut(text, ":")
	minutes, seconds, _ := strings.Cut(rest, ":")
	d, err := time.ParseDuration(hours + "h" + minutes + "m" + cmp.Or(seconds, "0") + "s")
	return d, err == nil
}

// seconds returns a date or timestamp in seconds since 1970, and nil for other values.
func (e *evaluator) seconds(v any) any {
	text, _ := v.(string)
	m, ok := parseMoment(text)
	if !ok || e.made.kindOf(v) != instant {
		return nil
	}
	whole := exact(integer(m.Unix()))
	return e.fromExact(whole.Add(whole, exact(fmt.Sprintf("%de-9", m.Nanosecond()))))
}
