package blocks

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"klogfs/internal/bucket/format"
)

// The limits of requests, in stored bytes. A small request counts as leastWeight, which limits their number.
const (
	longestRequest    = 4 << 20
	leastWeight       = 512 << 10
	mostInFlight      = 24 << 20
	mostAheadInFlight = 16 << 20
)

// A download is a block on its way. Its result is set when done is closed.
type download struct {
	block  format.Block
	done   chan struct{}
	stored []byte
	err    error
}

func (d *download) wait(ctx context.Context) ([]byte, error) {
	select {
	case <-d.done:
		return d.stored, d.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// A request downloads blocks that follow each other in an object.
type request []*download

func (q request) length() int64 {
	last := &q[len(q)-1].block
	return last.Position + last.Length - q[0].block.Position
}

func (q request) canTake(b *format.Block) bool {
	first := &q[0].block
	return b.Object == first.Object && b.Position == first.Position+q.length() && q.length()+b.Length <= longestRequest
}

// Fetch brings blocks into the cache, with few requests that run in parallel. It is of use only for as many blocks as the
// cache can hold.
func (r *Reader) Fetch(ctx context.Context, blocks []format.Block) error {
	for _, d := range r.start(blocks, false) {
		if d == nil {
			continue
		}
		if _, err := d.wait(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Prefetch is like Fetch, but doesn't wait, and leaves room for the requests of callers who do.
func (r *Reader) Prefetch(blocks []format.Block) { r.start(blocks, true) }

// start returns the download of each block, or nil for one that is cached.
func (r *Reader) start(blocks []format.Block, isAhead bool) []*download {
	all := make([]*download, len(blocks))
	var added []*download
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, b := range blocks {
		all[i] = r.downloads[b]
		if all[i] == nil && !r.isCached(b) {
			all[i] = r.newDownload(b)
			added = append(added, all[i])
		}
	}
	if len(added) > 0 {
		go r.send(added, isAhead, r.outage)
	}
	return all
}

// newDownload notes a download that the caller will send. The caller must hold mu.
func (r *Reader) newDownload(b format.Block) *download {
	d := &download{block: b, done: make(chan struct{})}
	r.downloads[b] = d
	return d
}

// isCached reports whether a block can be had without a request. The caller must hold mu.
func (r *Reader) isCached(b format.Block) bool {
	_, isStored := r.stored.Get(b)
	if isStored || r.spill.has(b) {
		return true
	}
	_, isDecoded := r.contents.Get(b)
	return isDecoded
}

// storedBytes returns a verified block as the bucket has it.
func (r *Reader) storedBytes(ctx context.Context, b format.Block) ([]byte, error) {
	r.mu.Lock()
	if s, found := r.stored.Get(b); found {
		r.mu.Unlock()
		return s.bytes, nil
	}
	if file, position := r.spill.find(b); file != nil {
		r.mu.Unlock()
		stored := make([]byte, b.Length)
		if _, err := file.ReadAt(stored, position); err == nil && b.Verify(stored) == nil {
			return stored, nil
		}
		r.mu.Lock() // a later block has taken its place, or the disk has failed
	}
	d := r.downloads[b]
	if d == nil {
		d = r.newDownload(b)
		go r.send([]*download{d}, false, r.outage)
	}
	r.mu.Unlock()
	return d.wait(ctx)
}

// join returns the requests for some downloads. Objects keep the order in which they are first needed.
func join(downloads []*download) (requests []request) {
	rank := map[string]int{}
	for i, d := range slices.Backward(downloads) {
		rank[d.block.Object] = i
	}
	slices.SortFunc(downloads, func(a, b *download) int {
		return cmp.Or(cmp.Compare(rank[a.block.Object], rank[b.block.Object]), cmp.Compare(a.block.Position, b.block.Position))
	})
	for _, d := range downloads {
		last := len(requests) - 1
		if last >= 0 && requests[last].canTake(&d.block) {
			requests[last] = append(requests[last], d)
		} else {
			requests = append(requests, request{d})
		}
	}
	return requests
}

// send makes the requests for some downloads, as soon as there is room. known is the last outage before they were wanted.
func (r *Reader) send(downloads []*download, isAhead bool, known *opaqueError) {
	for _, q := range join(downloads) {
		if err := r.lastingOutage(q); err != nil {
			r.finish(q, err)
			continue
		}
		release, err := r.awaitRoom(q, isAhead)
		if err != nil {
			r.finish(q, err)
			continue
		}
		go func() {
			defer release()
			err := r.outageAfter(known)
			if err == nil {
				err = r.download(q)
				r.noteOutage(err)
			}
			r.finish(q, err)
		}()
	}
}

func (r *Reader) awaitRoom(q request, isAhead bool) (release func(), err error) {
	weight := min(max(q.length(), leastWeight), mostAheadInFlight)
	var aheadWeight int64
	if isAhead {
		aheadWeight = weight
		if err := r.aheadInFlight.Acquire(r.ctx, aheadWeight); err != nil {
			return nil, err
		}
	}
	release = func() {
		r.inFlight.Release(weight)
		r.aheadInFlight.Release(aheadWeight)
	}
	return release, r.inFlight.Acquire(r.ctx, weight) // only Close makes it fail
}

// finish ends the downloads of a request. Those without bytes get the error.
func (r *Reader) finish(q request, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, d := range q {
		if d.stored != nil {
			r.keep(d.block, d.stored)
		} else if d.err == nil {
			d.err = err
		}
		if !r.keepDamage || !errors.Is(d.err, format.ErrDamaged) {
			delete(r.downloads, d.block)
		}
		close(d.done)
	}
}
