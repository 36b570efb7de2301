package value

import (
	"fmt"
	"time"
)

// The methods in this file take RFC 3339, and what Java, PostgreSQL and DuckDB print. They neither guess a zone nor drop one.

// Timestamp returns a time that has a zone, in UTC.
func (v *Value) Timestamp() (time.Time, error) {
	const what = `a time with a zone, such as "2026-12-17T14:00:00Z"`
	s := newTimeScanner(v)
	s.dateTime()
	err := s.finish(v, what)
	if err == nil && !s.hasZone {
		err = fmt.Errorf("%w; add the zone that is meant, such as Z or +01:00", v.Expected(what))
	}
	return s.time(), err
}

// LocalTimestamp returns a time without a zone as one in UTC.
func (v *Value) LocalTimestamp() (time.Time, error) {
	s := newTimeScanner(v)
	s.dateTime()
	return s.time(), s.finishLocal(v, `a time without a zone, such as "2026-12-17T14:00:00"`)
}

// Date returns the start of a day in UTC.
func (v *Value) Date() (time.Time, error) {
	s := newTimeScanner(v)
	s.date()
	s.era(" BC")
	return s.time(), s.finish(v, `a date such as "2026-12-17"`)
}

// TimeOfDay returns the time since midnight. That is 24 hours for the end of the day, which SQL has.
func (v *Value) TimeOfDay() (time.Duration, error) {
	s := newTimeScanner(v)
	s.clock()
	s.zone()
	return s.sinceMidnight, s.finishLocal(v, `a time of day such as "14:00:00"`)
}

// finish returns an error unless the whole text was a valid time. what describes one.
func (s *timeScanner) finish(v *Value, what string) error {
	switch {
	case s.bad || len(s.rest) > 0 || !s.dayExists():
		return v.Expected(what)
	case s.tooFine:
		return fmt.Errorf("%s has more than 9 digits after the point, and would be rounded", v)
	}
	return nil
}

// finishLocal is like finish, for a type without a zone.
func (s *timeScanner) finishLocal(v *Value, what string) error {
	err := s.finish(v, what)
	if err == nil && s.hasZone {
		return fmt.Errorf("%w; the type can't keep a zone, so write the local time", v.Expected(what))
	}
	return err
}
