package mirror

import (
	"context"
	"errors"
	"fmt"
	"time"

	"klogfs/internal/bucket/spool"
	"klogfs/internal/source/status"
)

// A first copy uploads each byte once: it neither compacts logs, nor merges pieces. Spool.Maintain has nothing due on the first day of a
// backup. After that, even a first copy needs it, because locks end.

// hasPassedFirstCopy reports whether an earlier run has copied all that it could.
func hasPassedFirstCopy(last *status.Status) bool {
	if !last.UpToDate.IsZero() || last.CaughtUp {
		return true
	}
	for _, p := range last.Partitions {
		if p.Error == "" && (p.Records > 0 || p.HighWatermark < 0) {
			return false
		}
	}
	return len(last.Partitions) > 0
}

// longestFirstCopy ends a first copy that may never catch up, for example because a partition has no leader.
const longestFirstCopy = 7 * 24 * time.Hour

// isFirstCopy returns false for a nil committer.
func (c *committer) isFirstCopy() bool {
	return c != nil && !c.pastFirstCopy.Load() && time.Since(c.m.started) < longestFirstCopy
}

// keepTidy keeps the states small, until the context ends.
func (c *committer) keepTidy(ctx context.Context) error {
	return c.afterCommits(ctx, "tidy the bucket", c.tidy, c.tidySpool)
}

// keepUp deletes what has expired, and renews locks, until the context ends. That can take an hour, so keepTidy runs beside it.
func (c *committer) keepUp(ctx context.Context) error {
	return c.afterCommits(ctx, "maintain the bucket", c.maintain, c.spool.Maintain)
}

// afterCommits runs a task after each signal.
func (c *committer) afterCommits(ctx context.Context, task string, committed signal, run func(context.Context) error) error {
	for sleep(ctx, time.Hour, committed) {
		err := run(ctx)
		if errors.Is(err, spool.ErrOtherWriter) {
			c.abort(err)
		}
		if ctx.Err() == nil && c.spool.Status().Err == nil { // an outage has its own message
			c.m.failures.set(task, err)
		}
	}
	return ctx.Err()
}

func (c *committer) tidySpool(ctx context.Context) error { return c.spool.Tidy(ctx, !c.isFirstCopy()) }

// finishUpkeep does the share of a single run, because some users have no others. c may be nil.
func (c *committer) finishUpkeep(ctx context.Context) error {
	if c == nil {
		return nil
	}
	if err := errors.Join(c.spool.Maintain(ctx), c.tidySpool(ctx)); err != nil {
		return fmt.Errorf("maintain the bucket: %w", err)
	}
	return nil
}
