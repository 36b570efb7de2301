package clean

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"klogfs/batch"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
)

// Cleaner compacts the logs of a store (org.apache.kafka.storage.internals.log.LogCleaner). It
// limits how many passes run at a time, and how much memory and disk bandwidth they use.
type Cleaner struct {
	env *partition.Env
	// slots has room for a value for each pass that may run at a time.
	slots chan struct{}
	// mapBytes is the size of the offset map of each pass. The map is full when the share mapLoad
	// of its slots is in use.
	mapBytes int64
	mapLoad  float64
	// limit bounds the bytes per second that all passes together read and write.
	limit    *rate.Limiter
	counters Counters
	last     atomic.Pointer[Summary]
}

// New returns the cleaner of a store.
func New(env *partition.Env, c config.Server) *Cleaner {
	const mostThreads = 256
	threads := max(c.Number(config.CleanerThreads), 1)
	load, _ := strconv.ParseFloat(c.Get(config.CleanerLoadFactor), 64)  // validated
	perSecond, _ := strconv.ParseFloat(c.Get(config.CleanerIORate), 64) // validated
	return &Cleaner{
		env: env, slots: make(chan struct{}, min(threads, mostThreads)),
		mapBytes: c.Number(config.CleanerDedupeBuffer) / threads, mapLoad: load,
		limit: rate.NewLimiter(rate.Limit(perSecond), chunkBytes),
	}
}

// Counters returns the counters of all passes.
func (c *Cleaner) Counters() *Counters { return &c.counters }

// Last returns the summary of the last call of Compact, or nil.
func (c *Cleaner) Last() *Summary { return c.last.Load() }

// Compact cleans those of some logs whose topics are compacted, as Compactor.Compact does. An error of one log
// doesn't keep the others from being cleaned.
func (c *Cleaner) Compact(ctx context.Context, some []*Compactor) (Summary, error) {
	begun, sum := time.Now(), Summary{Started: c.env.Now()}
	logs := slices.DeleteFunc(slices.Clone(some), func(l *Compactor) bool { return !l.Config().Compact })
	c.prepareAll(ctx, logs)
	results, errs := make([]Result, len(logs)), make([]error, len(logs))
	var g errgroup.Group
	g.SetLimit(cap(c.slots))
	for i, l := range logs {
		g.Go(func() error {
			if results[i], errs[i] = l.Compact(ctx); errs[i] != nil {
				errs[i] = fmt.Errorf("clean %s: %w", l.Name(), errs[i])
			}
			return nil
		})
	}
	_ = g.Wait() // the errors are in errs
	c.writeCheckpoints(logs)
	for i, l := range logs {
		sum.add(results[i].Counts)
		active := int64(0)
		for _, s := range l.Segments() {
			if s.Base >= results[i].To {
				active = s.Size()
				sum.LeftBytes += active
			}
		}
		sum.GrowingBytes += active
	}
	sum.Partitions, sum.Took = len(logs), time.Since(begun).Milliseconds()
	err := errors.Join(errs...)
	if err != nil {
		sum.Error = err.Error()
	}
	c.last.Store(&sum)
	return sum, err
}

// CleanDirty cleans those of some logs that are dirty enough, beginning with the dirtiest
// (LogCleanerManager.grabFilthiestCompactedLog). It skips logs that another thread is cleaning. The status
// of a log has the error if it can't be cleaned.
func (c *Cleaner) CleanDirty(ctx context.Context, some []*Compactor) {
	type candidate struct {
		log   *Compactor
		ratio float64
	}
	var dirty []candidate
	for _, l := range some {
		if ratio, due := l.tryDue(); due {
			dirty = append(dirty, candidate{l, ratio})
		}
	}
	slices.SortFunc(dirty, func(a, b candidate) int { return cmp.Compare(b.ratio, a.ratio) })
	logs := make([]*Compactor, len(dirty))
	for i, d := range dirty {
		logs[i] = d.log
	}
	c.prepareAll(ctx, logs)
	var g errgroup.Group
	g.SetLimit(cap(c.slots))
	for _, l := range logs {
		g.Go(func() error {
			l.cleanIfDue(ctx)
			return nil
		})
	}
	_ = g.Wait()
	c.writeCheckpoints(logs)
}

// writeCheckpoints saves how far some logs are clean. Until then, other processes can't tell the new gaps between their
// segments from losses. In a bucket, each commit does that.
func (c *Cleaner) writeCheckpoints(logs []*Compactor) {
	written := map[*logdir.Dir]bool{}
	for _, l := range logs {
		if written[l.Dir] || !l.Env.Own || l.Env.Bucket != nil || c.env.Closed.Load() {
			continue
		}
		written[l.Dir] = true
		_ = l.Dir.WriteCleaned() // the store tries again with its other checkpoints, and reports the error
	}
}

// prepareAll prepares all logs at once, because that writes files that describe the whole store. Each pass
// prepares its log again, which then writes nothing. If something fails here, the pass returns the error.
func (c *Cleaner) prepareAll(ctx context.Context, logs []*Compactor) {
	ctx, cancel := c.untilClosed(ctx)
	defer cancel()
	var dirty []dirtyLog
	for _, l := range logs {
		if d, err := findDirty(l.Log, c.env.Now()); err == nil && len(d.segs) > 0 {
			dirty = append(dirty, d)
		}
	}
	_ = c.prepare(ctx, dirty...)
}

// prepare makes everything durable that must be before segments of some logs are replaced. Recovery takes
// missing offsets above the recovery point for lost records, unless it is on record that the log was
// cleaned. That must not be on record for a log that isn't durable, because its records may still get lost.
func (c *Cleaner) prepare(ctx context.Context, logs ...dirtyLog) error {
	if len(logs) > 0 { // a mirror has only one directory
		changes := &logs[0].log.Dir.Changes
		changes.RLock()
		defer changes.RUnlock()
	}
	until := map[*partition.Log]int64{}
	for _, d := range logs {
		until[d.log] = d.until
	}
	err := partition.SyncUpTo(ctx, c.env, until)
	from := map[*partition.Log]int64{}
	for _, d := range logs {
		if d.log.Durable() >= d.until {
			from[d.log] = d.from
		}
	}
	return errors.Join(err, c.env.AllowGaps(from))
}

// clean cleans a log in as many passes as its keys need. The caller must hold l.cleaning.
func (c *Cleaner) clean(ctx context.Context, l *Compactor) (Result, error) {
	ctx, cancel := c.untilClosed(ctx)
	defer cancel()
	select {
	case c.slots <- struct{}{}:
		defer func() { <-c.slots }()
	case <-ctx.Done():
		return Result{}, context.Cause(ctx)
	}
	l.running.Store(true)
	defer l.running.Store(false)
	total := Result{From: l.FirstDirty()}
	for careful, frugal := false, false; ; {
		if err := l.CheckUsable(); err != nil {
			return total, err
		}
		p := pass{log: l.Log, cleaner: c, pace: c.pace, now: c.env.Now(), careful: careful, frugal: frugal}
		err := p.run(ctx)
		total.add(&p.result)
		careful = false
		switch {
		case err != nil && l.changed(err):
			if l.Deleted() {
				return total, nil
			}
		case err != nil && ctx.Err() != nil:
			return total, context.Cause(ctx)
		case batch.IsCorruption(err) && !p.careful:
			careful = true
		case partition.IsFull(err) && p.joined:
			frugal = true
		default:
			l.finish(&p.result, err)
			if err != nil || p.result.To >= p.dirty.until {
				return total, err
			}
		}
	}
}

// pace waits until that many more bytes may be read or written.
func (c *Cleaner) pace(ctx context.Context, bytes int) error {
	for bytes > 0 {
		n := min(bytes, c.limit.Burst())
		if err := c.limit.WaitN(ctx, n); err != nil {
			<-ctx.Done() // WaitN gives up as soon as it knows that the deadline will pass
			return ctx.Err()
		}
		bytes -= n
	}
	return ctx.Err()
}

// untilClosed returns a context that is also canceled, with ErrClosed, when the store is closed.
func (c *Cleaner) untilClosed(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		select {
		case <-c.env.Done:
			cancel(layout.ErrClosed)
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(nil) }
}
