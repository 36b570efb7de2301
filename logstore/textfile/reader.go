package textfile

import (
	"context"
	"io/fs"
	"math"
	"sync/atomic"

	"klogfs/logstore/locks"
	"klogfs/logstore/partition"
	"klogfs/logstore/view"
)

// Reader is an open file with a Text. It is safe for concurrent use.
type Reader struct {
	view Text
	// text reads it from the start.
	text Stream

	// size is nil before the file is used.
	size atomic.Pointer[announced]
	// upperHalf is an UpperHalf.
	upperHalf atomic.Int32
	// end is the offset at which reads stop.
	end atomic.Int64

	// mu is held during a call. It guards the fields below.
	mu     locks.Turn[locks.TextFileMu]
	closed bool
	isNew  bool  // whether the current call has set the size
	tail   *tail // nil if the size is exact
	// last is the last read, and read is how far the text was read from its start.
	last request
	read int64
	kept kept
}

// announced is the size when the file was first used.
type announced struct {
	view.Size
	truncation *partition.Truncation // the last one of the log at that time
}

// request is a read that returned text.
type request struct {
	pos, end int64
	fromEnd  bool // whether its positions count from the end
	back     bool // whether the program read backwards
}

// near is how far requests can be apart that belong to one read of a program. The kernel divides large
// reads, and may change the order of the parts.
const near = 1 << 20

// OpenText opens a text as a file.
func OpenText(v Text) *Reader {
	r := &Reader{view: v, text: v.Open(), mu: locks.NewTurn[locks.TextFileMu]()}
	r.StopAtKnownEnd(false)
	return r
}

// StopAtKnownEnd makes reads end after the records that the log is known to have now, or else lets them go on.
func (r *Reader) StopAtKnownEnd(stops bool) {
	end := int64(math.MaxInt64)
	if stops {
		end = r.view.EndOffset()
	}
	r.end.Store(end)
}

// End returns the offset at which reads end.
func (r *Reader) End() int64 { return r.end.Load() }

// Again opens the same file again. Positions have the same meaning for both readers.
func (r *Reader) Again() *Reader {
	again := OpenText(r.view)
	if size := r.size.Load(); size != nil && !size.Exact {
		again.size.Store(size)
	}
	return again
}

// Close closes the reader. It waits for a read in progress.
func (r *Reader) Close() {
	_ = r.mu.Lock(context.Background()) // can't be canceled
	defer r.mu.Unlock()
	r.closed = true
	r.text.Close()
	if r.tail != nil {
		r.tail.close()
	}
}

// lock locks mu. At the first call, it sets the size.
func (r *Reader) lock(ctx context.Context) error {
	if err := r.mu.Lock(ctx); err != nil {
		return err
	}
	if r.closed {
		r.mu.Unlock()
		return fs.ErrClosed
	}
	if r.isNew = r.size.Load() == nil; r.isNew {
		truncation := r.view.LastTruncation()
		size, err := r.view.Announce(ctx)
		if err != nil {
			r.mu.Unlock()
			return err
		}
		r.size.Store(&announced{size, truncation})
	}
	if size := r.size.Load(); !size.Exact && r.tail == nil {
		r.tail = newTail(r.view, size)
	}
	return nil
}

// SizeContext returns the size of the file.
func (r *Reader) SizeContext(ctx context.Context) (int64, error) {
	if err := r.lock(ctx); err != nil {
		return 0, err
	}
	defer r.mu.Unlock()
	if r.isNew { // asking a cluster again would take a round trip
		return r.size.Load().Bytes, nil
	}
	if r.tail == nil {
		return r.text.SizeContext(ctx)
	}
	return r.tail.end(ctx)
}

// ReadContext returns size bytes from a position, or fewer if the text ends. A canceled read doesn't affect
// later ones.
func (r *Reader) ReadContext(ctx context.Context, pos int64, size int) (*view.Bytes, error) {
	return r.readAt(ctx, pos, size, false)
}

// ReadPages is like ReadContext, for reads with which the kernel fills its page cache.
func (r *Reader) ReadPages(ctx context.Context, pos int64, size int) (*view.Bytes, error) {
	return r.readAt(ctx, pos, size, true)
}

func (r *Reader) readAt(ctx context.Context, pos int64, size int, pages bool) (*view.Bytes, error) {
	if err := r.lock(ctx); err != nil {
		return nil, err
	}
	defer r.mu.Unlock()
	r.text.SetEnd(r.end.Load())
	if r.tail != nil {
		r.tail.last.text.SetEnd(r.end.Load())
	}
	back := pos+int64(size) == r.last.pos && r.last.pos < r.last.end
	fromEnd := r.tail != nil && pos >= max(r.size.Load().Bytes/2, r.read)
	if back || !r.last.back && pos > r.last.pos && pos <= r.last.end+near {
		fromEnd = r.last.fromEnd
	}
	switch UpperHalf(r.upperHalf.Load()) {
	case FromEnd:
	case FromStart:
		fromEnd = false
	case Refused:
		if fromEnd {
			return nil, ErrEstimated
		}
	}
	b, err := r.readFrom(ctx, pos, size, fromEnd, back, pages)
	if err == nil && len(b.B) > 0 {
		r.last = request{pos, pos + int64(len(b.B)), fromEnd, back}
		if !fromEnd {
			r.read = max(r.read, r.last.end)
		}
	}
	return b, err
}

// readFrom returns text from a position that counts from the start or from the end. back is set if the
// program reads backwards.
func (r *Reader) readFrom(ctx context.Context, pos int64, size int, fromEnd, back, pages bool) (*view.Bytes, error) {
	switch {
	case back:
		return r.readBack(ctx, pos, size, fromEnd)
	case fromEnd:
		return r.tail.read(ctx, pos, size, pages)
	}
	b, err := r.text.ReadContext(ctx, pos, size)
	if err == nil && len(b.B) == 0 && r.tail != nil && pages {
		return r.fillAfterEnd(ctx, pos, size, b)
	}
	return b, err
}

// fillAfterEnd returns zeros if a position is after the end of the text.
//
// The kernel takes the first short answer for the end of the file, and it may get the answers in any order.
// If the first one was for a position after the end, programs would see zeros between the text and that
// position.
func (r *Reader) fillAfterEnd(ctx context.Context, pos int64, size int, empty *view.Bytes) (*view.Bytes, error) {
	end, err := r.text.SizeContext(ctx)
	if err == nil && pos <= end {
		return empty, nil
	}
	empty.Release()
	if err != nil {
		return nil, err
	}
	zeros := view.NewBytes(size)
	clear(zeros.B)
	return zeros, nil
}
