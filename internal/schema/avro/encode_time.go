package avro

import (
	"fmt"
	"math"
	"time"

	"klogfs/internal/schema/value"
)

// toInt returns an int or a long. A date or time may also be a number in the unit of its type.
func toInt(n *node, v *value.Value) (int64, error) {
	switch l := n.meaning(); {
	case l.form != formNone && v.Kind != value.Number:
		return toUnits(n, v)
	case n.kind == kindInt:
		return v.Int(math.MinInt32, math.MaxInt32)
	}
	return v.Int(math.MinInt64, math.MaxInt64)
}

func toUnits(n *node, v *value.Value) (int64, error) {
	l := n.meaning()
	t, err := toTime(l, v)
	switch {
	case err != nil:
		return 0, err
	case l.form == formDate:
		return toDays(t, v)
	case l.form == formTimeOfDay && t.Unix() == day && n.debezium == nil: // Avro's readers fail on it
		return 0, v.Expected(`a time of day before "24:00:00"`)
	}
	nanos := int64(t.Nanosecond())
	nanosPerUnit := 1e9 / l.perSecond
	if nanos%nanosPerUnit != 0 {
		return 0, fmt.Errorf("%s has more than %d digits after the point, and would be rounded", v, l.digits)
	}
	return t.Unix()*l.perSecond + nanos/nanosPerUnit, checkRange(t, l, v)
}

func toDays(t time.Time, v *value.Value) (int64, error) {
	days := t.Unix() / day
	if days != int64(int32(days)) {
		return 0, v.Expected("a date within 5 million years")
	}
	return days, nil
}

// checkRange returns an error if a long can't hold a time. In milliseconds, it holds each year that can be written.
func checkRange(t time.Time, l *logical, v *value.Value) error {
	switch {
	case l.perSecond == 1e9 && (t.Before(time.Unix(0, math.MinInt64)) || t.After(time.Unix(0, math.MaxInt64))):
		return v.Expected("a time from 1677-09-22 to 2262-04-11, which nanoseconds can hold")
	case l.perSecond == 1e6 && (t.Before(time.UnixMicro(math.MinInt64)) || t.After(time.UnixMicro(math.MaxInt64))):
		return v.Expected("a time within 290,000 years, which microseconds can hold")
	}
	return nil
}

// toTime returns a time of day as one on the first day of 1970.
func toTime(l *logical, v *value.Value) (time.Time, error) {
	switch {
	case l.form == formDate:
		return v.Date()
	case l.form == formTimeOfDay:
		d, err := v.TimeOfDay()
		return time.Unix(0, int64(d)), err
	case l.utc:
		return v.Timestamp()
	}
	return v.LocalTimestamp()
}
