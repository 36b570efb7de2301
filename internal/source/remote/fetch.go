package remote

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source"
)

const (
	// compactedAge is how long fetched records of a topic are used if the cleaner may have removed them.
	compactedAge = 2 * time.Second
	// fetchWait is how long a broker may take to find records that it has, for example in tiered storage.
	fetchWait = 500 * time.Millisecond
	// pollTime is how long a follower waits for new records before it asks again. It is less than firstPatience.
	pollTime = 2 * time.Second
)

// fetchMode says what a leader does if it has no records at hand.
type fetchMode int

const (
	answerAtOnce fetchMode = iota
	awaitExisting
	awaitNew
)

// isCurrent reports whether the cleaner can't have removed much since something was fetched. Nothing tells a
// client when it runs.
func (p *Partition) isCurrent(ctx context.Context, fetched time.Time) bool {
	if time.Since(fetched) >= compactedAge {
		p.topic.freshSettings(ctx)
	}
	return !p.mayBeCompacted(fetched)
}

// mayBeCompacted is the opposite of isCurrent, by the configuration that was read last.
func (p *Partition) mayBeCompacted(fetched time.Time) bool {
	c := p.topic.settings()
	return time.Since(fetched) >= compactedAge && (!c.known || c.Compact)
}

// read returns an extent that has an offset, from the cache or with about maxBytes from the leader. At the end of the log,
// its next offset is the one that was asked for.
func (p *Partition) read(ctx context.Context, offset int64, maxBytes int) (extent, error) {
	return p.readMaybeCaching(ctx, offset, maxBytes, source.FillsCache)
}

// readMaybeCaching is like read, but the caller says how it uses the cache.
func (p *Partition) readMaybeCaching(ctx context.Context, offset int64, maxBytes int, caching source.Caching) (extent, error) {
	if err := p.checkExists(); err != nil {
		return extent{}, err
	}
	if start := p.state().start; offset < start {
		return extent{from: offset, next: start}, nil
	}
	if found := p.s.cache.find(&p.cached, offset); found != nil && (caching == source.TakesOldCache || p.isCurrent(ctx, found.fetched)) {
		if c, ok := p.s.cache.get(found); ok && c.isIntact() {
			return c, nil
		}
	}
	if caching == source.SkipsCache {
		c, _, err := p.fetchUncached(ctx, offset, maxBytes, p.modeAt(offset))
		return c, err
	}
	return p.fetch(ctx, offset, maxBytes, p.modeAt(offset))
}

// modeAt returns the mode for a fetch that doesn't wait for new records.
func (p *Partition) modeAt(offset int64) fetchMode {
	if offset < p.state().end {
		return awaitExisting
	}
	return answerAtOnce
}

// fetch is like read, but always asks the leader.
func (p *Partition) fetch(ctx context.Context, offset int64, maxBytes int, mode fetchMode) (extent, error) {
	c, version, err := p.fetchUncached(ctx, offset, maxBytes, mode)
	if c.size > 0 {
		p.addToCache(version, c)
	}
	return c, err
}

// fetchUncached is like fetch, but returns the version for addToCache instead of calling that.
func (p *Partition) fetchUncached(ctx context.Context, offset int64, maxBytes int, mode fetchMode) (c extent, version int, err error) {
	err = p.ask(ctx, func(ctx context.Context, r cluster.Replica) (err error) {
		version = p.s.cache.version(&p.cached)
		c, err = p.fetchOnce(ctx, r, offset, maxBytes, mode)
		return err
	})
	if err != nil {
		return extent{}, 0, fmt.Errorf("fetch offset %d of %s: %w", offset, p.Name(), err)
	}
	return c, version, nil
}

func (p *Partition) addToCache(version int, c extent) {
	var err error
	for _, piece := range c.pieces() {
		old := p.s.cache.find(&p.cached, piece.from) // several readers may wait for the same records
		if err == nil && (old == nil || old.next < piece.next || time.Since(old.fetched) > time.Second) {
			err = p.s.cache.put(&p.cached, version, piece)
		}
	}
	if p.s.ctx.Err() == nil {
		p.s.conditions.Report(p.s.opts.Log, slog.LevelWarn, "fetched records are not cached", err)
	}
}

func (p *Partition) fetchOnce(ctx context.Context, r cluster.Replica, offset int64, maxBytes int, mode fetchMode) (extent, error) {
	known, asked := p.state().end, time.Now()
	f, err := p.s.fetchFrom(ctx, r, offset, maxBytes, mode)
	if errors.Is(err, cluster.ErrOutOfRange) {
		return p.outOfRange(ctx, offset)
	}
	if err == nil && len(f.Batches) > 0 {
		err = p.checkNewest(ctx, r)
	}
	if err != nil {
		return extent{}, err
	}
	c, last, err := newExtent(offset, f)
	if err != nil && c.next == offset { // else the next fetch comes across the damage
		return extent{}, err
	}
	if c.next == offset && offset < max(f.End, known) {
		if f.End < known || len(f.Batches) > 0 { // the high watermark of a new leader may not have caught up
			return extent{}, errNoRecords(r)
		}
		if err := p.confirmGap(ctx, r, offset, f.LogStart); err != nil {
			return extent{}, err
		}
		c.next = f.End
		c.gapEnd = f.End
	}
	if c.gapEnd > 0 {
		p.gaps.Add(1)
	}
	current := p.update(r, func(l *logState) {
		l.start, l.asked = max(l.start, f.LogStart), time.Now()
		l.raiseEnd(f.End)
		c.toldEnds = f.ByID && l.hasListedEnd
		if c.size == 0 {
			return
		}
		l.raiseEnd(c.next)
		if offset <= l.start {
			l.noteFirst(c)
		}
		if c.next == l.end && l.isUndated {
			l.noteNewest(last.MaxTimestamp)
		}
		l.abortedEnd = max(l.abortedEnd, c.abortedEnd)
		offsets := float64(max(c.next-c.from, 1))
		l.perOffset, l.perBatch = float64(c.size)/offsets, offsets/float64(c.count)
		p.topic.fetchedBatchBytes.Store(c.size / int64(c.count))
		p.topic.fetchedLast.Store(p)
		l.noteRate(c.size, time.Since(asked))
		if c.next > l.newest.EndOffset {
			l.newest, l.newestHeader = cluster.EpochEnd{LeaderEpoch: last.PartitionLeaderEpoch, EndOffset: c.next}, last
		}
	})
	if !current {
		return extent{}, errReplaced(r)
	}
	return c, nil
}

// fetchFrom sends a fetch to a leader, and counts it.
func (s *Store) fetchFrom(ctx context.Context, r cluster.Replica, offset int64, maxBytes int, mode fetchMode) (f cluster.Fetched, err error) {
	switch mode {
	case answerAtOnce:
		f, err = s.client.Fetch(ctx, r, offset, maxBytes, 0)
	case awaitExisting:
		f, err = s.client.Fetch(ctx, r, offset, maxBytes, fetchWait)
	case awaitNew:
		f, err = s.client.Poll(ctx, r, offset, maxBytes, min(pollTime, s.opts.Timeout/2))
	}
	if err == nil && mode != awaitNew {
		s.fetchesByID.Store(f.ByID)
	}
	s.fetches.Add(1)
	s.fetchedBytes.Add(int64(len(f.Batches)))
	return f, err
}

// errReplaced returns the error for an answer that arrives after a newer leader has answered.
func errReplaced(r cluster.Replica) error {
	return fmt.Errorf("%s is no longer the leader: %w", r.Broker, cluster.ErrAgain)
}

// outOfRange returns the empty extent at an offset that is before the start or after the end of the log.
func (p *Partition) outOfRange(ctx context.Context, offset int64) (extent, error) {
	start, end, err := p.Bounds(ctx)
	switch {
	case errors.Is(err, source.ErrTimeout), err == nil && offset >= start && offset < end:
		return extent{}, fmt.Errorf("offset %d is out of range: %w", offset, cluster.ErrAgain)
	case err != nil:
		return extent{}, err
	}
	return extent{from: offset, next: max(offset, start)}, nil
}

// decode decodes a batch of an extent.
func (p *Partition) decode(d *batch.Decoding, h *batch.Header, b []byte) error {
	return p.damaged(h, d.Decoder.Decode(b, &d.Records))
}

// damaged adds the place to the error of a batch.
func (p *Partition) damaged(h *batch.Header, err error) error {
	if !batch.IsCorruption(err) {
		return err
	}
	return fmt.Errorf("%s: batch at offset %d: %w", p.Name(), h.BaseOffset, err)
}

// fetchSize returns how much to fetch for the offsets from one up to another, at most some bytes. done is how much of
// the log the reader has needed so far, in case records are larger than expected.
func (p *Partition) fetchSize(from, to, done int64, most int) int {
	return int(min(1.1*p.state().perOffset*float64(to-from)+float64(done)+1, float64(most)))
}
