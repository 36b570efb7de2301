package backup

import (
	"context"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/source/status"
)

// Wait says what AwaitMirror waits for.
type Wait struct {
	// Until is the time up to which the mirror must have all that its cluster had.
	Until time.Time
	// OnlyRecords is content with the records of the partitions that are being copied. Otherwise the groups and the
	// settings must be saved, too.
	OnlyRecords bool
	// NewSettings also waits until the mirror has read the settings and ACLs again, which it does about every 15 seconds.
	NewSettings bool
	// MostLag, unless it is 0, gives up on a mirror that is further behind, or whose cluster is unreachable.
	// UnlessProblems gives up on one that has problems.
	MostLag        time.Duration
	UnlessProblems bool
	// Waiting, if set, is called before the first pause. Its result is called after the last one.
	Waiting func() (done func())
}

// AwaitMirror waits until the mirror in a directory is up to date. It gives up if the mirror doesn't run, or a minute after
// Wait.Until, and in a bucket after two. last is the status at the end, or nil if that can't be read. No store may be open in a
// bucket, because the wait renews it.
func (m Medium) AwaitMirror(ctx context.Context, dir string, w Wait) (last *status.Status, upToDate bool, _ error) {
	// A large mirror writes its status every 15 seconds.
	timeout, pause := time.Minute, 100*time.Millisecond
	if m.IsBucket() { // the status must be committed first, and each look costs requests
		timeout, pause = 2*time.Minute, time.Second
	}
	for first := true; ; first = false {
		s, _ := status.Read(m.Disk(), dir) // without one, nothing is known
		switch {
		case s == nil || !s.Running:
			return s, false, nil
		case w.isReached(s):
			return s, true, nil
		case w.isHopeless(s) || time.Since(w.Until) >= timeout:
			return s, false, nil
		}
		if first && w.Waiting != nil {
			done := w.Waiting()
			defer done()
		}
		if err := timelimit.Sleep(ctx, pause); err != nil {
			return s, false, err
		}
		if err := m.Renew(ctx); err != nil {
			return s, false, err
		}
	}
}

func (w *Wait) isReached(s *status.Status) bool {
	if w.OnlyRecords {
		return RecordsUpTo(s).After(w.Until)
	}
	awaitsSettings := w.NewSettings && !s.SettingsRead.IsZero() && s.SettingsRead.Before(w.Until)
	return !s.UpToDate.Before(w.Until) && !awaitsSettings
}

func (w *Wait) isHopeless(s *status.Status) bool {
	isFarBehind := s.Duration() > w.MostLag || s.Outage != nil
	return w.MostLag > 0 && isFarBehind || w.UnlessProblems && len(s.Problems) > 0
}

// RecordsUpTo returns the last time at which the partitions that are being copied had all records, by the lag of a status that
// was read.
func RecordsUpTo(s *status.Status) time.Time {
	lag := s.Duration()
	if !s.Running {
		lag -= time.Since(s.Updated) // which status.Read has added
	}
	return s.Updated.Add(-max(lag, time.Second)) // a lag of less is shown as 0
}
