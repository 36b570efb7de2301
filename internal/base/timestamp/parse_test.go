package timestamp

import (
	"math"
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // the machine may lack it
)

func TestParse(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	newYork, err := time.LoadLocation("America/New_York")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Date(2026, 12, 17, 15, 30, 0, 321e6, berlin)
	ago := func(d time.Duration) string { return now.Add(-d).UTC().Format(time.RFC3339Nano) }
	for _, tc := range []struct {
		text  string
		place *time.Location
		want  string
	}{
		{"0", berlin, "1970-01-01T00:00:00Z"},
		{"1750000000000", berlin, "2025-06-15T15:06:40Z"},
		{"1750000000", berlin, "2025-06-15T15:06:40Z"},
		{"1750000000000001", berlin, "2025-06-15T15:06:40.001Z"},
		{"1750000000123000000", berlin, "2025-06-15T15:06:40.123Z"},
		{"202612171400", berlin, "2026-12-17T13:00:00Z"},
		{"20261217140030", berlin, "2026-12-17T13:00:30Z"},
		{"20261217140030250", berlin, "2026-12-17T13:00:30.25Z"},
		{"2040121714", berlin, "2034-08-25T12:28:34Z"},
		{"999999999", berlin, "1970-01-12T13:46:39.999Z"},

		{"2026-01-01T00:00:00Z", berlin, "2026-01-01T00:00:00Z"},
		{"2026-01-01T01:00:00+01:00", newYork, "2026-01-01T00:00:00Z"},
		{"2026-01-01T01:00:00+0100", newYork, "2026-01-01T00:00:00Z"},
		{"2026-01-01T01:00+01:00", newYork, "2026-01-01T00:00:00Z"},
		{"2026-01-01T00:00:00.001Z", berlin, "2026-01-01T00:00:00.001Z"},
		{"2026-01-01T00:00:00.0001Z", berlin, "2026-01-01T00:00:00.001Z"},

		{"2026-12-17T14:00", berlin, "2026-12-17T13:00:00Z"},
		{"2026-12-17T14:00:30.5", berlin, "2026-12-17T13:00:30.5Z"},
		{"2026-07-17T14:00", berlin, "2026-07-17T12:00:00Z"},
		{"2026-12-17T14:00", time.UTC, "2026-12-17T14:00:00Z"},
		{"2026-12-17", berlin, "2026-12-16T23:00:00Z"},
		{"20261217", berlin, "2026-12-16T23:00:00Z"},
		{"2026-12-17 14:00", berlin, "2026-12-17T13:00:00Z"},
		{"2026-12-17 14:00:30,5", berlin, "2026-12-17T13:00:30.5Z"},
		{"2026-12-17 14:00:30+0000", berlin, "2026-12-17T14:00:30Z"},
		{"14:00", berlin, "2026-12-17T13:00:00Z"},
		{"14:00:30", newYork, "2026-12-17T19:00:30Z"},
		{"23:59", berlin, "2026-12-17T22:59:00Z"},

		// In spring an hour is missing, in autumn one occurs twice.
		{"2026-03-29T02:30", berlin, "2026-03-29T01:00:00Z"},
		{"2026-03-29T03:00", berlin, "2026-03-29T01:00:00Z"},
		{"2026-03-08T02:30", newYork, "2026-03-08T07:00:00Z"},
		{"2026-10-25T02:30", berlin, "2026-10-25T00:30:00Z"},
		{"2026-10-25T03:00", berlin, "2026-10-25T02:00:00Z"},
		{"2026-11-01T01:30", newYork, "2026-11-01T05:30:00Z"},

		{"2026-12-17 14:00:30 UTC", berlin, "2026-12-17T14:00:30Z"},
		{"2026-12-17t14:00:30z", berlin, "2026-12-17T14:00:30Z"},
		{"2026-12-17 14:00 gmt", berlin, "2026-12-17T14:00:00Z"},
		{"2026-12-17 14:00:30 +05:30", berlin, "2026-12-17T08:30:30Z"},
		{"2026-12-17 14:00:30,250 -0330", berlin, "2026-12-17T17:30:30.25Z"},
		{"2026-12-17 14:00:30 -00:30", berlin, "2026-12-17T14:30:30Z"},
		{"2026-12-17 14:00:30.25-05", berlin, "2026-12-17T19:00:30.25Z"},
		{"2026-12-17 14:00 UTC+05:30", berlin, "2026-12-17T08:30:00Z"},
		{"2026-12-17 14:00:30.25 +0000 UTC", berlin, "2026-12-17T14:00:30.25Z"},
		{"2026-12-17 14:00:30 -0600 CST m=+0.000012", berlin, "2026-12-17T20:00:30Z"},
		{"2026-12-17 14:00:30 +0545 +0545", berlin, "2026-12-17T08:15:30Z"},
		{"2026-12-17T14:00-05:00[America/New_York]", berlin, "2026-12-17T19:00:00Z"},
		{"[2026-12-17 14:00:30,250]", berlin, "2026-12-17T13:00:30.25Z"},
		{"2026/12/17 14:00:30", berlin, "2026-12-17T13:00:30Z"},
		{"[17/Dec/2026:14:00:30 +0200]", berlin, "2026-12-17T12:00:30Z"},
		{"Thu 2026-12-17 14:00:30 UTC", berlin, "2026-12-17T14:00:30Z"},
		{"Thu, 17 Dec 2026 14:00:30 GMT", berlin, "2026-12-17T14:00:30Z"},
		{"Mon Dec  7 14:00:30 UTC 2026", berlin, "2026-12-07T14:00:30Z"},
		{"Mon Dec 7 14:00:30 2026 -0100", berlin, "2026-12-07T15:00:30Z"},

		{"today", berlin, "2026-12-16T23:00:00Z"},
		{"Yesterday", berlin, "2026-12-15T23:00:00Z"},
		{"yesterday 23:00", berlin, "2026-12-16T22:00:00Z"},
		{"yesterday 23:00 UTC", berlin, "2026-12-16T23:00:00Z"},
		{"1:00 +13:00", berlin, "2026-12-17T12:00:00Z"}, // there, the 18th has begun

		{"1h", berlin, ago(time.Hour)},
		{"1H30M", berlin, ago(90 * time.Minute)},
		{"2d ago", berlin, ago(48 * time.Hour)},
		{"NOW", berlin, ago(0)},
		{"now", berlin, ago(0)},
		{"-15m", berlin, ago(15 * time.Minute)},
		{"-1h30m", berlin, ago(90 * time.Minute)},
		{"-500ms", berlin, ago(500 * time.Millisecond)},
		{"-1d", berlin, ago(24 * time.Hour)},
		{"-2w", berlin, ago(14 * 24 * time.Hour)},
		{"-1w1d12h", berlin, ago(204 * time.Hour)},
	} {
		got, err := Parse(tc.text, now.In(tc.place))
		if text := time.UnixMilli(got).UTC().Format(time.RFC3339Nano); err != nil || text != tc.want {
			t.Errorf("%s in %s is %s, %v, want %s", tc.text, tc.place, text, err, tc.want)
		}
	}
	for _, text := range []string{
		"", "-", "x", "-5", "-0", "--1h", "-+1h", "+1h", "1M", "1.5", "99999999999999999999", "latest", "2026-13-01", "2026-02-30", "20260230", "20261301", "202613011400", "20261217250000", "24:00",
		"-1d5", "-d", "-1d-5h", "-1d1w", "-1.5d", "-99999999999d", "-106752d", "-15250w9999999999d", "2026-12-17T", "2026-12-17 ", "2026-12-17 14:00 x", " 14:00",
		"13:00-14:00", "2026-12-17-14", "14:00 +25:00", "14:00 +05:60", "14:00 UTC+2", "2:00 PM", "UTC", "yesterday 24:00", "tomorrow",
	} {
		if got, err := Parse(text, now); err == nil {
			t.Errorf("%q: no error, got %d", text, got)
		} else if !strings.Contains(err.Error(), "date -Is") {
			t.Errorf("%q: the error doesn't say what to write: %v", text, err)
		}
	}
}

func TestFormat(t *testing.T) {
	for _, ms := range []int64{math.MaxInt64, 1797519600321, 9_999_999_999, 1_000_000_000, 999_999_999, 20_261_217, 202_612_171_400, 20_261_217_140_000, 1400, 99_999_999, 0, -1, -1_000_000_000_000} {
		if got, err := Parse(Format(ms), time.Now()); err != nil || got != ms {
			t.Errorf("%d: got %s, which is parsed as %d, %v", ms, Format(ms), got, err)
		}
	}
}

func TestAmbiguousNumber(t *testing.T) {
	now := time.Date(2026, 12, 17, 15, 30, 0, 0, time.UTC)
	if ms, err := Parse("2026121714", now); err == nil || !strings.Contains(err.Error(), "2026-12-17T14:00") {
		t.Errorf("a date with an hour: got %d, %v", ms, err)
	}
	if ms, err := Parse("2026121714", now.AddDate(8, 0, 0)); err != nil || ms != 2026121714000 {
		t.Errorf("the same number when it is a recent time in seconds: got %d, %v", ms, err)
	}
}

// TestWarning checks that a number that counts as milliseconds gets a warning, unless it has 13 digits or is 0.
func TestWarning(t *testing.T) {
	for text, warns := range map[string]bool{
		"1400": true, "140000": true, "17500000000": true, "175000000000000": true, "9999999999999999": true,
		"0": false, "14:00": false, "-15m": false, "20261217": false, "1750000000": false, "1750000000000": false, "1750000000000000": false, "202612171400": false,
	} {
		if got := Warning(text); (got != "") != warns {
			t.Errorf("%s: got the warning %q", text, got)
		}
	}
}

func TestMistake(t *testing.T) {
	for ms, want := range map[int64]string{
		-1: "", 0: "", 1750000000000: "", 850000000000: "", 1400: "another unit", 1750000000: "seconds", 1750000000000000: "microseconds",
		1750000000000000000: "nanoseconds", 20261217: "a date", 202612171400: "a date", 20261217140000: "a date",
	} {
		if got := Mistake(ms); got != want {
			t.Errorf("%d: got %q, want %q", ms, got, want)
		}
	}
}

// TestYesterday: yesterday is a day of the calendar, also if that has 23 or 25 hours, or no midnight.
func TestYesterday(t *testing.T) {
	for _, tc := range []struct{ place, now, text, want string }{
		{"Europe/Berlin", "2026-03-30 00:30", "yesterday", "2026-03-28T23:00:00Z"},
		{"Europe/Berlin", "2026-10-25 23:30", "yesterday 23:00", "2026-10-24T21:00:00Z"},
		{"America/Santiago", "2026-09-07 00:30", "yesterday", "2026-09-06T04:00:00Z"},
		{"UTC", "2027-01-01 00:30", "yesterday 23:00", "2026-12-31T23:00:00Z"},
	} {
		place, err := time.LoadLocation(tc.place)
		if err != nil {
			t.Fatal(err)
		}
		now, err := time.ParseInLocation("2006-01-02 15:04", tc.now, place)
		if err != nil {
			t.Fatal(err)
		}
		ms, err := Parse(tc.text, now)
		if got := time.UnixMilli(ms).UTC().Format(time.RFC3339); err != nil || got != tc.want {
			t.Errorf("%v: got %s, %v", tc, got, err)
		}
	}
}

// TestZoneName: a name such as CST is refused, and the error says what to write.
func TestZoneName(t *testing.T) {
	for _, text := range []string{"2026-12-17 14:00:30 CST", "14:00 ist", "yesterday 23:00CEST"} {
		if ms, err := Parse(text, time.Now()); err == nil || !strings.Contains(err.Error(), "with its offset") {
			t.Errorf("%s: got %d, %v", text, ms, err)
		}
	}
}

// TestFuture: only a time after now gets a message, and only a time of day the advice to write yesterday.
func TestFuture(t *testing.T) {
	now := time.Date(2026, 12, 17, 0, 30, 0, 5, time.UTC)
	for text, want := range map[string]string{
		"now":        "",
		"00:30":      "",
		"23:00":      "23:00 is in the future (2026-12-17 23:00:00 UTC); for the day before, write 'yesterday 23:00'",
		"2026-12-18": "2026-12-18 is in the future (2026-12-18 00:00:00 UTC)",
	} {
		ms, err := Parse(text, now)
		if got := Future(text, ms, now); err != nil || got != want {
			t.Errorf("%s: got %q, %v", text, got, err)
		}
	}
}
