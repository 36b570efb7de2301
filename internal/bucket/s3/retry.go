package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/bucket/objects"
)

const (
	attempts = 5
	// firstPause doubles after each attempt.
	firstPause   = 100 * time.Millisecond
	longestPause = 3 * time.Second
)

// request describes a request for messages.
type request struct {
	// verb and key say what is done, and action is the permission that IAM demands.
	verb, key, action string
}

// do calls attempt until it succeeds, or until another call can't help.
func (c *Client) do(ctx context.Context, r request, attempt func() error) error {
	c.pending.Add(1)
	defer c.pending.Add(-1)
	w := c.waiter
	if ctx.Value(noWaitingKey{}) != nil {
		w = nil
	}
	if err := w.refusal(); err != nil {
		return c.describe(r, err)
	}
	var since time.Time
	counted := 0 // the attempts that the Waiter doesn't cover
	for backoff := firstPause; ; backoff = min(2*backoff, longestPause) {
		begun := time.Now()
		err := attempt()
		if err == nil {
			w.progress()
			return nil
		}
		if ctx.Err() != nil {
			return c.describe(r, ctx.Err())
		}
		f := c.explain(r, err)
		if f.badKeys {
			c.credentials.forget()
		}
		pause := max(backoff/2+rand.N(backoff/2), f.retryAfter)
		if w != nil && errors.Is(f, objects.ErrUnavailable) {
			since = cmp.Or(since, time.Now().Add(-min(time.Since(begun), c.transport.stallLimit))) // before that, bytes have moved
			left, err := w.timeLeft(f, since, time.Since(begun))
			if err != nil {
				return c.describe(r, err)
			}
			if time.Since(since)+pause > time.Second/2 && w.mayWarn() {
				c.log.Warn("waiting for the bucket", slog.Duration("timeout", w.Timeout), slog.Any("cause", c.describe(r, f)))
			}
			pause = min(pause, left)
		} else {
			counted++
			if counted >= f.attempts(err) {
				return c.describe(r, f)
			}
		}
		c.log.Debug("repeating a request to the bucket", slog.Any("error", c.describe(r, f)))
		if err := timelimit.Sleep(ctx, pause); err != nil {
			return c.describe(r, err)
		}
	}
}

// IsBusy reports whether a request is under way.
func (c *Client) IsBusy() bool { return c.pending.Load() > 0 }

// attempts returns how many attempts a request gets that has failed in this way.
func (f *failure) attempts(cause error) int {
	switch {
	case f.badKeys, errors.Is(cause, errStalled):
		return 2
	case errors.Is(f, objects.ErrUnavailable):
		return attempts
	}
	return 1
}

func (c *Client) describe(r request, err error) error {
	return fmt.Errorf("%s %s: %w", r.verb, c.nameOf(r.key), err)
}
