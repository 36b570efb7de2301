package protobuf

import (
	"fmt"
	"time"
)

// The ranges of Timestamp, which has the years 1 to 9999, and of Duration, in seconds.
const (
	firstSecond, lastSecond = -62135596800, 253402300799
	longestDuration         = 315576000000
)

func timestamp(r *renderer, p *plan, m message) (bool, error) {
	seconds, nanos := p.int(m, 1), p.int(m, 2)
	if !within(seconds, firstSecond, lastSecond) || !within(nanos, 0, 1e9-1) {
		return false, nil
	}
	r.w.BeginDateTime(seconds)
	r.endTime(nanos, `Z"`)
	return true, nil
}

func duration(r *renderer, p *plan, m message) (bool, error) {
	seconds, nanos, sign := p.int(m, 1), p.int(m, 2), ""
	if seconds < 0 || nanos < 0 {
		seconds, nanos, sign = -seconds, -nanos, "-"
	}
	if !within(seconds, 0, longestDuration) || !within(nanos, 0, 1e9-1) {
		return false, nil
	}
	r.w.Mark()
	r.w.B = fmt.Appendf(r.w.B, `"%s%d`, sign, seconds)
	r.endTime(nanos, `s"`)
	return true, nil
}

func date(r *renderer, p *plan, m message) (bool, error) {
	year, month, day := p.int(m, 1), p.int(m, 2), p.int(m, 3)
	if !within(year, 1, 9999) || !within(month, 1, 12) || !within(day, 1, 31) {
		return false, nil
	}
	t := time.Date(int(year), time.Month(month), int(day), 0, 0, 0, 0, time.UTC)
	return t.Day() == int(day) && r.w.Date(t.Unix()), nil
}

func timeOfDay(r *renderer, p *plan, m message) (bool, error) {
	hours, minutes, seconds, nanos := p.int(m, 1), p.int(m, 2), p.int(m, 3), p.int(m, 4)
	if !isTimeOfDay(hours, minutes, seconds, nanos) {
		return false, nil
	}
	r.w.Mark()
	r.w.B = fmt.Appendf(r.w.B, `"%02d:%02d:%02d`, hours, minutes, seconds)
	r.endTime(nanos, `"`)
	return true, nil
}

// isTimeOfDay allows 24:00:00 and leap seconds, as the type does.
func isTimeOfDay(hours, minutes, seconds, nanos int64) bool {
	return within(hours, 0, 24) && within(minutes, 0, 59) && within(seconds, 0, 60) && within(nanos, 0, 1e9-1) &&
		(hours < 24 || minutes+seconds+nanos == 0)
}

func within(v, least, most int64) bool { return least <= v && v <= most }

// endTime writes a fraction of a second with 3, 6 or 9 digits unless it is 0, and then the end of the string.
func (r *renderer) endTime(nanos int64, end string) {
	switch {
	case nanos == 0:
	case nanos%1e6 == 0:
		r.w.Fraction(nanos/1e6, 3)
	case nanos%1e3 == 0:
		r.w.Fraction(nanos/1e3, 6)
	default:
		r.w.Fraction(nanos, 9)
	}
	r.w.Raw(end)
}
