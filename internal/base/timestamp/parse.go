// Package timestamp parses points in time in the formats that people write.
package timestamp

import (
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Examples lists texts that Parse accepts, for error messages.
const Examples = "2026-12-17T14:00, 2026-12-17, 14:00, 15m, 1d, now, today, 'yesterday 23:00', seconds or milliseconds since 1970, or what date -Is prints"

// Parse parses a point in time and returns it in milliseconds since 1970:
//
//   - 20261217, 202612171400 and 20261217140000 are in the time zone of now
//   - other numbers count from 1970: seconds if they have 10 digits, microseconds if 16,
//     nanoseconds if 19, else milliseconds
//   - 15m, 1h30m, 1d and 2w are that long before now, also with a minus; a day has 24 hours
//   - 2026-12-17T14:00:30+01:00 is RFC 3339; the seconds are optional
//   - 2026-12-17T14:00, 2026-12-17 and 14:00, which means today, are in the time zone of now
//   - today and yesterday stand for their dates
//
// As in logs, a space may replace the T, and UTC or an offset may follow. clockLayouts has more forms. Letter case doesn't matter.
//
// When clocks change, some times of day don't exist, and others occur twice. Parse returns
// the first moment when clocks show the given time or a later one.
func Parse(text string, now time.Time) (int64, error) {
	ms, err := parse(text, now)
	zone := unknownZone(now)
	if err != nil || zone == "" {
		return ms, err
	}
	if elsewhere, _ := parse(text, now.In(time.FixedZone("", 60))); elsewhere != ms {
		return 0, fmt.Errorf("%.100q is a local time, but TZ=%s is unknown: set TZ to a name such as Europe/Berlin, or add a zone", text, zone)
	}
	return ms, nil
}

// unknownZone returns the variable TZ if a time is local, and Go takes TZ for UTC. Go doesn't know rules such as CET-1.
func unknownZone(now time.Time) string {
	zone := strings.TrimPrefix(os.Getenv("TZ"), ":")
	meansUTC := slices.Contains([]string{"UTC", "Etc/UTC", "GMT"}, strings.TrimRight(zone, "+-0:"))
	if now.Location() != time.Local || time.Local.String() != "UTC" || meansUTC {
		return ""
	}
	return zone
}

func parse(text string, now time.Time) (int64, error) {
	if isDigits(text) {
		return parseNumber(text, now)
	}
	if strings.EqualFold(text, "now") {
		return now.UnixMilli(), nil
	}
	if age, err := parseAge(text); err == nil {
		return now.Add(-age).UnixMilli(), nil
	}
	t, err := parseDate(text, now)
	if err != nil {
		return 0, err
	}
	return ceil(t), nil
}

// parseAge parses -1h, 1h and 1h ago. Letter case doesn't matter, except that 1M is refused: it may be meant as a month.
func parseAge(text string) (time.Duration, error) {
	if strings.Contains(text, "M") && !strings.ContainsAny(text, "Hh") {
		return 0, errDuration
	}
	text = strings.TrimSuffix(strings.ToLower(text), " ago")
	return ParseDuration(strings.TrimPrefix(text, "-"))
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
