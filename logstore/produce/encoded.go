package produce

import (
	"context"
	"errors"
	"fmt"

	"klogfs/batch"
	"klogfs/logstore/format"
)

// Encoded has the record batches of some lines until they are stored. A program can encode the next lines meanwhile,
// which it can't with a LineWriter.
type Encoded struct {
	lines      *encodedLines
	partitions []Log
	size       int
}

// A LineError is returned for a line that is invalid, or that the topic refuses.
type LineError struct {
	// End is the position after the line.
	End int
	Err error
}

// Error returns the cause.
func (e *LineError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *LineError) Unwrap() error { return e.Err }

// Encode encodes lines, each with its newline, for the partitions that Target.Choose has returned. The caller must
// release the result. If several lines are bad, the *LineError may be about any of them.
func Encode(s *format.Syntax, lines []byte, partitions []Log, keyless int) (*Encoded, error) {
	e, err := encodeLines(s, nil, lines, newDestination(partitions, keyless, len(lines)))
	if err != nil {
		return nil, asLineError(err)
	}
	return &Encoded{e, partitions, len(lines)}, nil
}

// asLineError returns a *LineError for an *inputError, and other errors as they are.
func asLineError(err error) error {
	if input, ok := errors.AsType[*inputError](err); ok {
		return &LineError{input.end, input.cause}
	}
	return err
}

// Release frees the batches.
func (e *Encoded) Release() {
	// The next lines are probably as many, so a buffer for all of them is worth keeping.
	e.lines.releaseKeeping(max(batch.KeptBuffer, 2*e.size))
}

// Records returns the number of records.
func (e *Encoded) Records() (n int64) {
	for _, enc := range e.lines.encoders {
		for i := 0; enc != nil && i < len(enc.batches); i++ {
			n += enc.batches[i].Records
		}
	}
	return n
}

// Store appends the batches to their partitions, and returns two positions in the lines. All lines before stored are
// stored, and none after reached is. Those between are in doubt: a cluster hasn't confirmed them, or only some
// partitions have taken theirs. Without an error, both are the end of the lines.
func (e *Encoded) Store(ctx context.Context) (stored, reached int, err error) {
	err = e.lines.store(ctx, e.partitions)
	if err == nil {
		return e.size, e.size, nil
	}
	stored = e.size
	for _, enc := range e.lines.encoders {
		if enc == nil || len(enc.batches) == 0 {
			continue
		}
		end, last := 0, enc.consumed[len(enc.batches)-1]
		if enc.stored > 0 {
			end = enc.consumed[enc.stored-1]
		}
		if end < last {
			stored = min(stored, end)
		} else if enc.err != nil { // the batches were written, but the sync has failed
			stored = 0
		}
		if errors.Is(enc.err, ErrUnconfirmed) {
			end = last
		}
		reached = max(reached, end)
	}
	return stored, max(stored, reached), err
}

// explain adds ErrUnconfirmed to the first error of Store, if another partition has returned that.
func (e *Encoded) explain(err error) error {
	if e.lines.isUnconfirmed() && !errors.Is(err, ErrUnconfirmed) {
		return fmt.Errorf("%w; some of %w", err, ErrUnconfirmed)
	}
	return err
}
