package load

import (
	"errors"
	"fmt"

	"klogfs/internal/base/diagnose"
)

var (
	// ErrNoPartition is returned if the topic lacks Options.Partition.
	ErrNoPartition = errors.New("there is no partition")
	// ErrInterrupted is returned if the context ends before the input does.
	ErrInterrupted = errors.New("interrupted")
)

// A LineError is returned for a line that is no record, or that the topic refuses.
type LineError struct {
	// File is escaped.
	File string
	Line int64
	// Byte counts from 1 in the line. It is 0 if the cause has no position.
	Byte int
	// Reason is the text of Err, without a position.
	Reason string
	Err    error
	// inArray is set for an element of an array, whose line may have many records.
	inArray bool
}

// Error returns the place and the reason.
func (e *LineError) Error() string {
	if e.Byte > 0 {
		return fmt.Sprintf("%s: line %d, byte %d: %s", e.File, e.Line, e.Byte, e.Reason)
	}
	return fmt.Sprintf("%s: line %d: %s", e.File, e.Line, e.Reason)
}

// Unwrap returns Err.
func (e *LineError) Unwrap() error { return e.Err }

// reasonOf returns the text of an error about a line, and its position in the line, counted from 1, or 0.
func reasonOf(err error) (reason string, at int) {
	if problem, ok := errors.AsType[*diagnose.Problem](err); ok {
		return problem.ForCommand(), problem.Byte
	}
	return err.Error(), 0
}
