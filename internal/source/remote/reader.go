package remote

import (
	"context"
	"errors"
	"math"
	"sync"
	"time"

	"klogfs/batch"
	"klogfs/internal/base/recycle"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/source"
	"klogfs/logstore/format"
	"klogfs/logstore/view"
)

// idleTime is how long a reader that pauses keeps its extents.
const idleTime = 5 * time.Second

// reader reads a Text at any position. It implements textfile.Stream. Its methods must be called one after the other.
type reader struct {
	text *Text
	// begun is set by the first read.
	begun bool
	// end is that of the stream.
	end int64

	// mu keeps idle from freeing the stream while it is used.
	mu     sync.Mutex
	stream stream
	idle   *time.Timer
}

// SizeContext implements textfile.Stream.
func (r *reader) SizeContext(ctx context.Context) (int64, error) {
	x := r.text.index.Load()
	end := x.only.To
	if log := x.p.state(); r.text.lookedUp.Load().isCurrent(log) {
		end = log.end
	} else if end > log.end {
		var err error
		if end, err = x.p.readableEnd(ctx, 0); err != nil {
			return 0, err
		}
	}
	err := x.measure(ctx, min(end, x.only.To), math.MaxInt64)
	known, _ := x.measured()
	return known.pos, err
}

// ReadContext implements textfile.Stream.
func (r *reader) ReadContext(ctx context.Context, pos int64, size int) (*view.Bytes, error) {
	x := r.text.index.Load()
	beginsWithin := !r.begun && pos > 0
	if beginsWithin {
		if err := x.confirmNumbering(ctx); err != nil {
			return nil, err
		}
	}
	r.begun = true
	b, err := r.read(ctx, pos, size)
	if err == nil && beginsWithin {
		if err := x.confirmNoAborted(); err != nil {
			r.begun = false
			r.putBack(b)
			return nil, err
		}
	}
	if h := x.p.history.Load(); h != nil {
		h.noteShown(x)
	}
	// The kernel may take a short read for the end of the file. So only damage, which lasts, waits for the next read.
	if err != nil && (len(b.B) == 0 || !batch.IsCorruption(err)) {
		r.putBack(b)
		return nil, err
	}
	return b, nil
}

// SetEnd implements textfile.Stream.
func (r *reader) SetEnd(offset int64) { r.end = offset }

// putBack keeps the text of a failed read for the next attempt.
func (r *reader) putBack(b *view.Bytes) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stream.text = append(r.stream.text[:0], b.B...)
	b.Release()
}

// read returns the text from a position up to the size, the end or an error.
func (r *reader) read(ctx context.Context, pos int64, size int) (b *view.Bytes, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s, n := r.seek(pos), 0
	b, s.skipBelow = view.NewBytes(size), pos
	s.end = r.end
	for more := true; more && n < size; {
		if unread := s.at.pos - pos - int64(n); unread > 0 {
			n += copy(b.B[n:], s.text[int64(len(s.text))-unread:])
		} else {
			more, err = s.step(ctx, int(min(int64(size-n)-unread, scanBytes)))
		}
	}
	b.B = b.B[:n]
	r.idle.Reset(idleTime)
	return b, err
}

// seek returns the stream, at or before a position. The caller must hold mu.
func (r *reader) seek(pos int64) *stream {
	s, x := &r.stream, r.text.index.Load()
	if s.x != nil && pos >= s.at.pos-int64(len(s.text)) && pos <= s.at.pos {
		return s
	}
	if r.idle == nil {
		r.idle = time.AfterFunc(idleTime, r.freeIfIdle)
	}
	if at, truncation := x.search(pos); s.x == nil || pos < s.at.pos || at.pos > s.at.pos {
		s.free()
		*s = stream{x: x, text: s.text[:0], at: at, truncation: truncation}
	}
	return s
}

// freeIfIdle frees the extents, so that other readers can fetch ahead.
func (r *reader) freeIfIdle() {
	if r.mu.TryLock() {
		defer r.mu.Unlock()
		r.stream.free()
	}
}

// Close implements textfile.Stream.
func (r *reader) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.idle != nil {
		r.idle.Stop()
	}
	r.stream.free()
	recycle.Put(r.stream.text)
	r.stream.text = nil
}

// Follower waits for new records of a partition and returns them as text. Each byte is returned to one caller.
type Follower struct {
	// turn is full during a read.
	turn chan struct{}
	r    reader
	pos  int64
}

// Follow returns a follower that starts after the last readable record.
func (p *Partition) Follow(ctx context.Context, f format.Format) (source.Follower, error) {
	_, end, err := p.Bounds(ctx)
	if err != nil {
		return nil, err
	}
	text := &Text{p: p}
	text.index.Store(p.newIndex(p.Formatter(f), view.Everything(), end))
	return &Follower{turn: make(chan struct{}, 1), r: reader{text: text, end: math.MaxInt64}}, nil
}

// Close closes the follower. No read may be in progress.
func (f *Follower) Close() { f.r.Close() }

// ReadText waits until there is text, and returns at most size bytes of it. If ctx is already done, it returns the text
// that is there, without waiting for more.
func (f *Follower) ReadText(ctx context.Context, size int) ([]byte, *view.Bytes, error) {
	reading := ctx
	if ctx.Err() != nil {
		var cancel context.CancelFunc
		reading, cancel = context.WithTimeout(context.WithoutCancel(ctx), timelimit.Of(topicPatience))
		defer cancel()
	}
	select {
	case f.turn <- struct{}{}:
		defer func() { <-f.turn }()
	case <-reading.Done():
		return nil, nil, ctx.Err()
	}
	for {
		b, err := f.r.read(reading, f.pos, size)
		if len(b.B) > 0 {
			f.pos += int64(len(b.B))
			return b.B, b, nil
		}
		b.Release()
		if ctx.Err() != nil && (err == nil || errors.Is(err, source.ErrTimeout)) {
			return nil, nil, ctx.Err()
		}
		if err == nil {
			err = f.poll(ctx)
		}
		if err != nil {
			return nil, nil, err
		}
	}
}

// poll waits a while for the next extent.
func (f *Follower) poll(ctx context.Context) error {
	f.r.mu.Lock()
	defer f.r.mu.Unlock()
	s := &f.r.stream
	s.text = nil // all of it was read, and a follower that waits should not keep memory
	c, err := s.x.p.fetch(ctx, s.at.offset, scanBytes, awaitNew)
	s.free()
	s.extent, s.fetched = c, fetchAhead{}
	return err
}
