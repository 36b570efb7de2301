package value

import (
	"bytes"
	"time"
)

// A timeScanner reads the parts of a time. It goes bad once, and is asked at the end.
type timeScanner struct {
	rest []byte
	bad  bool

	year, month, day      int
	sinceMidnight, offset time.Duration
	hasZone               bool
	// tooFine is set for a fraction of a nanosecond.
	tooFine bool
}

func newTimeScanner(v *Value) timeScanner {
	return timeScanner{rest: v.Text, bad: v.Kind != String, month: 1, day: 1}
}

func (s *timeScanner) midnight() time.Time {
	return time.Date(s.year, time.Month(s.month), s.day, 0, 0, 0, 0, time.UTC)
}

func (s *timeScanner) time() time.Time { return s.midnight().Add(s.sinceMidnight - s.offset) }

func (s *timeScanner) dayExists() bool {
	const inEachMonth = 28
	return s.day <= inEachMonth || s.midnight().Day() == s.day
}

// dateTime reads a date, a time of day, and the zone if there is one.
func (s *timeScanner) dateTime() {
	s.date()
	s.require(s.accept("T") || s.accept(" ") || s.accept("t"))
	s.clock()
	s.zone()
	s.era(" BC")
}

// date reads a date. Java puts a sign before a year that doesn't have four digits.
func (s *timeScanner) date() {
	const lastYear = 9_999_999 // PostgreSQL's is 5874897
	sign := s.sign()
	s.year = s.number(4, 7, lastYear)
	if sign < 0 {
		s.year = -s.year
	}
	s.require(s.accept("-"))
	s.month = s.number(2, 2, 12)
	s.require(s.accept("-"))
	s.day = s.number(2, 2, 31)
	s.require(s.month > 0 && s.day > 0)
	s.era(" (BC)")
}

// era reads the mark of PostgreSQL or DuckDB for the years before 1, if it is next. 1 BC is the year 0.
func (s *timeScanner) era(mark string) {
	if s.accept(mark) {
		s.require(s.year > 0)
		s.year = 1 - s.year
	}
}

// clock reads a time of day. Java leaves out the seconds if they are 0.
func (s *timeScanner) clock() {
	s.sinceMidnight = time.Duration(s.number(1, 2, 24)) * time.Hour
	s.require(s.accept(":"))
	s.sinceMidnight += s.sixtieths(time.Minute)
	if s.accept(":") {
		s.sinceMidnight += s.sixtieths(time.Second)
		s.fraction()
	}
	s.require(s.sinceMidnight <= 24*time.Hour)
}

func (s *timeScanner) fraction() {
	if !s.accept(".") && !s.accept(",") {
		return
	}
	s.require(s.atDigit())
	for unit := time.Second / 10; s.atDigit(); unit /= 10 {
		digit := time.Duration(s.rest[0] - '0')
		s.rest = s.rest[1:]
		s.sinceMidnight += digit * unit
		s.tooFine = s.tooFine || unit == 0 && digit > 0
	}
}

// zone reads Z or an offset, if one is next.
func (s *timeScanner) zone() {
	sign := s.sign()
	s.hasZone = sign != 0 || s.accept("Z") || s.accept("z")
	if sign != 0 {
		s.offset = time.Duration(sign) * s.unsignedOffset()
	}
	if s.hasZone && s.accept("[") { // as in Java, the offset counts, and not the region after it
		region, rest, closed := bytes.Cut(s.rest, []byte("]"))
		s.require(closed && len(region) > 0)
		s.rest = rest
	}
}

// unsignedOffset reads 05, 0530, 05:30 or 05:30:15.
func (s *timeScanner) unsignedOffset() time.Duration {
	offset := time.Duration(s.number(2, 2, 23)) * time.Hour
	if s.atDigit() {
		return offset + s.sixtieths(time.Minute)
	}
	if s.accept(":") {
		offset += s.sixtieths(time.Minute)
	}
	if s.accept(":") {
		offset += s.sixtieths(time.Second)
	}
	return offset
}

// sign returns 1 or -1, or 0 if no sign is next.
func (s *timeScanner) sign() int {
	switch {
	case s.accept("+"):
		return 1
	case s.accept("-"):
		return -1
	}
	return 0
}

func (s *timeScanner) sixtieths(unit time.Duration) time.Duration {
	return time.Duration(s.number(2, 2, 59)) * unit
}

func (s *timeScanner) number(leastDigits, mostDigits, highest int) (n int) {
	digits := 0
	for ; digits < mostDigits && s.atDigit(); digits++ {
		n = 10*n + int(s.rest[0]-'0')
		s.rest = s.rest[1:]
	}
	s.require(digits >= leastDigits && n <= highest)
	return n
}

func (s *timeScanner) atDigit() bool { return len(s.rest) > 0 && s.rest[0] >= '0' && s.rest[0] <= '9' }

// accept skips a text, and reports whether it was next.
func (s *timeScanner) accept(text string) bool {
	if len(s.rest) < len(text) || string(s.rest[:len(text)]) != text {
		return false
	}
	s.rest = s.rest[len(text):]
	return true
}

func (s *timeScanner) require(ok bool) { s.bad = s.bad || !ok }
