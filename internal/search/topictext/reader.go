package topictext

import (
	"context"
	"sync/atomic"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/source"
	"klogfs/logstore/textfile"
	"klogfs/logstore/view"
)

// A Reader is an open file with a Text. It is safe for concurrent use.
type Reader struct {
	*Text
	// isMisled is set if the program may take the estimate for the length.
	isMisled atomic.Bool

	// stops is set if a read at the end takes no snapshot.
	stops atomic.Bool
	// The text's mu guards these. next is where the last read has ended.
	next int64
	// hasJumped is set once a read has begun elsewhere.
	hasJumped bool
	// lastLargeRead is when a read has ended that may be a part of a larger one.
	lastLargeRead time.Time
}

// Open opens the text, which then has all records that exist now. It returns fs.ErrClosed if all its readers were closed.
func (t *Text) Open(ctx context.Context) (*Reader, error) {
	if err := t.open(ctx); err != nil {
		return nil, err
	}
	return &Reader{Text: t}, nil
}

// Close closes the reader. It waits for a read in progress.
func (r *Reader) Close() { r.close() }

// SetUpperHalf is like that of a textfile.Reader, but no position can count from the end.
func (r *Reader) SetUpperHalf(u textfile.UpperHalf) { r.isMisled.Store(u != textfile.FromStart) }

// StopAtKnownEnd is like that of a textfile.Reader. Each size is a snapshot, so the end moves on by itself.
func (r *Reader) StopAtKnownEnd(stops bool) { r.stops.Store(stops) }

// ReadText is like that of a source.TextReader. A canceled read doesn't affect later ones.
func (r *Reader) ReadText(ctx context.Context, pos int64, size int) ([]byte, *view.Bytes, error) {
	return source.TextOf(r.readAt(ctx, pos, size, false))
}

// ReadPages is like ReadText, for reads with which the kernel fills its page cache.
func (r *Reader) ReadPages(ctx context.Context, pos int64, size int) ([]byte, *view.Bytes, error) {
	return source.TextOf(r.readAt(ctx, pos, size, true))
}

func (r *Reader) readAt(ctx context.Context, pos int64, size int, pages bool) (*view.Bytes, error) {
	if err := r.lockInTurn(ctx, pos); err != nil {
		return nil, err
	}
	defer r.unlock()
	defer r.stopWhenIdle()
	if err := r.checkRead(ctx, pos, size); err != nil {
		return nil, err
	}
	b := view.NewBytes(size)
	n, err := r.readInto(ctx, b.B, pos, pages)
	if err != nil {
		b.Release()
		r.forgetFailure(ctx)
		return nil, err
	}
	b.B = b.B[:n]
	r.next = pos + int64(n)
	if n >= mostPiece {
		r.lastLargeRead = time.Now()
	}
	return b, nil
}

// lockInTurn locks the text for a read. One that is far ahead waits as long as large reads move towards it. Each thread of DuckDB reads its
// own 16 MiB, so the text for the first ones would leave the cache while it is merged for the last one, and would be merged again.
func (r *Reader) lockInTurn(ctx context.Context, pos int64) error {
	const patience = 50 * time.Millisecond
	var end int64
	var moved time.Time
	for {
		if err := r.lock(ctx); err != nil {
			return err
		}
		if r.index.end != end {
			end, moved = r.index.end, time.Now()
		}
		if pos-end <= leastSpacing || time.Since(r.lastLargeRead) > patience || time.Since(moved) > patience {
			return nil
		}
		r.unlock()
		if err := timelimit.Sleep(ctx, time.Millisecond); err != nil {
			return err
		}
	}
}

// forgetFailure is called when a reader gets an error, so that its next read tries again.
func (t *Text) forgetFailure(ctx context.Context) {
	if ctx.Err() == nil {
		t.stopMerge()
	}
}

// checkRead returns an error if a read must not begin.
func (r *Reader) checkRead(ctx context.Context, pos int64, size int) error {
	if r.first.Deleted() {
		return errDeleted
	}
	skipped := pos - r.index.end
	isFar := skipped > leastSpacing // the kernel reads ahead, in any order
	if r.isMisled.Load() && r.size.wasEstimated() {
		if isFar && pos >= r.size.estimate/2 || pos+int64(size) >= r.size.estimate {
			return ErrTooLarge
		}
	}
	if !isFar {
		return nil
	}
	return r.checkJump(ctx, skipped)
}

// readInto fills dest, unless the text ends. Only a program that reads on gets the text before an error: others wouldn't notice it.
func (r *Reader) readInto(ctx context.Context, dest []byte, pos int64, pages bool) (n int, err error) {
	readsOn := !pages && pos == r.next
	r.hasJumped = r.hasJumped || !readsOn
	if pages || r.stops.Load() { // pages must agree with the size that the kernel has
		n, err = r.fill(ctx, dest, pos)
	} else {
		n, err = r.fillOrRefresh(ctx, dest, pos)
	}
	end := pos + int64(len(dest))
	switch {
	case err != nil && (n == 0 || !readsOn || ctx.Err() != nil):
		return 0, err
	case !r.hasJumped:
		if !r.size.isTold { // DuckDB reads the first 32 MiB twice
			r.dropBefore(pos)
		}
	case end > r.size.shortAt && pos < r.size.overstated: // its position has come from a size that was too large
		return 0, errChanged
	case pages && pos > r.index.end && r.size.wasEstimated():
		// The kernel takes the first short answer for the end of the file, and may get the answers in any order.
		clear(dest)
		return len(dest), nil
	}
	return n, nil
}

// fillOrRefresh is like fill, but takes a snapshot if it begins at the end.
func (r *Reader) fillOrRefresh(ctx context.Context, dest []byte, pos int64) (int, error) {
	n, err := r.fill(ctx, dest, pos)
	if n > 0 || err != nil {
		return n, err
	}
	if err := r.refresh(ctx, false); err != nil {
		return 0, err
	}
	return r.fill(ctx, dest, pos)
}
