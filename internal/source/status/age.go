package status

import "time"

// clockSkew is how far the clock of a mirror may be ahead of a reader's.
const clockSkew = time.Minute

// UpToDateAt returns what can be believed of UpToDate in the content of a file.
func (s *Summary) UpToDateAt(now time.Time) time.Time {
	switch {
	case s.isFromFuture(now):
		return time.Time{}
	case s.Selection != nil:
		return Earlier(s.UpToDate, s.Updated)
	// Release 0.1.0 has only the lag. That is a guess until the run has caught up, and lacks the topics that aren't copied.
	case !s.CaughtUp, s.Updated.IsZero(), len(s.Problems) > 0 && s.Seconds == 0:
		return time.Time{}
	}
	return s.Updated.Add(-max(s.Duration(), time.Second)) // a lag of less is shown as 0
}

func (s *Summary) isFromFuture(now time.Time) bool { return s.Updated.After(now.Add(clockSkew)) }

func (s *Summary) setUpToDate(at, now time.Time) {
	s.UpToDate = at
	s.AgeSeconds = nil
	if !at.IsZero() {
		const roundUp = 50*time.Millisecond - 1
		s.AgeSeconds = new(Seconds(now.Sub(at) + roundUp))
	}
}

// Age returns AgeSeconds of a status that was read. ok is false if the mirror isn't known to have ever been up to date.
func (s *Summary) Age() (age time.Duration, ok bool) {
	if s.AgeSeconds == nil {
		return 0, false
	}
	return time.Duration(*s.AgeSeconds * float64(time.Second)), true
}

// StoppedText describes a mirror that doesn't run. It has no age, because top's plain output prints each new text.
func StoppedText(s *Summary) string {
	if s.UpToDate.IsZero() {
		return "the mirror is not running, and isn't known to have caught up"
	}
	return "the mirror is not running, last up to date " + s.UpToDate.UTC().Format(time.RFC3339)
}

// Earlier returns the earlier of two times. So it returns the zero time if either is zero.
func Earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
