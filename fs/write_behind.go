package fs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"klogfs/logstore"
	"klogfs/logstore/produce"
)

const (
	// The lines that wait for those in flight have up to leastBehind bytes at first, and up to mostBehind if the cluster is
	// fast. They are produced together, within one time limit.
	leastBehind, mostBehind = 128 << 10, 3 << 20
	// behindLinger is how long a few lines wait for more, as with linger.ms of Kafka's producer.
	behindLinger = 5 * time.Millisecond
)

// writeBehind takes lines at once, and produces them in the background. It stops at the first error, so that no later
// lines follow a gap. All later calls return that error.
type writeBehind struct {
	// produce stores lines, and returns how many bytes of them it has taken. Only one call runs at a time.
	produce func(lines []byte) (int, error)
	// report logs the error at once, because the file may stay open for long.
	report func(error)
	// hurry ends the wait for more lines.
	hurry chan struct{}
	// lines is how many are stored. Only run uses it.
	lines int64

	mu     sync.Mutex
	memory memoryShare
	// waiting is what comes after the lines in flight. Of the taken bytes, stored are done.
	waiting       []byte
	taken, stored int64
	// room is how many bytes may wait.
	room int
	err  error
	// closing is set when the mount ends.
	closing bool
	// progress is closed when lines leave waiting, or are stored. It is nil while no goroutine runs.
	progress chan struct{}
}

// write takes all of b, or returns an error. Without memory to keep it, it waits until b is stored.
func (w *writeBehind) write(ctx context.Context, b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.await(ctx, func() bool { return len(w.waiting) == 0 || len(w.waiting)+len(b) <= w.room }); err != nil {
		return 0, err
	}
	if w.closing {
		return 0, logstore.ErrClosed
	}
	if w.waiting == nil {
		w.waiting = (*behindBuffers.Get().(*[]byte))[:0]
	}
	w.waiting, w.taken = append(w.waiting, b...), w.taken+int64(len(b))
	if w.progress == nil {
		w.progress = make(chan struct{})
		go w.run()
	}
	if len(w.waiting) >= min(w.room, optimalIO) {
		w.endLinger()
	}
	if w.memory.Hold(int(w.taken-w.stored)) != nil {
		_ = w.awaitStored(ctx) // b is taken, so the next call returns the error
	}
	return len(b), nil
}

var behindBuffers = sync.Pool{New: func() any { return new([]byte) }}

// wait returns when all that was written before the call is stored, except for an unfinished line.
func (w *writeBehind) wait(ctx context.Context) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.awaitStored(ctx)
}

// refuseMore makes later writes fail.
func (w *writeBehind) refuseMore() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closing = true
}

func (w *writeBehind) awaitStored(ctx context.Context) error {
	taken := w.taken
	return w.await(ctx, func() bool { return w.stored >= taken })
}

// await waits for a condition. The caller must hold mu.
func (w *writeBehind) await(ctx context.Context, done func() bool) error {
	for w.err == nil && !done() {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		progress := w.progress
		w.endLinger()
		w.mu.Unlock()
		select {
		case <-progress:
		case <-ctx.Done():
		}
		w.mu.Lock()
	}
	return w.err
}

func (w *writeBehind) endLinger() {
	select {
	case w.hurry <- struct{}{}:
	default:
	}
}

// run produces lines until none wait.
func (w *writeBehind) run() {
	for more := true; more; {
		select {
		case <-w.hurry:
		case <-time.After(behindLinger):
		}
		w.mu.Lock()
		lines := w.waiting
		w.waiting = nil
		w.notify(true)
		w.mu.Unlock()

		begun := time.Now()
		n, err := w.produce(lines)
		if w.lines += int64(bytes.Count(lines[:n], []byte("\n"))); err != nil {
			err = stoppedAfter(w.lines, err)
			w.report(err)
		}

		w.mu.Lock()
		w.room = int(min(max(float64(n)/max(time.Since(begun), behindLinger).Seconds(), leastBehind), mostBehind)) // what takes a second
		if w.stored += int64(n); err != nil {
			w.err, w.waiting, w.taken = err, nil, w.stored
		}
		_ = w.memory.Hold(min(int(w.taken-w.stored), w.memory.size)) // only growth is refused
		more = len(w.waiting) > 0
		w.notify(more)
		w.mu.Unlock()
		behindBuffers.Put(&lines)
	}
}

// stoppedAfter returns the error of all calls after a failure.
func stoppedAfter(lines int64, cause error) error {
	stored := fmt.Sprint("the input is stored up to line ", lines)
	if errors.Is(cause, produce.ErrUnconfirmed) {
		stored += ", and perhaps some of the later lines"
	}
	if toErrno(cause) == syscall.EAGAIN { // some programs would try again for ever
		cause = errors.New(cause.Error())
	}
	return fmt.Errorf("%w; %s; this open file takes no more", cause, stored)
}

// notify wakes the callers that wait. The caller must hold mu.
func (w *writeBehind) notify(goesOn bool) {
	close(w.progress)
	if w.progress = nil; goesOn {
		w.progress = make(chan struct{})
	}
}

// finishBehind waits for the lines that open files have taken, because the store is closed next.
func (m *Mount) finishBehind() {
	handles := slices.DeleteFunc(m.writing.all(), func(h *writeHandle) bool { return h.behind == nil })
	for _, h := range handles {
		h.behind.refuseMore()
	}
	for _, h := range handles {
		_ = h.behind.wait(context.Background()) // run has reported the error
	}
}
