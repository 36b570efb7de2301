package remote

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"klogfs/internal/source"
	"klogfs/internal/source/fetched"
	"klogfs/logstore/partition"
)

// keyEnds has the ends of all partitions of a topic at one moment.
type keyEnds struct {
	logs  []keyEnd
	asked time.Time
}

type keyEnd struct {
	p *Partition
	// Readers get the records below stable. Those up to high may be behind an open transaction.
	stable, high int64
	truncation   *partition.Truncation
}

// askKeyEnds takes one round trip, in which it also finds new partitions, and whether the topic still exists.
func (t *Topic) askKeyEnds(ctx context.Context) (ends keyEnds, err error) {
	err = t.s.retry(ctx, func(ctx context.Context) error {
		parts := t.partitions()
		ends = keyEnds{asked: time.Now()}
		var watermarks []Log
		var asking sync.WaitGroup
		if t.s.ReadsCommitted() {
			asking.Go(func() { watermarks = t.s.watermarks(ctx, parts) })
		}
		err := t.askBounds(ctx, parts, t.s.updateEnds, true)
		asking.Wait()
		for i, p := range parts {
			log := p.state()
			end := keyEnd{p: p, stable: log.end, high: log.end, truncation: log.truncation}
			if watermarks != nil {
				end.high = max(watermarks[i].End, log.end)
				err = cmp.Or(err, watermarks[i].Err)
			}
			ends.logs = append(ends.logs, end)
		}
		return err
	})
	return ends, err
}

// updateKeys reads the logs up to some ends, or up to newer ones. The caller must have the turn.
func (t *Topic) updateKeys(ctx context.Context, ends keyEnds) (err error) {
	const attempts = 3
	for range attempts {
		logs := t.renewKeyLogs(ends)
		err = t.readKeys(ctx, logs, ends)
		if !slices.ContainsFunc(logs, (*keyLog).isOutdated) {
			if err == nil {
				t.keys.isReady.Store(true)
			}
			return err
		}
		if ends, err = t.askKeyEnds(ctx); err != nil {
			return err
		}
	}
	return fmt.Errorf("%s has lost records several times while its keys were read: try again: %w", t.name, syscall.ESTALE)
}

// renewKeyLogs gives an empty index to each partition that is new, or whose index is outdated.
func (t *Topic) renewKeyLogs(ends keyEnds) []*keyLog {
	logs := slices.Clone(t.keys.all())
	for i, end := range ends.logs {
		switch {
		case i == len(logs):
			logs = append(logs, newKeyLog(end))
		case logs[i].isOutdated():
			logs[i].close()
			logs[i] = newKeyLog(end)
		}
	}
	t.keys.logs.Store(&logs)
	t.s.keyed.Store(t, nil)
	return logs
}

// readKeys reads the new records of all logs.
func (t *Topic) readKeys(ctx context.Context, logs []*keyLog, ends keyEnds) error {
	for i, end := range ends.logs {
		logs[i].begin(end.stable, ends.asked)
	}
	if err := readLittle(ctx, logs, ends); err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(fetched.Readers())
	for i, end := range ends.logs {
		g.Go(func() error { return logs[i].readStable(ctx, end.stable, ends.asked) })
	}
	return g.Wait()
}

// readLittle fetches once for each log that seems to have few new records, so that hundreds share a round trip. What it fetches is
// cached, because the wanted key may be there. Meanwhile, it reads what is behind open transactions.
func readLittle(ctx context.Context, logs []*keyLog, ends keyEnds) error {
	const inFlight, leastFetch, leastPerOffset = 32 << 20, 16 << 10, 256
	room := semaphore.NewWeighted(inFlight)
	share := max(4*scanBytes/len(logs), leastFetch) // a fetch that is too small takes another round trip
	g, running := errgroup.WithContext(ctx)
	for i, end := range ends.logs {
		l := logs[i]
		hasUnstable := end.high > max(end.stable, l.unstable.Load())
		if hasUnstable && room.Acquire(running, leastFetch) == nil {
			g.Go(func() error {
				defer room.Release(leastFetch)
				return l.readUnstable(running, end)
			})
		}
		bytes := float64(end.stable-l.from()) * max(end.p.state().perOffset, leastPerOffset)
		size := min(max(2*int(min(bytes, scanBytes)), share), scanBytes)
		if bytes > 0 && bytes < scanBytes && room.Acquire(running, int64(size)) == nil {
			g.Go(func() error {
				defer room.Release(int64(size))
				return l.readPart(running, func(ctx context.Context, offset int64) (extent, error) { return l.p.read(ctx, offset, size) })
			})
		}
	}
	return cmp.Or(g.Wait(), ctx.Err())
}

// A readFunc returns the extent with an offset. The caller should release its lease.
type readFunc func(ctx context.Context, offset int64) (extent, error)

// readStraight returns a function for a reader that goes on where it has ended. It fetches ahead, and doesn't fill the cache.
func (p *Partition) readStraight() readFunc {
	f := p.s.newFetcher(p)
	f.caching = source.SkipsCache
	return func(ctx context.Context, offset int64) (extent, error) { return f.read(ctx, offset, scanBytes) }
}
