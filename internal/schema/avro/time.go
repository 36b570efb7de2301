package avro

import (
	"time"

	"klogfs/internal/schema"
)

var timeTypes = map[string]logical{
	"date":                   {form: formDate, base: kindInt},
	"time-millis":            {form: formTimeOfDay, base: kindInt, perSecond: 1e3},
	"time-micros":            {form: formTimeOfDay, base: kindLong, perSecond: 1e6},
	"timestamp-millis":       {form: formTimestamp, base: kindLong, perSecond: 1e3, zone: "Z"},
	"timestamp-micros":       {form: formTimestamp, base: kindLong, perSecond: 1e6, zone: "Z"},
	"timestamp-nanos":        {form: formTimestamp, base: kindLong, perSecond: 1e9, zone: "Z"},
	"local-timestamp-millis": {form: formTimestamp, base: kindLong, perSecond: 1e3},
	"local-timestamp-micros": {form: formTimestamp, base: kindLong, perSecond: 1e6},
	"local-timestamp-nanos":  {form: formTimestamp, base: kindLong, perSecond: 1e9},
}

// writeInt writes an int or a long. A date or time that is out of range stays a number.
func writeInt(w *schema.Writer, n *node, v int64) {
	const day = 24 * 60 * 60
	written := false
	switch l := &n.logical; {
	case l.form == formDate:
		written = w.Time(time.Unix(v*day, 0), time.DateOnly)
	case l.form == formTimeOfDay && v >= 0 && v < day*l.perSecond:
		written = writeTime(w, l, v, time.TimeOnly+"Z")
	case l.form == formTimestamp:
		written = writeTime(w, l, v, time.RFC3339)
	}
	if !written {
		w.Int(v)
	}
}

// writeTime writes a time in a layout that ends with seconds and Z, and replaces the Z by the fraction and the zone.
// Package time is several times faster with time.RFC3339 than with a layout that has the fraction.
func writeTime(w *schema.Writer, l *logical, v int64, layout string) bool {
	seconds, fraction := v/l.perSecond, v%l.perSecond
	if fraction < 0 {
		seconds, fraction = seconds-1, fraction+l.perSecond
	}
	if !w.Time(time.Unix(seconds, 0), layout) {
		return false
	}
	point := len(w.B) - len(`Z"`)
	w.B = w.B[:point]
	w.Int(l.perSecond + fraction) // keeps the leading zeros after a 1, which becomes the point
	w.B[point] = '.'
	w.Raw(l.zone)
	w.Raw(`"`)
	return true
}
