package batch

import (
	"context"
	"runtime/debug"
	"slices"
	"sync"
	"time"
)

// DefaultMaxBytes is the maximum size of a batch's decompressed records for a decoder
// without a budget.
const DefaultMaxBytes = 256 << 20

// Budget limits the memory of all decoders that share it. A decoder that needs more than is
// left waits. A batch that needs more than the whole budget fails with ErrTooLarge. Each
// decoder may use freeBytes without the budget, so batches of the usual size never wait. A
// Budget is safe for concurrent use.
//
// No decoder holds memory while it waits. So each wait ends: the other decoders are either
// decoding, or give their memory back on demand.
type Budget struct {
	size int64
	// first is held by the decoder that is next to get memory. The other ones queue for it.
	// So small batches can't overtake a large one for ever.
	first chan struct{}
	// freed tells the first decoder in the queue that memory was released.
	freed chan struct{}
	// streaming is held by the decoder that has a stream. The window of its codec takes memory beside the budget.
	streaming chan struct{}
	// collecting is held while a decoder decides whether garbage must be collected, and while that runs.
	collecting sync.Mutex

	mu      sync.Mutex
	used    int64
	keepers map[*func()]struct{}
	// garbage is the number of released bytes that the process may still have.
	garbage int64
	// spares are the released buffers that the process may still have.
	spares []spare
}

// freeBytes is the memory that each decoder may use without the budget.
const freeBytes = 1 << 20

// NewBudget returns a budget of this many bytes.
func NewBudget(bytes int64) *Budget {
	return &Budget{
		size: bytes, first: make(chan struct{}, 1), freed: make(chan struct{}, 1), keepers: map[*func()]struct{}{},
		streaming: make(chan struct{}, 1),
	}
}

// Size returns the size of the budget in bytes.
func (b *Budget) Size() int64 { return b.size }

// Used returns the number of bytes that decoders hold.
func (b *Budget) Used() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}

// OnDemand registers a reader that keeps a decoded batch between reads. While other
// decoders wait for memory, yield is called repeatedly. It must not block. It should trim
// the reader's decoder if Decoder.Reclaimable returns true and no read is in progress. The
// returned function removes the registration.
func (b *Budget) OnDemand(yield func()) (remove func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.keepers[&yield] = struct{}{}
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.keepers, &yield)
	}
}

// acquire waits for n bytes, which must not exceed the size of the budget. The caller must
// not hold any. acquire returns only the context's error.
func (b *Budget) acquire(ctx context.Context, n int64) error {
	select {
	case b.first <- struct{}{}:
		defer func() { <-b.first }()
	case <-ctx.Done():
		return ctx.Err()
	}
	const interval = 10 * time.Millisecond // by then, more readers may be able to yield
	for !b.take(n) {
		b.demand()
		select {
		case <-b.freed:
		case <-time.After(interval):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// overdraw takes n bytes, even if fewer are left.
func (b *Budget) overdraw(n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used += n
}

// take takes n bytes and returns true if that many are left.
func (b *Budget) take(n int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.used+n > b.size {
		return false
	}
	b.used += n
	return true
}

// buffer returns a buffer for memory that was acquired. It reuses a released buffer if
// there is one.
func (b *Budget) buffer(size int) []byte {
	if spare := b.takeSpare(size); spare != nil {
		return spare
	}
	b.makeRoom()
	return make([]byte, 0, size)
}

func (b *Budget) takeSpare(size int) (found []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.spares = slices.DeleteFunc(b.spares, func(s spare) bool {
		buf := s.bytes()
		if found == nil && len(buf) == size {
			found, b.garbage = buf[:0], max(b.garbage-int64(size), 0)
			return true
		}
		return buf == nil
	})
	return found
}

// makeRoom is called before memory that was acquired is allocated. If the garbage would exceed the budget, it returns
// that to the system. Collecting it isn't enough, because a larger buffer doesn't fit into its place.
func (b *Budget) makeRoom() {
	b.collecting.Lock()
	defer b.collecting.Unlock()
	b.mu.Lock()
	collect, spares := b.garbage > 0 && b.used+b.garbage > b.size, b.spares
	if collect {
		b.garbage, b.spares = 0, nil
	}
	b.mu.Unlock()
	if !collect {
		return
	}
	debug.FreeOSMemory()
	// A stale pointer can keep a buffer alive, even one in a register of an unrelated goroutine.
	for _, s := range spares {
		dropPages(s.bytes())
	}
}

// release returns n bytes to the budget. buf is their buffer, or nil if the budget didn't provide it.
func (b *Budget) release(n int64, buf []byte) {
	b.mu.Lock()
	b.used, b.garbage = b.used-n, b.garbage+n
	if buf != nil {
		b.spares = append(b.spares, newSpare(buf))
	}
	b.mu.Unlock()
	select {
	case b.freed <- struct{}{}:
	default: // already notified
	}
}

// demand asks readers that keep a decoded batch to release its memory.
func (b *Budget) demand() {
	b.mu.Lock()
	yields := make([]func(), 0, len(b.keepers))
	for yield := range b.keepers {
		yields = append(yields, *yield)
	}
	b.mu.Unlock()
	for _, yield := range yields {
		yield()
	}
}
