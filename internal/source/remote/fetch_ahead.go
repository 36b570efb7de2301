package remote

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync/atomic"

	"klogfs/internal/source"
	"klogfs/logstore/partition"
)

const (
	// A reader begins to fetch ahead when it has read aheadFrom bytes of the log. It fetches parts of up to aheadBytes.
	aheadFrom, aheadBytes = 256 << 10, 4 << 20
	// overlap is the share by which a fetch ahead begins too early and asks for too much, because a gap costs a round trip.
	overlap = 0.02
)

// An allowance is the memory with which all readers of a store work ahead.
type allowance struct{ left atomic.Int64 }

// take reports whether a reader that holds some bytes gets more. It may hold share times as much as it leaves to the others.
func (a *allowance) take(held, more, share int64) bool {
	if a.left.Add(-more)*share >= held+more {
		return true
	}
	a.left.Add(more)
	return false
}

// fetchAhead reads the extents of a log in order. For a reader that wants much, it keeps several fetches in flight.
//
// Only its answer tells where a fetch ends. So the later ones aim at the middle of the batch that should come next if
// the log goes on as before. A wrong guess costs only time: the reader skips what it has, and fetches what is missing.
//
// A fetchAhead is not safe for concurrent use.
type fetchAhead struct {
	p *Partition
	// isRaw is set if the reader decodes nothing ahead. That leaves it more memory for fetches.
	isRaw   bool
	caching source.Caching
	// parts are in the order of their offsets. truncation was the last one when they began.
	parts      []*prefetch
	truncation *partition.Truncation
	// taken is the size of the part that the reader has got last. bytes is that plus the size of the parts.
	bytes, taken int64
	// done is the size of all extents that the reader has got, and extents their number.
	done    int64
	extents int
	// hasHead is set if the first one was a head, which is large only for a reader that wants much.
	hasHead bool
}

// prefetch is an extent that is read in the background.
type prefetch struct {
	// from and next are the offsets that it is expected to have.
	from, next, bytes int64

	// hurry, unless it is nil, ends its wait for memory.
	hurry  context.CancelFunc
	cancel context.CancelFunc
	done   chan struct{}
	extent extent
	err    error
}

func isClosed(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}

// isActive reports whether the reader seems to want much.
func (a *fetchAhead) isActive() bool { return (a.extents >= 2 || a.hasHead) && a.done >= aheadFrom }

// take waits for the extent with an offset. It returns an empty one if that isn't fetched ahead. The reader wants the offsets up
// to another one.
func (a *fetchAhead) take(ctx context.Context, offset, to int64) (extent, error) {
	if a.extents == 0 {
		if c, ok := a.p.takeHead(offset); ok {
			a.hasHead = true
			return c, nil
		}
	}
	if a.extents == 1 && a.done >= aheadFrom && len(a.parts) == 0 { // this extent will make it active
		a.fetchMore(offset, to)
	}
	for {
		if c, waits := a.arrived(offset); !waits {
			return c, nil
		}
		if hurry := a.parts[0].hurry; hurry != nil {
			hurry()
		}
		select {
		case <-a.parts[0].done:
		case <-ctx.Done():
			return extent{}, ctx.Err()
		}
		if err := a.parts[0].err; errors.Is(err, source.ErrTimeout) { // another attempt would double the wait
			a.stop()
			return extent{}, err
		}
	}
}

// arrived is like take, but doesn't wait. It reports whether the first part is still in flight.
func (a *fetchAhead) arrived(offset int64) (c extent, waits bool) {
	a.freeTaken()
	if log := a.p.state(); log.truncation != a.truncation || offset < log.start || a.p.Deleted() {
		a.stop()
	}
	for len(a.parts) > 0 {
		switch first := a.parts[0]; {
		case !isClosed(first.done):
			return extent{}, true
		case first.err != nil: // it may be old, or about a later batch; the reader's own fetch gets the error that counts
			a.stop()
		case first.extent.from > offset:
			return extent{}, false
		default:
			if a.dropFirst(); first.extent.has(offset) {
				return first.extent, false
			}
		}
	}
	return extent{}, false
}

// fetchSize returns how much the reader should fetch itself for the offsets from one up to another, at most some bytes.
func (a *fetchAhead) fetchSize(from, to int64, most int) int {
	if len(a.parts) > 0 { // take has found a gap
		return a.p.fetchSize(from, a.parts[0].extent.from, stepBytes, aheadBytes)
	}
	return a.p.fetchSize(from, to, a.done, most)
}

// advance notes that the reader has got an extent, and begins more fetches for the offsets up to one.
func (a *fetchAhead) advance(c extent, to int64) {
	a.done += c.size
	a.extents++
	if a.isActive() {
		a.fetchMore(c.next, to)
	}
}

// fetchMore begins fetches for the offsets from one up to another, after those that it has begun.
func (a *fetchAhead) fetchMore(next, to int64) {
	log := a.p.state()
	if log.perBatch == 0 {
		return
	}
	if len(a.parts) == 0 {
		a.truncation = log.truncation
	}
	a.fillGaps(next)
	for from := a.plannedEnd(next, log.perBatch); from < min(to, log.end) && (len(a.parts) == 0 || a.bytes-a.taken < a.most(&log)); {
		part, offset := a.plan(&log, from, min(to, log.end))
		if !a.begin(len(a.parts), part, offset) {
			return
		}
		from = part.next
	}
}

// fetchNext fetches some bytes from an offset on, and reserves their memory until the context ends. There must be no parts. It is
// for one of many readers that take turns. Their fetches wait for memory in the order in which they are probably needed.
func (a *fetchAhead) fetchNext(ctx context.Context, from int64, bytes int) {
	log := a.p.state()
	if from >= log.end {
		return
	}
	bytes = max(bytes, int(log.perBatch*log.perOffset)) // a batch comes whole
	ctx, cancel := context.WithCancel(ctx)
	waiting, hurry := context.WithCancel(ctx)
	part := &prefetch{from: from, next: from, cancel: cancel, hurry: hurry, done: make(chan struct{})}
	a.parts = append(a.parts, part)
	a.truncation = log.truncation
	go func(p *Partition, caching source.Caching) {
		defer close(part.done)
		if p.s.nextRoom.Acquire(waiting, int64(bytes)) == nil {
			context.AfterFunc(ctx, func() { p.s.nextRoom.Release(int64(bytes)) })
		}
		part.extent, part.err = p.readInWindow(ctx, from, bytes, caching)
	}(a.p, a.caching)
}

// begin fetches a part from an offset on, and inserts it at an index. It returns false if there is no memory for it.
func (a *fetchAhead) begin(i int, part *prefetch, offset int64) bool {
	share := int64(1)
	if a.isRaw {
		share = 2
	}
	if !a.p.s.fetchRoom.take(a.bytes, part.bytes, share) {
		return false
	}
	ctx, cancel := context.WithCancel(a.p.s.ctx)
	part.cancel = cancel
	part.done = make(chan struct{})
	go func(p *Partition, caching source.Caching) {
		defer close(part.done)
		part.extent, part.err = p.readMaybeCaching(ctx, offset, int(part.bytes), caching)
	}(a.p, a.caching)
	a.parts = slices.Insert(a.parts, i, part)
	a.bytes += part.bytes
	return true
}

// fillGaps fetches what is missing between the parts that have arrived. If the reader found the gaps, each would cost a round
// trip. next is where the extent before the parts has ended.
func (a *fetchAhead) fillGaps(next int64) {
	for i := 0; i < len(a.parts); i++ {
		part := a.parts[i]
		if !isClosed(part.done) || part.err != nil {
			next = math.MaxInt64
			continue
		}
		if next < part.extent.from {
			gap := &prefetch{from: next, next: next, bytes: int64(a.p.fetchSize(next, part.extent.from, stepBytes, aheadBytes))}
			if !a.begin(i, gap, next) {
				return
			}
			i++
		}
		next = part.extent.next
	}
}

// mostUnread returns how much may be fetched that the reader might never want. It grows faster if round trips are long.
func (a *fetchAhead) mostUnread(log *logState) int64 {
	const near, far = 3, 12
	return a.done * min(near+log.roundTrip.Milliseconds(), far)
}

// most returns how many bytes may be in flight: enough to keep a fast network busy for a round trip, but only what a
// slow one brings in a second. The fetches share it, and each has a time limit.
func (a *fetchAhead) most(log *logState) int64 {
	const fastNetwork = 2e9 // bytes per second
	return min(a.mostUnread(log), 2*aheadBytes+int64(fastNetwork*log.roundTrip.Seconds()), int64(log.perSecond))
}

// plannedEnd returns the offset where the parts probably end. next is where the extent before them has ended. It
// corrects small errors, so that they don't add up to a whole batch.
func (a *fetchAhead) plannedEnd(next int64, perBatch float64) int64 {
	if len(a.parts) == 0 {
		return next
	}
	planned, corrected := a.parts[len(a.parts)-1].next, next
	for _, part := range a.parts {
		corrected += part.next - part.from
	}
	if float64(max(planned-corrected, corrected-planned)) < perBatch/2 {
		return corrected
	}
	return max(planned, next)
}

// plan returns the part for the offsets from one on, and the offset to fetch.
func (a *fetchAhead) plan(log *logState, from, to int64) (part *prefetch, offset int64) {
	batchBytes := log.perBatch * log.perOffset
	const fewest = 3 // parts in flight, unless they would be small
	size := min(max(a.most(log)/fewest, scanBytes), a.mostUnread(log), aheadBytes)
	batches := max(int64(float64(size)/batchBytes), 1)
	span := max(int64(float64(batches)*log.perBatch), 1)
	spare := max(overlap*float64(batches), 1.0/8) // in batches, which differ in size
	part = &prefetch{from: from, next: from + span, bytes: int64((float64(batches) + spare) * batchBytes)}
	offset = from
	cached := a.p.s.cache.find(&a.p.cached, from)
	if cached != nil && (a.caching == source.TakesOldCache || !a.p.mayBeCompacted(cached.fetched)) {
		return &prefetch{from: from, next: cached.next, bytes: max(cached.size, pieceBytes)}, from
	}
	if len(a.parts) > 0 {
		offset = min(from+int64(log.perBatch/2-overlap*float64(span)), to-1)
	}
	if part.next >= to { // a part of a batch would be useless
		part.bytes = min(part.bytes+int64(batchBytes), int64(a.p.fetchSize(offset, to, int64(batchBytes), 2*aheadBytes)))
	}
	return part, offset
}

// dropFirst removes the first part. Its memory counts until the reader asks for the next one.
func (a *fetchAhead) dropFirst() {
	a.freeTaken()
	a.parts[0].cancel()
	a.taken = a.parts[0].bytes
	a.parts[0], a.parts = nil, a.parts[1:]
}

func (a *fetchAhead) freeTaken() {
	if a.taken > 0 {
		a.p.s.fetchRoom.left.Add(a.taken)
		a.bytes, a.taken = a.bytes-a.taken, 0
	}
}

// stop ends the fetches, and frees their extents.
func (a *fetchAhead) stop() {
	for len(a.parts) > 0 {
		a.dropFirst()
	}
	a.freeTaken()
}
