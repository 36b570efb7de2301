package value

import (
	"testing"
	"time"
)

// TestTimesOfOtherPrograms has what Java, PostgreSQL 15 and DuckDB print.
func TestTimesOfOtherPrograms(t *testing.T) {
	const invalid, at = "error: expected a ", "2026-12-17 14:00:00 +0000 UTC"
	convert(t, (*Value).Timestamp, map[string]string{
		`"2026-12-17T14:00Z"`:                     at,
		`"2026-12-17T14:00Z[UTC]"`:                at,
		`"2026-12-17T15:00+01:00[Europe/Berlin]"`: at,
		`"2026-12-17T16:00+02:00[GMT+02:00]"`:     at,
		`"2026-12-17T19:30:15+05:30:15"`:          at,
		`"2026-12-17T10:30:00.000-0330"`:          at,
		`"2026-12-17 14:00:00+00"`:                at,
		`"2026-12-17 06:00:00-08"`:                at,
		`"2026-12-17 19:30:00+05:30"`:             at,
		`"2026-12-17 13:30:00-00:30"`:             at,
		`"2026-12-17T14:00:00.5+00:00"`:           "2026-12-17 14:00:00.5 +0000 UTC",
		`"1900-01-01 05:21:10+05:21:10"`:          "1900-01-01 00:00:00 +0000 UTC",
		`"0001-02-29 10:00:00+00 BC"`:             "0000-02-29 10:00:00 +0000 UTC",
		`"0001-03-15 (BC) 10:00:00+00"`:           "0000-03-15 10:00:00 +0000 UTC",

		`"2026-12-17 14:00:00.0"`: invalid + `time with a zone, such as "2026-12-17T14:00:00Z", not "2026-12-17 14:00:00.0"; add the zone`,

		`"2026-12-17T14:00[Europe/Berlin]"`: invalid, `"2026-12-17T14:00Z[UTC"`: invalid, `"2026-12-17 14:00:00 CET"`: invalid,
		`"2026-12-17T14Z"`: invalid, `"2026-12-17T14:00.5Z"`: invalid, `"2026-12-17T14:00:00.Z"`: invalid, `"2026-12-17T14:00+1"`: invalid,
		`"2026-12-17T14:00+053"`: invalid, `"2026-12-17T14:00+05:60"`: invalid, `"2026-12-17"`: invalid, `"infinity"`: invalid, `""`: invalid,
	})
	convert(t, (*Value).LocalTimestamp, map[string]string{
		`"2026-12-17T14:00"`: at, `"2026-12-17 14:00:00"`: at, `"2026-12-17 14:00:00.0"`: at, `"2026-12-17 14:00:00+00"`: invalid,
	})
	convert(t, func(v *Value) (string, error) { day, err := v.Date(); return day.Format(time.DateOnly), err }, map[string]string{
		`"+12026-01-01"`: "12026-01-01", `"12026-01-01"`: "12026-01-01", `"-0043-03-15"`: "-0043-03-15",
		`"0044-03-15 BC"`: "-0043-03-15", `"0044-03-15 (BC)"`: "-0043-03-15", `"2028-02-29"`: "2028-02-29",
		`"0000-01-01 BC"`: invalid, `"26-12-17"`: invalid, `"2026-00-17"`: invalid, `"2026-12-00"`: invalid, `"2026-02-29"`: invalid,
	})
	convert(t, (*Value).TimeOfDay, map[string]string{
		`"14:00"`: "14h0m0s", `"24:00:00"`: "24h0m0s", `"24:00:00.001"`: invalid, `"14:00:00+02"`: invalid, `"14:00Z"`: invalid, `"14"`: invalid,
	})
}
