package status

import "time"

// Log is the log of a partition on the disk.
type Log interface {
	EndOffset() int64
	// ModTime returns when its last segment was written.
	ModTime() time.Time
}

// FindLog returns the log of a partition that should reach an offset, or nil if it is missing. If the log is shorter, it
// must have been looked at after the status was read. known is false if nothing can be said about the log.
type FindLog func(name string, end int64) (_ Log, known bool)

// LimitTo corrects the age and the lags of a status that was read, if the logs lack records that the mirror had: a partition
// was moved out, or a program has copied it before the status. It returns the partitions that are too short.
func (s *Status) LimitTo(find FindLog) (short []string) {
	if s.Running {
		return nil // it may have set a topic aside just now
	}
	now := time.Now()
	at := s.UpToDate
	for name, p := range s.Partitions {
		log, known := find(name, p.LogEndOffset)
		switch {
		case !known:
		case log == nil:
			at = time.Time{}
			s.shorten(name, 0, 0)
		case log.EndOffset() < p.LogEndOffset:
			modified := log.ModTime()
			at = Earlier(at, modified)
			s.shorten(name, log.EndOffset(), now.Sub(modified))
			short = append(short, name)
		}
	}
	s.setUpToDate(at, now)
	return short
}

// shorten adds to the lag what a partition lacks whose log ends at an offset, and has some age.
func (s *Status) shorten(name string, end int64, age time.Duration) {
	p := s.Partitions[name]
	lacking := p.LogEndOffset - end
	p.LogEndOffset = end
	p.Records += lacking
	p.Seconds = max(p.Seconds, Seconds(age))
	s.Partitions[name] = p
	s.Records += lacking
	s.Seconds = max(s.Seconds, p.Seconds)
}
