package timestamp

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// The digits of a time between the years 2001 and 2286, in each unit.
const (
	digitsOfSeconds      = 10
	digitsOfMilliseconds = 13
	digitsOfMicroseconds = 16
	digitsOfNanoseconds  = 19
)

// compactLayout is a date and a time without separators. It may end after the day, the hour or the minute, or go on with
// milliseconds.
const (
	compactLayout = "20060102150405"
	digitsOfDate  = len("20060102")
)

// parseNumber parses a text that has only digits.
func parseNumber(text string, now time.Time) (int64, error) {
	clock, isDate := parseCompact(text)
	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case err != nil:
		return 0, notATime(text)
	case len(text) == digitsOfSeconds:
		if soon := now.AddDate(1, 0, 0); isDate && clock.Before(soon) && n > soon.Unix() {
			return 0, fmt.Errorf("%q may be a date with an hour, or seconds until the year %d; write %s, or %s000 for milliseconds",
				text, time.Unix(n, 0).UTC().Year(), clock.Format("2006-01-02T15:04"), text)
		}
		return n * 1e3, nil
	case isDate:
		return ceil(firstAt(clock, now.Location())), nil
	case looksCompact(text):
		return 0, notATime(text)
	case isFiner(text, digitsOfMicroseconds):
		return ceil(time.UnixMicro(n)), nil
	case isFiner(text, digitsOfNanoseconds):
		return ceil(time.Unix(0, n)), nil
	}
	return n, nil
}

// isFiner reports whether a number is a time up to the year 2128 in the unit with so many digits. Larger ones stand for
// "never".
func isFiner(text string, digits int) bool { return len(text) == digits && text[0] < '5' }

// looksCompact reports whether a number has the length and the century of a compact date, and can't be a recent time
// in any unit.
func looksCompact(text string) bool {
	switch len(text) {
	case digitsOfDate:
		return true
	case len("200601021504"), len(compactLayout), len(compactLayout + "000"):
		return strings.HasPrefix(text, "19") || strings.HasPrefix(text, "20")
	}
	return false
}

// parseCompact returns the time that clocks show in a compact date, in UTC.
func parseCompact(text string) (time.Time, bool) {
	if !looksCompact(text) && len(text) != digitsOfSeconds {
		return time.Time{}, false
	}
	layout := compactLayout[:min(len(text), len(compactLayout))]
	if len(text) > len(layout) {
		text = text[:len(layout)] + "." + text[len(layout):]
	}
	clock, err := time.Parse(layout, text)
	return clock, err == nil
}

// Warning returns a message if Parse takes a text for milliseconds although they are no likely time. Otherwise it
// returns "".
func Warning(text string) string {
	ms, err := strconv.ParseInt(text, 10, 64)
	if err != nil || !isDigits(text) || ms == 0 || !isMilliseconds(text) || len(text) == digitsOfMilliseconds {
		return ""
	}
	return fmt.Sprintf("%s is taken as milliseconds since 1970, which is %s; write other times like 14:00, 2026-12-17T14:00 or -15m", text, Date(ms))
}

// isMilliseconds reports whether Parse returns a number as it is.
func isMilliseconds(digits string) bool {
	return len(digits) != digitsOfSeconds && !isFiner(digits, digitsOfMicroseconds) && !isFiner(digits, digitsOfNanoseconds) && !looksCompact(digits)
}

// Mistake returns what a record's timestamp looks like, such as "seconds", if it is no likely time in milliseconds.
// Otherwise it returns "".
func Mistake(ms int64) string {
	if ms <= 0 || ms >= 1e12 && ms < 1e13 {
		return ""
	}
	text := strconv.FormatInt(ms, 10)
	switch _, isDate := parseCompact(text); {
	case len(text) == digitsOfSeconds:
		return "seconds"
	case isDate:
		return "a date"
	case len(text) == digitsOfMicroseconds:
		return "microseconds"
	case len(text) == digitsOfNanoseconds:
		return "nanoseconds"
	case len(text) == digitsOfMilliseconds-1: // 1973 to 2001
		return ""
	}
	return "another unit"
}

// Date returns a time in milliseconds since 1970 for a message.
func Date(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02 15:04:05 UTC") }
