package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore"
)

const (
	// The pause between two attempts doubles from firstPause to lastPause.
	firstPause, lastPause = 2 * time.Millisecond, 250 * time.Millisecond
	// firstPatience is how long an attempt may take, so that a broker that hangs is given up. Each one that takes
	// longer doubles it, because the network may just be slow.
	firstPatience = 5 * time.Second
)

// errAgain is returned by an attempt that must be repeated.
var errAgain = errors.New("trying again")

// isTemporary reports whether another attempt may succeed.
func isTemporary(err error) bool {
	return cluster.IsTemporary(err) || cluster.IsUnanswered(err) || errors.Is(err, errAgain) || errors.Is(err, context.DeadlineExceeded)
}

// limit returns a context that also ends after the timeout, and when the store is closed.
func (s *Store) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, s.opts.Timeout)
	stop := context.AfterFunc(s.ctx, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

// retry calls attempt until it succeeds, fails for good, or the timeout is over.
func (s *Store) retry(ctx context.Context, attempt func(context.Context) error) error {
	ctx, cancel := s.limit(ctx)
	defer cancel()
	var cause error
	for pause, patience := firstPause, timelimit.Of(firstPatience); ctx.Err() == nil; pause = min(2*pause, lastPause) {
		once, stop := context.WithTimeout(ctx, patience)
		err := attempt(once)
		if once.Err() != nil {
			patience *= 2
		}
		stop()
		switch {
		case err == nil:
			return nil
		case ctx.Err() != nil: // an earlier error says more than that of an attempt that was cut short
			return s.ended(ctx, cmp.Or(cause, err))
		case !isTemporary(err):
			return storeError(err)
		}
		cause = err
		sleep(ctx, pause)
	}
	return s.ended(ctx, cause)
}

// ended returns the error of an operation whose context has ended. cause is its last error, or nil.
func (s *Store) ended(ctx context.Context, cause error) error {
	switch {
	case s.ctx.Err() != nil:
		return logstore.ErrClosed
	case errors.Is(ctx.Err(), context.Canceled):
		return context.Canceled
	case cause == nil:
		return ErrTimeout
	case errors.Is(cause, ErrTooFewReplicas):
		return fmt.Errorf("%w: %s", ErrTooFewReplicas, cause.Error())
	}
	return fmt.Errorf("%w: %s", ErrTimeout, cause.Error()) // not wrapped, because it may have an errno of its own
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// freshness keeps something up to date that can also be used while the cluster doesn't answer. The zero value is for
// something that was never updated.
type freshness struct {
	mu      sync.Mutex
	updated time.Time // when the last update began
	running chan struct{}
}

// await calls update in the background, unless that was done within maxAge. It waits for the update, but only until
// that has taken longer than patience.
func (f *freshness) await(ctx context.Context, s *Store, maxAge, patience time.Duration, update func(context.Context)) {
	for oldest := time.Now().Add(-maxAge); ; {
		f.mu.Lock()
		if f.running == nil && !f.updated.After(oldest) {
			f.updated, f.running = time.Now(), make(chan struct{})
			go f.run(s, update)
		}
		running, began := f.running, f.updated
		f.mu.Unlock()
		if running == nil || s.catalog.isUnreachable() && patience < listPatience {
			return
		}
		select {
		case <-running:
			if !began.Before(oldest) { // else its answer may be too old
				return
			}
		case <-ctx.Done():
			return
		case <-time.After(timelimit.Of(patience) - time.Since(began)):
			return
		}
	}
}

func (f *freshness) run(s *Store, update func(context.Context)) {
	ctx, cancel := s.limit(s.ctx)
	defer cancel()
	update(ctx)
	f.mu.Lock()
	defer f.mu.Unlock()
	close(f.running)
	f.running = nil
}

// touch notes an update that was made in another way, and began at a time.
func (f *freshness) touch(began time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.running == nil && began.After(f.updated) {
		f.updated = began
	}
}
