package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
)

// firstPatience is how long an attempt may take, so that a broker that hangs is given up. Each one that takes longer doubles
// it, because the network may just be slow.
const firstPatience = 5 * time.Second

// newBackoff returns the pauses between attempts.
func newBackoff() *cluster.Backoff {
	return &cluster.Backoff{First: 2 * time.Millisecond, Most: 250 * time.Millisecond}
}

// limit returns a context that also ends after the timeout, and when the store is closed. Waiting for a quota doesn't count.
func (s *Store) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := timelimit.WithTimeout(ctx, s.opts.Timeout)
	stop := context.AfterFunc(s.ctx, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

// retry calls attempt until it succeeds, fails for good, or the timeout is over. Each operation has the whole timeout, so
// during an outage a command that looks at several files, such as ls -l, takes several times as long.
func (s *Store) retry(ctx context.Context, attempt func(context.Context) error) error {
	ctx, cancel := s.limit(ctx)
	defer cancel()
	var cause error
	pauses := newBackoff()
	for patience := timelimit.Of(firstPatience); ctx.Err() == nil; {
		once, stop := timelimit.WithTimeout(ctx, patience)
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
		case !cluster.IsTemporary(err):
			return storeError(err)
		}
		cause = err
		_ = pauses.Wait(ctx) // the loop ends with the context
	}
	return s.ended(ctx, cause)
}

// ended returns the error of an operation whose context has ended. cause is its last error, or nil.
func (s *Store) ended(ctx context.Context, cause error) error {
	switch {
	case s.ctx.Err() != nil:
		return layout.ErrClosed
	case errors.Is(ctx.Err(), context.Canceled):
		return context.Canceled
	case cause == nil:
		return source.ErrTimeout
	case errors.Is(cause, source.ErrTooFewReplicas):
		return fmt.Errorf("%w: %s", source.ErrTooFewReplicas, cause.Error())
	}
	return fmt.Errorf("%w: %s", source.ErrTimeout, cause.Error()) // not wrapped, because it may have an errno of its own
}

// keepFresh runs a task, unless that was done within maxAge. It is for what can also be used while the cluster doesn't
// answer, so it waits only until the task has taken longer than patience.
func (s *Store) keepFresh(ctx context.Context, task *timelimit.Task, maxAge, patience time.Duration, update func(context.Context)) {
	run := func() {
		ctx, cancel := s.limit(s.ctx)
		defer cancel()
		update(ctx)
	}
	if s.catalog.isUnreachable() && patience < listPatience {
		task.Start(time.Now().Add(-maxAge), run)
		return
	}
	task.Await(ctx, maxAge, timelimit.Of(patience), run)
}

// storeErrors has the error of a store for some answers of a cluster.
var storeErrors = []struct{ answer, err error }{
	{cluster.ErrTooLarge, produce.ErrTooLarge},
	{cluster.ErrInvalidRecord, config.ErrInvalidRecord},
	{cluster.ErrInvalidTopic, layout.ErrInvalidTopic},
	{cluster.ErrInvalidConfig, config.ErrInvalidConfig},
	{cluster.ErrTopicExists, logstore.ErrTopicExists},
	{cluster.ErrUnknownGroup, groups.ErrUnknownGroup},
	{cluster.ErrOutOfRange, partition.ErrOffsetOutOfRange},
}

// storeError adds the error of a store to an answer of the cluster, if there is one with the same meaning.
func storeError(answer error) error {
	for _, e := range storeErrors {
		if errors.Is(answer, e.answer) {
			return fmt.Errorf("%w: %w", e.err, answer)
		}
	}
	if errors.Is(answer, cluster.ErrOtherCluster) {
		return fmt.Errorf("%w: mount it again to use that one", answer)
	}
	return answer
}
