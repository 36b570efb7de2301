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
		return toUnits(l, v)
	case n.kind == kindInt:
		return v.Int(math.MinInt32, math.MaxInt32)
	}
	return v.Int(math.MinInt64, math.MaxInt64)
}

func toUnits(l *logical, v *value.Value) (int64, error) {
	t, err := toTime(l, v)
	if err != nil {
		return 0, err
	} else if l.form == formDate {
		return t.Unix() / day, nil
	}
	seconds, nanos, nanosPerUnit := t.Unix(), int64(t.Nanosecond()), 1e9/l.perSecond
	if nanos%nanosPerUnit != 0 {
		return 0, fmt.Errorf("%s has more than %d digits after the point, and would be rounded", v, l.digits)
	}
	if nanosPerUnit == 1 && (t.Before(time.Unix(0, math.MinInt64)) || t.After(time.Unix(0, math.MaxInt64))) {
		return 0, v.Expected("a time from 1677-09-22 to 2262-04-11, which nanoseconds can hold")
	}
	return seconds*l.perSecond + nanos/nanosPerUnit, nil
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
