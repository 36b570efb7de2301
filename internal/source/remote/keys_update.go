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

// If the new records have at most littleBytes, all partitions fetch them at once. Each asks for its share of littleFetches.
const littleBytes, littleFetches, leastKeyFetch = 8 << 20, 4 << 20, 16 << 10

// readKeys reads the new records of all logs.
func (t *Topic) readKeys(ctx context.Context, logs []*keyLog, ends keyEnds) error {
	const leastPerOffset = 256
	var bytes float64
	var behind int
	for i, end := range ends.logs {
		log := end.p.state()
		if offsets := end.stable - max(logs[i].next.Load(), log.start); offsets > 0 {
			bytes += float64(offsets) * max(log.perOffset, leastPerOffset)
			behind++
		}
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(smallReads)
	if bytes > littleBytes {
		g.SetLimit(fetched.Readers())
	}
	for i, end := range ends.logs {
		l := logs[i]
		l.forgetDecided(end.stable)
		if end.high > max(end.stable, l.unstable.Load()) {
			g.Go(func() error { return l.readUnstable(ctx, end) })
		}
		if end.stable <= l.next.Load() {
			l.readAt = ends.asked
			continue
		}
		read := end.p.readStraight()
		if bytes <= littleBytes { // it is cached, because the wanted key may be there
			size := min(max(littleFetches/max(behind, 1), leastKeyFetch), scanBytes)
			read = func(ctx context.Context, offset int64) (extent, error) {
				defer func() { size = scanBytes }()
				return end.p.read(ctx, offset, size)
			}
		}
		g.Go(func() error { return l.readStable(ctx, read, end.stable, ends.asked) })
	}
	return g.Wait()
}

// A readFunc returns the extent with an offset. The caller should release its lease.
type readFunc func(ctx context.Context, offset int64) (extent, error)

// readStraight returns a function for a reader that goes on where it has ended. It fetches ahead, and doesn't fill the cache.
func (p *Partition) readStraight() readFunc {
	f := p.s.newFetcher(p)
	f.caching = source.SkipsCache
	return func(ctx context.Context, offset int64) (extent, error) { return f.read(ctx, offset, scanBytes) }
}
