// Package condition logs lasting problems, such as a full disk: when they begin, when the cause
// changes, and when they end.
package condition

import (
	"log/slog"

	"klogfs/internal/base/lasting"
)

// Tracker remembers the current problems. A task that runs repeatedly can report a problem each
// time, and the Tracker logs only the changes. The zero value is ready to use.
type Tracker struct {
	problems lasting.Tracker
}

// Report reports whether a problem exists. message describes it, and cause is nil if it doesn't
// exist.
func (c *Tracker) Report(log *slog.Logger, level slog.Level, message string, cause error) {
	c.problems.Report(log, level, message, cause)
}
