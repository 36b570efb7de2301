package where

import (
	"errors"
	"sync/atomic"
	"time"
)

// ErrEndless is returned if an expression needs far more time or memory than its record can explain. It would do so for other
// records too, so the search should end.
var ErrEndless = errors.New("the expression of --where was stopped")

// A sharedBudget is common to all budgets of a condition, as the heap is.
type sharedBudget struct {
	// steps and time are the limits for a small record. A test can't tell which comes first, unless it moves one.
	steps int64
	time  time.Duration
	// largest is the size of the largest record so far.
	largest atomic.Int64
	// ended has the first ErrEndless. It also stops all other long tests, which would each use up their own budget.
	ended atomic.Pointer[error]
}

// end notes an error, and returns the first.
func (s *sharedBudget) end(err error) error {
	s.ended.CompareAndSwap(nil, &err)
	return s.err()
}

func (s *sharedBudget) err() error {
	if err := s.ended.Load(); err != nil {
		return *err
	}
	return nil
}
