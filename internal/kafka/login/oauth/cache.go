package oauth

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"klogfs/internal/base/lasting"
)

const (
	// unknownLife is how long a token is used that doesn't tell when it expires.
	unknownLife = time.Minute
	// pause is the least time between two requests, so that many connections don't flood an issuer that fails.
	pause = time.Second
)

// ErrUnavailable is returned if an issuer or a command may work at the next attempt.
var ErrUnavailable = errors.New("can't get a token")

// A BusyError is returned if an issuer wants to be asked later, or has dropped the connection. It wraps ErrUnavailable.
type BusyError struct {
	// Until is when a Cache asks the issuer again.
	Until time.Time
	cause error
}

func busy(cause error, wait time.Duration) error {
	return &BusyError{Until: time.Now().Add(max(wait, pause)), cause: cause}
}

// Error returns the text of the cause.
func (e *BusyError) Error() string { return e.cause.Error() }

// Unwrap returns the cause.
func (e *BusyError) Unwrap() error { return e.cause }

// A Source returns a new token.
type Source func(context.Context) (Token, error)

// Cache shares a token among all connections, and renews it after 80% of its life. It is safe for concurrent use.
type Cache struct {
	source Source
	log    *slog.Logger
	last   atomic.Pointer[Token]
	// rejected is set if a server has refused the token.
	rejected atomic.Bool

	// turn is a lock that can be given up. It guards the fields below.
	turn         chan struct{}
	asked, renew time.Time
	err          error
	conditions   lasting.Tracker
}

// NewCache returns an empty cache.
func NewCache(source Source, log *slog.Logger) *Cache {
	c := &Cache{source: source, log: log, turn: make(chan struct{}, 1)}
	c.last.Store(&Token{})
	return c
}

// Get returns a token. If the renewal fails, it returns the old one until that has expired.
func (c *Cache) Get(ctx context.Context) (Token, error) {
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return Token{}, ctx.Err()
	}
	// Without its monotonic reading, a time also passes while the machine sleeps.
	now := time.Now().Round(0)
	if (now.After(c.renew) || c.rejected.Load()) && c.mayAsk(now) {
		token, err := c.source(ctx)
		if err != nil && ctx.Err() != nil { // other callers have more time
			return Token{}, err
		}
		c.update(token, err)
	}
	if token := c.Last(); c.err == nil || c.isUsable() {
		return token, nil
	}
	return Token{}, c.err
}

// mayAsk reports whether the pause after the last request is over.
func (c *Cache) mayAsk(now time.Time) bool {
	busy, isBusy := errors.AsType[*BusyError](c.err)
	if isBusy {
		return !time.Now().Before(busy.Until)
	}
	return now.Sub(c.asked).Abs() >= pause
}

// GetSoon is like Get, for a caller with little time. A renewal goes on without it.
func (c *Cache) GetSoon(ctx context.Context) (Token, error) {
	var token Token
	done, patience := make(chan error, 1), time.NewTimer(pause)
	defer patience.Stop()
	go func() {
		var err error
		token, err = c.Get(context.WithoutCancel(ctx))
		done <- err
	}()
	for {
		select {
		case err := <-done:
			return token, err
		case <-ctx.Done():
			return Token{}, fmt.Errorf("%w in time", ErrUnavailable)
		case <-patience.C:
			if c.isUsable() {
				return c.Last(), nil
			}
		}
	}
}

func (c *Cache) isUsable() bool { return time.Now().Before(c.Last().Expiry) }

// update notes the answer of the source.
func (c *Cache) update(token Token, err error) {
	c.asked, c.err = time.Now().Round(0), err
	if err == nil || c.isUsable() {
		c.conditions.Report(c.log, slog.LevelWarn, "can't renew the token, using the old one", err)
	}
	if err != nil {
		return
	}
	switch {
	case token.Cheap:
		c.renew = c.asked
	case token.Expiry.IsZero():
		c.renew = c.asked.Add(unknownLife)
	default:
		c.renew = c.asked.Add(token.Expiry.Sub(c.asked) / 5 * 4)
	}
	c.last.Store(&token)
	c.rejected.Store(false)
}

// Last returns the newest token. It is empty if there was none yet.
func (c *Cache) Last() Token { return *c.last.Load() }

// Reject makes Get ask for a new token. A token may be revoked, and an issuer may change its keys.
func (c *Cache) Reject() { c.rejected.Store(true) }
