package remote

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"klogfs/batch"
	"klogfs/internal/base/recycle"
	"klogfs/internal/kafka/cluster"
)

// pieceBytes is the size from which an extent is split for the cache, so that finding a record reads little.
const pieceBytes = 256 << 10

// An extent has all records of a log that readers see from one offset up to, but not including, another.
type extent struct {
	from, next int64
	// batches are complete batches with valid headers, without control batches and those of aborted transactions.
	batches []byte
	// size is how many bytes of the log it stands for. count is how many batches these were when it was fetched.
	size    int64
	count   int
	fetched time.Time
	// abortedEnd is the offset after the last aborted batch of its fetch, or 0.
	abortedEnd int64
	// toldEnds is set if its fetch has told all that Bounds would.
	toldEnds bool
	// gapEnd is the offset after the last one of its fetch that may have no record, or 0.
	gapEnd int64
	// lease is for the memory of batches. All parts of an extent have the same.
	lease *lease
}

// newExtent returns the extent in the answer to a fetch of an offset, and the header of its last batch. It
// changes the answer's bytes. If a header is invalid, it returns an error and the extent before it.
func newExtent(offset int64, f cluster.Fetched) (c extent, last batch.Header, err error) {
	c = extent{from: offset, next: offset, batches: f.Batches[:0], fetched: time.Now(), lease: newLease(f.Recycle)}
	slices.SortFunc(f.Aborted, func(a, b cluster.Aborted) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	aborting := map[int64]bool{} // by producer ID
	for rest := f.Batches; len(rest) > 0; {
		h, err := batch.ParseHeader(rest)
		if errors.Is(err, batch.ErrTruncated) || h.Size() > len(rest) {
			break
		}
		if err != nil {
			return c, last, &batch.CorruptionError{Segment: -1, Cause: err}
		}
		for ; len(f.Aborted) > 0 && f.Aborted[0].FirstOffset <= h.LastOffset(); f.Aborted = f.Aborted[1:] {
			aborting[f.Aborted[0].ProducerID] = true
		}
		switch n := len(c.batches); {
		case h.Attributes.Control():
			delete(aborting, h.ProducerID)
		case h.Attributes.Transactional() && aborting[h.ProducerID]:
			c.abortedEnd = h.NextOffset()
		case h.Magic == batch.Magic && h.Count == 0:
		case n == int(c.size): // nothing was left out, so the batch is in its place
			c.batches = c.batches[:n+h.Size()]
		default:
			c.batches = append(c.batches, rest[:h.Size()]...)
		}
		c.gapEnd = max(c.gapEnd, h.GapEnd(c.next))
		if c.size == 0 && h.Magic == batch.Magic {
			c.from = min(c.from, h.BaseOffset)
		}
		c.next, c.size, last, rest = max(c.next, h.NextOffset()), c.size+int64(h.Size()), h, rest[h.Size():]
		c.count++
	}
	return c, last, nil
}

func (c extent) has(offset int64) bool { return offset >= c.from && offset < c.next }

// isIntact reports whether all headers and checksums are valid.
func (c extent) isIntact() bool {
	size := 0
	for h, b := range batch.All(c.batches) {
		if h.Magic == batch.Magic && !batch.VerifyCRC(b, h) {
			return false
		}
		size += len(b)
	}
	return size == len(c.batches)
}

// pieces splits the extent between batches.
func (c extent) pieces() []extent {
	var pieces []extent
	for more := true; more; more = len(c.batches) > 0 {
		var first extent
		first, c = c.cut(pieceBytes)
		pieces = append(pieces, first)
	}
	return pieces
}

// cut splits the extent after the batch with which it reaches a size. The rest may have no offsets.
func (c extent) cut(size int) (first, rest extent) {
	first, rest = c, extent{from: c.next, next: c.next, fetched: c.fetched, gapEnd: c.gapEnd}
	n := 0
	for h, b := range batch.All(c.batches) {
		if n += len(b); n >= size && n < len(c.batches) && h.NextOffset() > c.from && h.NextOffset() < c.next {
			first.next, first.batches, first.size = h.NextOffset(), c.batches[:n], int64(n)
			rest.from, rest.batches, rest.size = h.NextOffset(), c.batches[n:], c.size-int64(n)
			rest.lease = c.lease // an empty rest must not keep the memory of the fetch
			break
		}
	}
	return first, rest
}

// since returns the extent from one of its offsets on.
func (c extent) since(offset int64) extent {
	for h, b := range batch.All(c.batches) {
		if h.LastOffset() >= offset {
			break
		}
		c.batches, c.size = c.batches[len(b):], c.size-int64(len(b))
	}
	c.from = offset
	return c
}

// detach returns a copy with memory of its own, and releases the lease.
func (c extent) detach() extent {
	defer c.lease.release()
	own := recycle.Clone(c.batches)
	c.batches = own
	c.lease = newLease(func() { recycle.Put(own) })
	return c
}
