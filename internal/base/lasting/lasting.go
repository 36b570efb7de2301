// Package lasting logs lasting problems, such as a full disk: when they begin, when the cause
// changes, and when they end.
package lasting

import (
	"context"
	"log/slog"
	"sync"
)

// Tracker remembers the current problems. A task that runs repeatedly can report a problem each
// time, and the Tracker logs only the changes. The zero value is ready to use.
type Tracker struct {
	mu     sync.Mutex
	causes map[string]string // by message
}

// Report reports whether a problem exists. message describes it, and cause is nil if it doesn't
// exist.
func (c *Tracker) Report(log *slog.Logger, level slog.Level, message string, cause error) {
	switch began, ended := c.change(message, cause); {
	case ended:
		log.Info("resolved: " + message)
	case began:
		log.Log(context.Background(), level, message, slog.Any("cause", cause))
	}
}

// change stores the cause of a problem. began is true if the problem or its cause is new, and
// ended if it no longer exists.
func (c *Tracker) change(message string, cause error) (began, ended bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	old, present := c.causes[message]
	if cause == nil {
		delete(c.causes, message)
		return false, present
	}
	if c.causes == nil {
		c.causes = map[string]string{}
	}
	c.causes[message] = cause.Error()
	return !present || old != cause.Error(), false
}
