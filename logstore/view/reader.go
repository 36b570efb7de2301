package view

import (
	"context"
	"errors"
	"io"
	"math"
	"time"

	"klogfs/logstore/locks"
)

// Reader reads a view at any position. If reads are sequential, it decodes the text for the next
// ones in the background. It is safe for concurrent use.
type Reader struct {
	view *View

	// mu is held during a read. It guards next and ahead.
	mu locks.Turn[locks.ReaderMu]
	// next is the position after the last read, −1 after an error.
	next  int64
	ahead readAhead

	// streaming is held while the stream is used. Only the goroutine of ahead uses it between two reads.
	streaming locks.Turn[locks.ReaderStreaming]
	stream    stream

	// ctx is canceled by Close, to stop reading ahead.
	ctx    context.Context
	cancel context.CancelFunc
	// unregister ends the calls of stream.freeMemory.
	unregister func()
	// idle calls stream.freeAhead some time after the stream was last used.
	idle *time.Timer
}

// idleTime is how long a reader keeps text that was decoded ahead.
const idleTime = time.Second

// Open returns a reader of the view. Positions in the view don't change until it is closed.
func (v *View) Open() *Reader {
	v.countReaders(1)
	r := &Reader{view: v, next: -1, mu: locks.NewTurn[locks.ReaderMu](), streaming: locks.NewTurn[locks.ReaderStreaming]()}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.stream.view = v
	r.SetEnd(math.MaxInt64)
	r.unregister = v.views.Log.Shared.Segments.Budget.OnDemand(func() { r.ifIdle(r.stream.freeMemory) })
	r.idle = time.AfterFunc(idleTime, func() { r.ifIdle(r.stream.freeAhead) })
	return r
}

// ifIdle calls free, which frees memory of the stream, unless the stream is in use.
func (r *Reader) ifIdle(free func()) {
	if r.streaming.TryLock() {
		defer r.streaming.Unlock()
		free()
	}
}

// SizeContext returns the current length of the view in bytes.
func (r *Reader) SizeContext(ctx context.Context) (int64, error) { return r.view.SizeContext(ctx) }

// SetEnd makes the text seem to end before the first batch at or after an offset. A read that begins later ends with its batch.
func (r *Reader) SetEnd(offset int64) { r.stream.end.Store(offset) }

// Close closes the reader. It waits for a read in progress.
func (r *Reader) Close() {
	r.cancel()
	r.unregister()
	_ = r.mu.Lock(context.Background()) // can't be canceled
	defer r.mu.Unlock()
	_ = r.ahead.stop(context.Background())
	r.idle.Stop()
	_ = r.streaming.Lock(context.Background())
	defer r.streaming.Unlock()
	r.stream.close()
	r.view.countReaders(-1)
}

// Read returns size bytes of the text at a position. It returns fewer bytes only at the end of the
// text, and no bytes and no error after it. At the position where the text of a damaged batch would
// be, it returns a *batch.CorruptionError.
func (r *Reader) Read(pos int64, size int) (*Bytes, error) {
	return r.ReadContext(context.Background(), pos, size)
}

// ReadContext is like Read, but can be canceled. A canceled read doesn't affect later ones.
func (r *Reader) ReadContext(ctx context.Context, pos int64, size int) (*Bytes, error) {
	if err := r.mu.Lock(ctx); err != nil {
		return nil, err
	}
	defer r.mu.Unlock()
	sequential := pos == r.next
	if !sequential {
		if err := r.seek(ctx, pos); err != nil {
			return nil, err
		}
	}
	r.ahead.size.Store(max(r.ahead.size.Load(), int64(size)))
	b, err := r.read(ctx, size)
	if err != nil {
		if !isCanceled(ctx, err) && !errors.Is(err, errRecordGone) {
			r.next = -1
		}
		return nil, err
	}
	if err := r.view.confirmPassed(ctx); err != nil {
		r.ahead.copy(nil, b) // after a canceled read, the next one needs the text
		return nil, err
	}
	if w := r.view.views.watch.Load(); w != nil {
		w.noteRead(r.view.format)
	}
	r.next = pos + int64(len(b.B))
	if sequential && len(b.B) == size && r.ahead.results == nil {
		r.ahead.start(r.ctx, r.fill)
	}
	return b, nil
}

// seek sets the position of the next read.
func (r *Reader) seek(ctx context.Context, pos int64) error {
	r.next = -1
	if err := r.ahead.stop(ctx); err != nil {
		return err
	}
	r.ahead.size.Store(0)
	if err := r.streaming.Lock(ctx); err != nil {
		return err
	}
	defer r.streaming.Unlock()
	r.stream.seek(pos)
	r.next = pos
	return nil
}

// read returns size bytes: those that were read ahead, and the next ones of the stream.
func (r *Reader) read(ctx context.Context, size int) (*Bytes, error) {
	ahead, err := r.ahead.take(ctx)
	if err != nil || ahead != nil && len(ahead.B) == size {
		return ahead, err
	}
	b, n := NewBytes(size), 0
	for ahead != nil && err == nil {
		if n += r.ahead.copy(b.B[n:], ahead); n == size {
			return b, nil
		}
		ahead, err = r.ahead.take(ctx)
	}
	if err == nil {
		var more int
		more, err = r.fill(ctx, b.B[n:], n > 0)
		n += more
	}
	b.B = b.B[:n]
	if err != nil {
		r.ahead.copy(nil, b) // after a canceled read, the next one needs the text
		return nil, err
	}
	return b, nil
}

// fill fills b with the next bytes of the stream. It returns fewer at the end of the text. See stream.read for
// errors.
func (r *Reader) fill(ctx context.Context, b []byte, hasText bool) (int, error) {
	if err := r.streaming.Lock(ctx); err != nil {
		return 0, err
	}
	defer r.streaming.Unlock()
	n, err := r.stream.read(ctx, b, hasText)
	r.idle.Reset(idleTime)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return n, err
}
