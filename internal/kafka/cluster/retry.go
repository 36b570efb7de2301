package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/login"
)

// ErrAgain marks an error of a client's user after which another attempt may succeed.
var ErrAgain = errors.New("trying again")

// Again returns an error that has the text of another one, and also is ErrAgain.
func Again(err error) error { return &refusal{err.Error(), []error{err, ErrAgain}} }

// IsTemporary reports whether another attempt may succeed. Such errors are usual while brokers stop, start or pass on partitions.
func IsTemporary(err error) bool {
	if failed, ok := errors.AsType[*login.Error](err); ok {
		return failed.Temporary
	}
	for _, temporary := range []error{ErrAgain, ErrNoLeader, ErrThrottled, kerr.FencedLeaderEpoch, context.DeadlineExceeded} {
		if errors.Is(err, temporary) {
			return true
		}
	}
	return kerr.IsRetriable(err) || IsUnanswered(err)
}

// Backoff has the pauses between attempts. They double from First to Most. Quotas need none: the client holds back the
// requests of all its users for as long as a broker asks.
type Backoff struct {
	First, Most time.Duration
	last        time.Duration
}

// Next returns the next pause.
func (b *Backoff) Next() time.Duration {
	b.last = min(max(2*b.last, b.First), b.Most)
	return b.last
}

// Wait makes the next pause. It returns the error of the context if that ends first.
func (b *Backoff) Wait(ctx context.Context) error { return timelimit.Sleep(ctx, b.Next()) }

// Retry calls attempt, with pauses, until it succeeds or fails for good. If the context ends first, gaveUp is set, and the error is
// the last one that the context hasn't caused, if there was any.
func (b *Backoff) Retry(ctx context.Context, attempt func() error) (gaveUp bool, _ error) {
	var cause error
	for {
		err := attempt()
		if err == nil || ctx.Err() == nil && !IsTemporary(err) {
			return false, err
		}
		if cause == nil || ctx.Err() == nil {
			cause = err
		}
		if ctx.Err() != nil || b.Wait(ctx) != nil {
			return true, cause
		}
	}
}

// Reset is called after progress. The next pause is First again.
func (b *Backoff) Reset() { b.last = 0 }

// HasFailed reports whether there was a pause since the last progress.
func (b *Backoff) HasFailed() bool { return b.last > 0 }
