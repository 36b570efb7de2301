package avro

import "klogfs/internal/schema"

const day = 24 * 60 * 60 // seconds

var timeTypes = map[string]logical{
	"date":                   {form: formDate, base: kindInt},
	"time-millis":            {form: formTimeOfDay, base: kindInt, perSecond: 1e3, digits: 3},
	"time-micros":            {form: formTimeOfDay, base: kindLong, perSecond: 1e6, digits: 6},
	"timestamp-millis":       {form: formTimestamp, base: kindLong, perSecond: 1e3, digits: 3, utc: true},
	"timestamp-micros":       {form: formTimestamp, base: kindLong, perSecond: 1e6, digits: 6, utc: true},
	"timestamp-nanos":        {form: formTimestamp, base: kindLong, perSecond: 1e9, digits: 9, utc: true},
	"local-timestamp-millis": {form: formTimestamp, base: kindLong, perSecond: 1e3, digits: 3},
	"local-timestamp-micros": {form: formTimestamp, base: kindLong, perSecond: 1e6, digits: 6},
	"local-timestamp-nanos":  {form: formTimestamp, base: kindLong, perSecond: 1e9, digits: 9},
}

// writeInt writes an int or a long. A date or time that is out of range stays a number.
func writeInt(w *schema.Writer, n *node, v int64) {
	l, written := &n.logical, false
	if w.Debezium {
		l = n.meaning()
	}
	switch {
	case l.form == formDate:
		written = w.Date(v * day)
	case l.form == formTimeOfDay && v >= 0 && v < day*l.perSecond, l.form == formTimestamp:
		written = writeTime(w, l, v)
	}
	if !written {
		w.Int(v)
	}
}

// writeTime writes a timestamp or a time of day, with all digits of its unit.
func writeTime(w *schema.Writer, l *logical, v int64) bool {
	seconds, fraction := v/l.perSecond, v%l.perSecond
	if fraction < 0 {
		seconds, fraction = seconds-1, fraction+l.perSecond
	}
	if l.form == formTimeOfDay {
		w.BeginTimeOfDay(seconds)
	} else if !w.BeginDateTime(seconds) {
		return false
	}
	w.Fraction(fraction, l.digits)
	if l.utc {
		w.Raw("Z")
	}
	w.Raw(`"`)
	return true
}
