package clean

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"klogfs/logstore/config"
	"klogfs/logstore/locks"
	"klogfs/logstore/partition"
)

// ErrNotCompacted is returned if a log can't be compacted because the cleanup.policy of its topic
// doesn't include compact.
var ErrNotCompacted = errors.New("the topic's cleanup.policy does not include compact")

// Compactor compacts one log.
type Compactor struct {
	*partition.Log
	cleaner *Cleaner
	// cleaning is held while the log is cleaned, or examined for that.
	cleaning locks.Mutex[locks.PartitionCleaning]
	failure  atomic.Pointer[failure]
	running  atomic.Bool // see Cleaning
}

// failure is the error for which a log is skipped, until a time in milliseconds since 1970.
type failure struct {
	cause error
	until int64
	pause time.Duration
}

// retryAfter is how long a log is skipped after an error, so that it doesn't keep the cleaner from
// the other logs.
const retryAfter = 10 * time.Minute

// uncleanable is logged when a log begins to be skipped.
const uncleanable = "log can't be cleaned, retrying every 10 minutes"

// Compactor returns the Compactor of a log.
func (c *Cleaner) Compactor(log *partition.Log) *Compactor { return &Compactor{Log: log, cleaner: c} }

// Compact cleans the log now, even if little of it is dirty. Not cleaned are the active segment,
// records younger than min.compaction.lag.ms, and records from the first open transaction on.
func (l *Compactor) Compact(ctx context.Context) (Result, error) {
	if !l.Env.Own {
		return Result{}, partition.ErrReadOnly
	}
	if !l.Config().Compact {
		return Result{}, ErrNotCompacted
	}
	l.cleaning.Lock()
	defer l.cleaning.Unlock()
	return l.cleaner.clean(ctx, l)
}

// Cleaning reports whether the cleaner is compacting the log now.
func (l *Compactor) Cleaning() bool { return l.running.Load() }

// Uncleanable returns the error for which the cleaner skips the log, or nil.
func (l *Compactor) Uncleanable() error {
	if f := l.failure.Load(); f != nil {
		return f.cause
	}
	return nil
}

// tryDue is like due, but returns false while another thread is cleaning the log.
func (l *Compactor) tryDue() (ratio float64, due bool) {
	if !l.cleaning.TryLock() {
		return 0, false
	}
	defer l.cleaning.Unlock()
	return l.due()
}

// cleanIfDue cleans the log, unless another thread has done that meanwhile. The log's status has the error.
func (l *Compactor) cleanIfDue(ctx context.Context) {
	if ctx.Err() != nil || l.Shared.Closed.Load() || !l.cleaning.TryLock() {
		return
	}
	defer l.cleaning.Unlock()
	if _, due := l.due(); due {
		_, _ = l.cleaner.clean(ctx, l)
	}
}

// due reports whether the cleaner should clean the log now, and returns the share of dirty bytes.
// The caller must hold cleaning.
func (l *Compactor) due() (ratio float64, due bool) {
	now := l.Shared.Now()
	if f := l.failure.Load(); !l.Config().Compact || l.CheckUsable() != nil || f != nil && now < f.until {
		return 0, false
	}
	d, err := findDirty(l.Log, now)
	if err != nil && !l.changed(err) {
		l.skip(err)
	}
	if err == nil && !d.due() && l.Env.Bucket != nil && l.failure.Swap(nil) != nil { // an outage has ended
		l.reportUncleanable(nil)
	}
	return d.ratio(), err == nil && d.due()
}

// finish records the result of a pass.
func (l *Compactor) finish(r *Result, err error) {
	l.cleaner.counters.add(r, err)
	if err != nil {
		l.skip(err)
		return
	}
	l.failure.Store(nil)
	l.reportUncleanable(nil)
	if r.ReadBytes > 0 {
		r.log(l.Env.Log)
	}
}

// skip makes the cleaner skip the log for a while.
func (l *Compactor) skip(cause error) {
	pause := retryAfter
	if last := l.failure.Load(); last != nil && l.Env.Bucket != nil { // each attempt may download the log
		pause = min(2*last.pause, bucketPause)
	}
	l.failure.Store(&failure{cause, config.AddMs(l.Shared.Now(), pause.Milliseconds()), pause})
	l.reportUncleanable(cause)
}

// reportUncleanable logs when the log begins to be skipped and, with a cause of nil, when that ends.
func (l *Compactor) reportUncleanable(cause error) {
	what := uncleanable
	if l.Env.Bucket != nil {
		what = "log can't be cleaned, retrying in 10 minutes and then less often"
	}
	l.Report(slog.LevelError, what, cause)
}

// changed reports whether an error only means that segments were deleted or replaced during a
// pass, or that the topic was deleted.
func (l *Compactor) changed(err error) bool {
	return errors.Is(err, partition.ErrReplaced) || l.Replaced(err) || l.Deleted()
}
