// Package timelimit lets tests raise the time limits of klogfs.
//
// klogfs waits only briefly for some things, and then goes on with an estimate, an older answer or an error. It also
// starts retention and the cleaner after some seconds. So a slow machine can give other results than a fast one. Tests
// prevent that with the variable KLOGFS_MIN_TIME_LIMIT.
package timelimit

import (
	"context"
	"fmt"
	"os"
	"time"
)

// Variable is the name of the environment variable with the shortest time that Of returns, such as 1m.
const Variable = "KLOGFS_MIN_TIME_LIMIT"

// Of returns a built-in time, or that of Variable if it is longer.
func Of(builtIn time.Duration) time.Duration {
	least, _ := Min() // the command refuses to start with an invalid value
	return max(builtIn, least)
}

// Raised reports whether Variable sets a time. Then retention and the cleaner run only at short, configured intervals.
func Raised() bool { return Of(0) > 0 }

// Min returns the time in Variable, or 0 if it isn't set.
func Min() (time.Duration, error) {
	text := os.Getenv(Variable)
	if text == "" {
		return 0, nil
	}
	least, err := time.ParseDuration(text)
	if err != nil || least < 0 {
		return 0, fmt.Errorf("%s is %q: set it to a duration such as 1m, or unset it", Variable, text)
	}
	return least, nil
}

// Sleep waits for a time. It returns the error of the context if that ends first.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// Abandon calls a function that may hang. If that still runs some time after the context has ended, Abandon returns the
// context's error.
func Abandon(ctx context.Context, after time.Duration, f func() error) error {
	done := make(chan error, 2)
	go func() { done <- f() }()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(after, func() { done <- ctx.Err() }) })()
	return <-done
}
