package schema

import "time"

// RFC 3339 has only the years 0 to 9999. These are their first and last second, counted from 1970.
const firstSecond, lastSecond = -62167219200, 253402300799

// The methods in this file write digits themselves, because the layouts of package time are several times slower.

// Date writes the day of a time in seconds since 1970, in UTC. If RFC 3339 doesn't have its year, it writes nothing, and
// returns false.
func (w *Writer) Date(seconds int64) bool {
	ok := w.beginDate(seconds)
	if ok {
		w.Raw(`"`)
	}
	return ok
}

// BeginDateTime is like Date, but adds the time of day. It leaves the string open for a fraction and a zone.
func (w *Writer) BeginDateTime(seconds int64) bool {
	const day = 24 * 60 * 60
	ok := w.beginDate(seconds)
	if ok {
		w.clock('T', uint32(uint64(seconds-firstSecond)%day))
	}
	return ok
}

// BeginTimeOfDay writes a time in seconds since midnight. It leaves the string open for a fraction.
func (w *Writer) BeginTimeOfDay(seconds int64) {
	w.Mark()
	w.clock('"', uint32(seconds))
}

// Fraction writes a point and a fraction of a second, with a multiple of three digits.
func (w *Writer) Fraction(fraction int64, digits int) {
	w.Raw(".")
	if digits > 6 {
		w.thousandths(uint32(fraction / 1e6))
	}
	if digits > 3 {
		w.thousandths(uint32(fraction / 1e3 % 1e3))
	}
	w.thousandths(uint32(fraction % 1e3))
}

func (w *Writer) thousandths(n uint32) { w.B = append(w.B, tens(n/10), units(n/10), units(n)) }

func (w *Writer) beginDate(seconds int64) bool {
	if seconds < firstSecond || seconds > lastSecond {
		return false
	}
	year, month, day := time.Unix(seconds, 0).UTC().Date()
	c, y, m, d := uint32(year)/100, uint32(year)%100, uint32(month), uint32(day)
	w.Mark()
	w.B = append(w.B, '"', tens(c), units(c), tens(y), units(y), '-', tens(m), units(m), '-', tens(d), units(d))
	return true
}

func (w *Writer) clock(before byte, seconds uint32) {
	h, m, s := seconds/3600, seconds/60%60, seconds%60
	w.B = append(w.B, before, tens(h), units(h), ':', tens(m), units(m), ':', tens(s), units(s))
}

func tens(n uint32) byte  { return byte('0' + n/10) }
func units(n uint32) byte { return byte('0' + n%10) }
