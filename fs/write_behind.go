package fs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"
)

const (
	// behindBytes is the most that waits for the batches in flight. It makes about three batches.
	behindBytes = 3 << 20
	// behindLinger is how long a few lines wait for more, as with linger.ms of Kafka's producer.
	behindLinger = 5 * time.Millisecond
)

// writeBehind takes lines at once, and produces them in the background. It stops at the first error, so the log gets the
// start of what was written, without a gap. All later calls return that error.
type writeBehind struct {
	// produce stores lines, and returns how many bytes of them it has taken. Only one call runs at a time.
	produce func(lines []byte) (int, error)
	// running counts the goroutines of all files in the mount.
	running *sync.WaitGroup
	// hurry ends the wait for more lines.
	hurry chan struct{}

	mu     sync.Mutex
	memory memoryShare
	// waiting is what comes after the lines in flight. Of the taken bytes, stored are done, with so many lines.
	waiting              []byte
	taken, stored, lines int64
	err                  error
	// progress is closed when lines leave waiting, or are stored. It is nil while no goroutine runs.
	progress chan struct{}
}

// write takes all of b, or returns an error. Without memory to keep it, it waits until b is stored.
func (w *writeBehind) write(ctx context.Context, b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.await(ctx, func() bool { return len(w.waiting) == 0 || len(w.waiting)+len(b) <= behindBytes }); err != nil {
		return 0, err
	}
	if w.waiting == nil {
		w.waiting = (*behindBuffers.Get().(*[]byte))[:0]
	}
	w.waiting, w.taken = append(w.waiting, b...), w.taken+int64(len(b))
	if w.progress == nil {
		w.progress = make(chan struct{})
		w.running.Go(w.run)
	}
	if len(w.waiting) >= optimalIO {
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

		n, err := w.produce(lines)

		w.mu.Lock()
		w.stored, w.lines = w.stored+int64(n), w.lines+int64(bytes.Count(lines[:n], []byte("\n")))
		if err != nil {
			w.err, w.waiting, w.taken = stoppedAfter(w.lines, err), nil, w.stored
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
	if toErrno(cause) == syscall.EAGAIN { // some programs would try again for ever
		cause = errors.New(cause.Error())
	}
	return fmt.Errorf("%w; the input is stored up to line %d, and this open file takes no more", cause, lines)
}

// notify wakes the callers that wait. The caller must hold mu.
func (w *writeBehind) notify(goesOn bool) {
	close(w.progress)
	if w.progress = nil; goesOn {
		w.progress = make(chan struct{})
	}
}
