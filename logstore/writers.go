package logstore

import (
	"slices"
	"time"

	"klogfs/logstore/logdir"
)

// IsStopped reports whether no process writes to the log directories, not even this one.
func (s *Store) IsStopped() bool { return !slices.ContainsFunc(s.dirs, s.hasWriter) }

// writerCheck is an answer of hasWriter, and when it must be found again.
type writerCheck struct {
	has     bool
	expires time.Time
}

// hasWriter reports whether a process may still end the open transactions in a log directory. Each read may ask, so
// an answer that has taken long is kept for some times as long.
func (s *Store) hasWriter(d *logdir.Dir) bool {
	const keptPerCheck, mostKept = 20, time.Second
	if d.Own {
		return true
	}
	begun := time.Now()
	if last, ok := s.writers.Load(d); ok && begun.Before(last.(writerCheck).expires) {
		return last.(writerCheck).has
	}
	has := s.checkWriter(d.Path)
	s.writers.Store(d, writerCheck{has, begun.Add(min(keptPerCheck*time.Since(begun), mostKept))})
	return has
}

func (s *Store) checkWriter(dir string) bool {
	if s.opts.HasWriter != nil {
		return s.opts.HasWriter(dir)
	}
	locked, err := logdir.HasLock(s.opts.Disk, dir)
	return locked || err != nil // in doubt, readers stop as Kafka's consumers do
}
