package s3

import (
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
	firstPause = 100 * time.Millisecond
)

// request describes a request for messages.
type request struct {
	// verb and key say what is done, and action is the permission that IAM demands.
	verb, key, action string
}

// do calls attempt until it succeeds, or until another call can't help.
func (c *Client) do(ctx context.Context, r request, attempt func() error) error {
	for n := 1; ; n++ {
		err := attempt()
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return c.describe(r, ctx.Err())
		}
		f := c.explain(r, err)
		if f.badKeys {
			c.credentials.forget()
		}
		if n >= f.attempts(err) {
			return c.describe(r, f)
		}
		c.log.Debug("repeating a request to the bucket", slog.Any("error", c.describe(r, f)))
		pause := firstPause << (n - 1)
		pause = max(pause/2+rand.N(pause/2), f.retryAfter)
		if err := timelimit.Sleep(ctx, pause); err != nil {
			return c.describe(r, err)
		}
	}
}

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
