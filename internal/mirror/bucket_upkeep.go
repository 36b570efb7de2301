package mirror

import (
	"context"
	"fmt"
	"time"

	"klogfs/internal/source/status"
)

// A first copy uploads each byte once: it neither compacts logs, nor merges or moves pieces.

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

// longestFirstCopy is the time after which a first copy needs upkeep all the same: locks end, and states expire.
const longestFirstCopy = 12 * time.Hour

// isFirstCopy returns false for a nil committer.
func (c *committer) isFirstCopy() bool {
	return c != nil && !c.pastFirstCopy.Load() && time.Since(c.opened) < longestFirstCopy
}

// keepUp does the upkeep after each commit, until the context ends.
func (c *committer) keepUp(ctx context.Context) error {
	for sleep(ctx, time.Hour, c.committed) {
		err := c.upkeep(ctx)
		if ctx.Err() == nil && c.spool.Status().Err == nil { // an outage has its own message
			c.m.failures.set("maintain the bucket", err)
		}
	}
	return ctx.Err()
}

// upkeep keeps the states small, deletes what has expired, and renews locks, as far as any of that is due.
func (c *committer) upkeep(ctx context.Context) error {
	if c.isFirstCopy() {
		return c.spool.Tidy(ctx, false)
	}
	if err := c.spool.Maintain(ctx); err != nil {
		return err
	}
	return c.spool.Tidy(ctx, true)
}

// finishUpkeep does the share of a single run, because some users have no others. c may be nil.
func (c *committer) finishUpkeep(ctx context.Context) error {
	if c == nil || c.isFirstCopy() {
		return nil
	}
	if err := c.upkeep(ctx); err != nil {
		return fmt.Errorf("maintain the bucket: %w", err)
	}
	return nil
}
