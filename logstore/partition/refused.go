package partition

import (
	"sync/atomic"
)

// LastRefused is the last refused line of a partition or topic, for its status. The zero value has none. It is safe for concurrent use.
type LastRefused struct {
	line atomic.Pointer[RefusedLine]
}

// Store replaces the line. The zero line removes it.
func (l *LastRefused) Store(line RefusedLine) {
	if line == (RefusedLine{}) {
		l.line.Store(nil)
		return
	}
	l.line.Store(&line)
}

// Load returns the line, or nil.
func (l *LastRefused) Load() *RefusedLine { return l.line.Load() }
