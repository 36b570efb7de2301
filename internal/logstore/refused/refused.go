// Package refused keeps the last refused line of a partition or topic, for its status.
package refused

import (
	"sync/atomic"

	"klogfs/logstore/partition"
)

// Last is the last refused line. The zero value has none. It is safe for concurrent use.
type Last struct {
	line atomic.Pointer[partition.RefusedLine]
}

// Store replaces the line. The zero line removes it.
func (l *Last) Store(line partition.RefusedLine) {
	if line == (partition.RefusedLine{}) {
		l.line.Store(nil)
		return
	}
	l.line.Store(&line)
}

// Load returns the line, or nil.
func (l *Last) Load() *partition.RefusedLine { return l.line.Load() }
