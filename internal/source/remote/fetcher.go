package remote

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"klogfs/internal/source"
	"klogfs/internal/source/fetched"
	"klogfs/internal/source/tree"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// fetcher implements fetched.Fetcher. It fetches ahead while each call goes on where the last one has ended. If many
// other partitions are read at the same time, it does so only after ReadAhead, with one fetch at a time.
type fetcher struct {
	p *Partition
	// caching is that of its fetchAhead.
	caching source.Caching

	// mu is held by the call that goes on. It guards the fields below.
	mu sync.Mutex
	// rest is what the last call has left of an extent, which was read after truncation.
	rest       extent
	truncation *partition.Truncation
	ahead      fetchAhead
	// room is the size that the reader has given to ReadAhead since its last call.
	room  int
	share trafficShare
	idle  *time.Timer
}

func (s *Store) newFetcher(p *Partition) *fetcher {
	return &fetcher{p: p, share: trafficShare{seen: s.searchedBytes.Load()}}
}

// OffsetForTime implements fetched.Fetcher. It saves the fetch that would tell whether the record is aborted.
func (f *fetcher) OffsetForTime(ctx context.Context, timestamp int64) (int64, error) {
	offset, err := f.p.anyOffsetForTime(ctx, timestamp)
	if errors.Is(err, source.ErrTimeout) || errors.Is(err, source.ErrDenied) { // these lack the partition's name
		err = fmt.Errorf("%s: %w", f.p.Name(), err)
	}
	return offset, fetched.UnavailableIf(err, source.ErrTimeout)
}

// Fetch implements fetched.Fetcher.
func (f *fetcher) Fetch(ctx context.Context, offset int64, maxBytes int) (tree.FetchHeader, fetched.Batches, error) {
	c, err := f.read(ctx, offset, maxBytes)
	batches := fetched.Batches{Bytes: c.batches, Release: c.lease.release}
	return f.p.fetchHeader(c), batches, fetched.UnavailableIf(err, source.ErrTimeout)
}

func (f *fetcher) read(ctx context.Context, offset int64, maxBytes int) (c extent, err error) {
	if maxBytes == source.OneBatch {
		return f.p.readMaybeCaching(ctx, offset, maxBytes, source.SkipsCache)
	}
	if !f.mu.TryLock() {
		return f.p.read(ctx, offset, maxBytes)
	}
	if offset < f.rest.from { // a search reads a part again
		f.mu.Unlock()
		return f.p.read(ctx, offset, maxBytes)
	}
	defer f.mu.Unlock()
	defer func() { f.room = 0 }()
	if log := f.p.state(); log.truncation != f.truncation || offset < log.start || offset > f.rest.from {
		f.free()
		f.ahead, f.truncation = fetchAhead{p: f.p, isRaw: true, caching: f.caching}, log.truncation
	}
	if !f.rest.has(offset) {
		c, err = f.nextExtent(ctx, offset, maxBytes)
		if err != nil || !c.has(offset) {
			return c, err
		}
		f.rest = c.since(offset)
		if f.ahead.taken == 0 && f.rest.size > int64(f.room) { // thousands of partitions must not each keep an extent that isn't counted
			maxBytes = math.MaxInt
		}
	}
	c, f.rest = f.rest.cut(maxBytes)
	if f.rest.from == f.rest.next { // the caller takes over the lease
		f.ahead.freeTaken()
	} else {
		c.lease.share()
	}
	if f.ahead.bytes > 0 {
		f.freeWhenIdle()
	}
	return c, nil
}

// nextExtent returns the extent with an offset, and fetches ahead of it.
func (f *fetcher) nextExtent(ctx context.Context, offset int64, maxBytes int) (extent, error) {
	f.share.add(&f.p.s.searchedBytes, 0)
	c, err := f.ahead.take(ctx, offset, f.aheadTo())
	if err == nil && !c.has(offset) {
		c, err = f.p.readInWindow(ctx, offset, f.ownSize(offset, maxBytes), f.caching)
	}
	if err != nil || !c.has(offset) {
		return c, err
	}
	f.share.add(&f.p.s.searchedBytes, c.size)
	f.ahead.advance(c, f.aheadTo())
	return c, nil
}

// ReadAhead implements fetched.Fetcher. The next fetch begins when half of the last one is left.
func (f *fetcher) ReadAhead(ctx context.Context, size int) {
	if !f.mu.TryLock() {
		return
	}
	defer f.mu.Unlock()
	f.room = size
	if f.ahead.extents == 0 || len(f.ahead.parts) > 0 || f.rest.size > int64(size/2) {
		return
	}
	f.ahead.fetchNext(ctx, f.rest.next, f.ownSize(f.rest.next, 1))
	if len(f.ahead.parts) > 0 && f.rest.size > 0 {
		f.rest = f.rest.detach() // another fetch can use the memory of what was read
	}
}

// aheadTo returns the offset up to which several fetches may be in flight.
func (f *fetcher) aheadTo() int64 {
	if f.share.isSmall() {
		return 0
	}
	return math.MaxInt64
}

// ownSize returns how much to fetch for an offset that wasn't fetched ahead.
func (f *fetcher) ownSize(offset int64, maxBytes int) int {
	if len(f.ahead.parts) > 0 {
		return f.ahead.fetchSize(offset, math.MaxInt64, maxBytes)
	}
	// In a request that it shares with other partitions, a fetch gets nothing if its first batch doesn't fit.
	batchBytes := int(min(f.p.topic.fetchedBatchBytes.Load()*9/8, aheadBytes))
	return max(maxBytes, batchBytes, min(f.room, f.p.s.searchWindow.largestFetch()))
}

// freeWhenIdle frees the extents if no call comes for a while, so that other readers can fetch ahead.
func (f *fetcher) freeWhenIdle() {
	if f.idle != nil {
		f.idle.Reset(idleTime)
		return
	}
	f.idle = time.AfterFunc(idleTime, func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.free()
	})
}

func (f *fetcher) free() {
	f.ahead.stop()
	f.rest = extent{from: f.rest.from, next: f.rest.from}
}

// Fetch returns about maxBytes of the batches that readers see from an offset on. If all are hidden, it returns no
// batches, but Next is above offset. At the end of the log, Next equals offset.
func (p *Partition) Fetch(ctx context.Context, offset int64, maxBytes int) (tree.FetchHeader, []byte, error) {
	c, err := p.read(ctx, offset, maxBytes)
	return p.fetchHeader(c), c.batches, err
}

func (p *Partition) fetchHeader(c extent) tree.FetchHeader {
	log := p.state()
	return tree.FetchHeader{
		TopicID: layout.ParseUUID(p.topic.incarnation), Truncations: int64(len(log.truncations)), Next: c.next, Size: int64(len(c.batches)), LogStart: log.start,
		GapEnd: c.gapEnd,
	}
}
