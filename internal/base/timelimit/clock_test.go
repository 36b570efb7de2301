package timelimit

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// TestStoppedClock: a stop delays all timeouts around a context once, also if stops overlap. Derived contexts end with
// DeadlineExceeded, too.
func TestStoppedClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		outer, cancel := WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		inner, cancel := WithTimeout(outer, 2*time.Second)
		defer cancel()
		derived, cancel := context.WithCancel(outer)
		defer cancel()
		time.Sleep(time.Second)
		StopUntil(inner, begun.Add(61*time.Second))
		StopUntil(derived, begun.Add(31*time.Second))
		StopUntil(outer, begun.Add(101*time.Second))
		for i, ctx := range []context.Context{inner, derived, outer} {
			<-ctx.Done()
			want := []time.Duration{102 * time.Second, 110 * time.Second, 110 * time.Second}[i]
			if time.Since(begun) != want || !errors.Is(ctx.Err(), context.DeadlineExceeded) {
				t.Errorf("context %d has ended after %v with %v, want %v", i, time.Since(begun), ctx.Err(), want)
			}
		}
	})
}

// TestCanceledTimeout: an interruption doesn't wait for a stopped clock.
func TestCanceledTimeout(t *testing.T) {
	parent, interrupt := context.WithCancel(t.Context())
	ctx, cancel := WithTimeout(parent, time.Hour)
	defer cancel()
	StopUntil(ctx, time.Now().Add(time.Hour))
	interrupt()
	<-ctx.Done()
	if !errors.Is(ctx.Err(), context.Canceled) {
		t.Errorf("got %v, want %v", ctx.Err(), context.Canceled)
	}
}
