// Package timestamp parses points in time in the formats that people write.
package timestamp

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// Examples lists texts that Parse accepts, for error messages.
const Examples = "2026-12-17T14:00, 2026-12-17, 14:00, -15m, -1d, now, seconds or milliseconds since 1970, or what date -Is prints"

// Parse parses a point in time and returns it in milliseconds since 1970:
//
//   - 20261217, 202612171400 and 20261217140000 are in the time zone of now
//   - other numbers count from 1970: seconds if they have 10 digits, microseconds if 16,
//     nanoseconds if 19, else milliseconds
//   - now, -15m, -1h30m, -1d and -2w are relative to now; a day has 24 hours
//   - 2026-12-17T14:00:30+01:00 is RFC 3339; the seconds are optional
//   - 2026-12-17T14:00, 2026-12-17 and 14:00, which means today, are in the time zone of now
//
// A space may replace the T, as in most logs.
//
// When clocks change, some times of day don't exist, and others occur twice. Parse returns
// the first moment when clocks show the given time or a later one.
func Parse(text string, now time.Time) (int64, error) {
	if isDigits(text) {
		return parseNumber(text, now)
	}
	if text == "now" {
		return now.UnixMilli(), nil
	}
	if ago, ok := strings.CutPrefix(text, "-"); ok {
		d, err := ParseDuration(ago)
		if err != nil {
			return 0, notATime(text)
		}
		return now.Add(-d).UnixMilli(), nil
	}
	iso := strings.Replace(text, " ", "T", 1)
	for _, layout := range []string{"2006-01-02T15:04:05Z07:00", "2006-01-02T15:04:05Z0700", "2006-01-02T15:04Z07:00"} {
		if t, err := time.Parse(layout, iso); err == nil {
			return ceil(t), nil
		}
	}
	for _, local := range []string{iso, now.Format(time.DateOnly) + "T" + text} {
		for _, layout := range []string{"2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly} {
			if clock, err := time.Parse(layout, local); err == nil {
				return ceil(firstAt(clock, now.Location())), nil
			}
		}
	}
	return 0, notATime(text)
}

// Format returns a text for which Parse returns ms, independent of the current time and the
// time zone.
func Format(ms int64) string {
	const lastYear = 9999 // of RFC 3339
	text, t := strconv.FormatInt(ms, 10), time.UnixMilli(ms).UTC()
	if ms >= 0 && len(text) == digitsOfMilliseconds || t.Year() > lastYear {
		return text
	}
	return t.Format(time.RFC3339Nano)
}

func notATime(text string) error { return fmt.Errorf("%.100q is not a time; use %s", text, Examples) }

// ceil returns t in milliseconds, rounded up. So records that are older than t stay
// excluded.
func ceil(t time.Time) int64 {
	ms := t.UnixMilli()
	if t.After(time.UnixMilli(ms)) {
		ms++
	}
	return ms
}

// firstAt returns the first moment when clocks in a place show a time or a later one. clock
// has this time in UTC.
func firstAt(clock time.Time, place *time.Location) time.Time {
	const day = 24 * time.Hour // the offset from UTC is always smaller
	for t := clock.Add(-day).In(place); ; {
		_, offset := t.Zone()
		_, change := t.ZoneBounds()
		at := clock.Add(-time.Duration(offset) * time.Second)
		switch {
		case at.Before(t): // this time doesn't exist
			return t
		case change.IsZero() || at.Before(change):
			return at
		}
		t = change
	}
}

var errDuration = errors.New("not a duration such as 15m, 1h30m or 1d")

// ParseDuration is like time.ParseDuration, but also accepts weeks and days at the start,
// as in 1w2d12h. It accepts no sign, and each number needs a unit.
func ParseDuration(text string) (time.Duration, error) {
	var total time.Duration
	rest := text
	for _, unit := range []struct {
		name   string
		length time.Duration
	}{{"w", 7 * 24 * time.Hour}, {"d", 24 * time.Hour}} {
		number, after, ok := strings.Cut(rest, unit.name)
		if !ok {
			continue
		}
		n, err := strconv.ParseInt(number, 10, 64)
		if !isDigits(number) || err != nil || n > int64((math.MaxInt64-total)/unit.length) {
			return 0, errDuration
		}
		total += time.Duration(n) * unit.length
		rest = after
	}
	if rest == "" && text != "" {
		return total, nil
	}
	d, err := time.ParseDuration(rest)
	if err != nil || isDigits(rest) || strings.ContainsAny(rest, "+-") || d > math.MaxInt64-total {
		return 0, errDuration
	}
	return total + d, nil
}

func isDigits(s string) bool {
	for _, c := range s {
		if c < '0' || c > '9' {
			return false
		}
	}
	return s != ""
}
