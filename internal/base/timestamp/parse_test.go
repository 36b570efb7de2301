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
		"", "-", "x", "-5", "-0", "--1h", "-+1h", "1h", "15m", "1d", "1.5", "99999999999999999999", "latest", "2026-13-01", "2026-02-30", "20260230", "20261301", "202613011400", "20261217250000", "24:00",
		"-1d5", "-d", "-1d-5h", "-1d1w", "-1.5d", "-99999999999d", "-106752d", "-15250w9999999999d", "2026-12-17T", "2026-12-17 ", "2026-12-17  14:00", "2026-12-17 14:00 x", " 14:00",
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
