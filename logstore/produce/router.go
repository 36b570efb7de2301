package produce

import (
	"bytes"
	"errors"
	"iter"

	"klogfs/logstore/format"
)

// routed is embedded in the writers that have no syntax.
type routed struct{ router format.Router }

// SetRouter sets the router, or none for nil. Call it before the first write.
func (r *routed) SetRouter(router format.Router) { r.router = router }

// routerError returns the error of a router for the line before a position. That line isn't bad if it couldn't be checked.
func routerError(end int, err error) error {
	if errors.Is(err, format.ErrUnchecked) {
		return err
	}
	return &inputError{end, err}
}

// Inspect shows whole lines to the router of a syntax, as Encode does. It may return a *LineError.
func Inspect(s *format.Syntax, lines []byte, partitions int) error {
	return asLineError(inspect(s, nil, lines, partitions))
}

// inspect shows whole lines to the router. start is the beginning of the first line.
func inspect(s *format.Syntax, start, lines []byte, partitions int) error {
	if s.Router == nil {
		return nil
	}
	if end, err := s.Router.Inspect(s, partitions, sample(start, lines)); err != nil {
		return routerError(end, err)
	}
	return nil
}

// sample yields all lines if they are few, and else some at even distances. start is the beginning of the first line.
func sample(start, lines []byte) iter.Seq2[int, []byte] {
	const mostLines, fewBytes = 256, 32 << 10
	gap := 0
	if len(lines) > fewBytes {
		gap = len(lines) / mostLines
	}
	return func(yield func(int, []byte) bool) {
		for from := 0; from < len(lines); {
			end := lineAfter(lines, from)
			line := lines[from : end-1]
			if from == 0 && len(start) > 0 {
				line = append(start, line...) // the caller's slice keeps its length
			}
			if !yield(end, line) {
				return
			}
			skipped := lines[end:min(max(from+gap, end), len(lines))]
			from = end + bytes.LastIndexByte(skipped, '\n') + 1
		}
	}
}
