package logintest

import (
	"errors"
	"slices"
	"sync"
	"time"
)

// ErrTooManyConnects is what a broker of Amazon MSK says above its rate of logins.
var ErrTooManyConnects = errors.New("[446c81dc-9ab3-4d4b-b174-4ecd9baa406c]: Too many connects")

// Rate limits logins as a broker of Amazon MSK does. It is safe for concurrent use.
type Rate struct {
	PerSecond int
	// Crowded has the attempts, counted from 1, at which other clients have used up the rate. So even a careful client is refused.
	Crowded []int

	mu       sync.Mutex
	attempts int
	admitted []time.Time // in the last second
}

// Admit returns ErrTooManyConnects if a login is above the rate.
func (r *Rate) Admit() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.attempts++
	r.admitted = slices.DeleteFunc(r.admitted, func(at time.Time) bool { return time.Since(at) >= time.Second })
	if len(r.admitted) >= r.PerSecond || slices.Contains(r.Crowded, r.attempts) {
		return ErrTooManyConnects
	}
	r.admitted = append(r.admitted, time.Now())
	return nil
}
