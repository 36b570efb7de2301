package s3

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"klogfs/internal/bucket/objects"
)

// Requests that follow each other share one timeout, whether they fail at once or stall. The clock is synctest's.
func TestWaitsDoNotAddUp(t *testing.T) {
	for _, took := range []time.Duration{0, 200 * time.Millisecond, stallLimit} {
		synctest.Test(t, func(t *testing.T) {
			c := &Client{log: slog.New(slog.DiscardHandler), transport: &transport{stallLimit: stallLimit}}
			c.WaitWith(&Waiter{Timeout: time.Minute})
			for range 2 { // a later reader waits again
				begun := time.Now()
				for range 64 {
					_ = c.do(t.Context(), request{}, func() error {
						time.Sleep(took)
						return &failure{kind: objects.ErrUnavailable}
					})
				}
				if waited := time.Since(begun); waited < time.Minute || waited > time.Minute+stallLimit {
					t.Errorf("attempts of %v: waited for %v", took, waited)
				}
				time.Sleep(2 * afterTimeout)
			}
		})
	}
}

// The success of another request begins the timeout anew, unless each has its own.
func TestProgressExtendsWait(t *testing.T) {
	for _, perRequest := range []bool{false, true} {
		w := &Waiter{Timeout: time.Hour, PerRequest: perRequest}
		w.progress()
		if _, err := w.timeLeft(&failure{}, time.Now().Add(-2*time.Hour), 0); (err != nil) != perRequest {
			t.Errorf("PerRequest %v: got %v", perRequest, err)
		}
	}
}
