package writing

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"

	"klogfs/internal/base/recycle"
	"klogfs/internal/source/admission"
	"klogfs/logstore/layout"
	"klogfs/logstore/produce"
)

const (
	// The lines that wait for those in flight have up to leastBehind bytes at first, and up to chunkBytes if the cluster is
	// fast. They are produced together, within one time limit. mostBehind makes two batches.
	leastBehind, mostBehind = 128 << 10, 7 << 18
	// largestWrite is the most that the kernel passes on at a time.
	largestWrite = 1 << 20
	// behindLinger is how long a few lines wait for more, as with linger.ms of Kafka's producer.
	behindLinger = 5 * time.Millisecond
	// behindRefusals is how many writes get an error. The kernel may turn the first one into a short count.
	behindRefusals = 2
)

// writeBehind takes lines that were checked, and produces them in the background. An error loses the lines that wait.
// Those in flight are stored only in partitions that haven't failed. The next writes get the error, and then it goes on.
// Each later close and fsync gets it, too, because the input has a gap.
type writeBehind struct {
	// encode makes batches of lines. Only the goroutine that runs uses it and storing, and pipeline while a chunk is in flight.
	encode   func(lines []byte) (*produce.Encoded, error)
	pipeline produce.Pipeline
	// storing has a channel for each chunk in flight, oldest first. It is closed when the chunk has its result.
	storing []chan struct{}
	// most is the result of chunkBytes.
	most int
	// report logs the error at once, because the file may stay open for long.
	report func(error)
	errno  func(error) syscall.Errno
	// hurry ends the wait for more lines.
	hurry chan struct{}

	mu     sync.Mutex
	memory Share
	// lastTaken and lastStored are numbers of lines in the input.
	lastTaken, lastStored int64
	// waiting is what comes after the lines in flight. Of the taken bytes, stored are done.
	waiting       []byte
	taken, stored int64
	// room is how many bytes may wait.
	room int
	// running is set while a goroutine takes the waiting lines. inFlight is how many of its chunks have no result yet.
	running  bool
	inFlight int
	// cause is the first failure, and inDoubt is set if later lines may be stored. err says both, once nothing is in flight.
	cause   error
	inDoubt bool
	err     error
	// refusals is how many writes have got err. gap is the error of close and fsync once writes have gone on.
	refusals int
	gap      error
	// closing is set when the mount ends.
	closing bool
	// progress is closed when lines leave waiting, or are stored.
	progress chan struct{}
}

// startBehind lets the writes to a file return before their lines are stored.
func (h *lines) startBehind(router *admission.Router) {
	storing := h.node.NewWriter().(*produce.LineWriter)
	storing.SetRouter(router.Checked())
	h.behind = &writeBehind{
		encode: func(text []byte) (*produce.Encoded, error) {
			h.prepare(context.Background())
			return storing.Encode(text)
		},
		report: func(err error) { h.report("append", err) },
		errno:  h.all.mount.Errno,
		room:   leastBehind, hurry: make(chan struct{}, 1), memory: h.all.mount.NewShare(false),
		progress: make(chan struct{}),
		most:     chunkBytes(h.node.To),
	}
}

// Queue takes whole lines, or returns an error. The first one has a number, and begins with start. Without memory to keep
// them, it waits until they are stored.
func (w *writeBehind) Queue(ctx context.Context, number int64, start, lines []byte) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	size := len(start) + len(lines)
	if w.refusals == behindRefusals {
		w.resume()
	}
	if err := w.awaitRoom(ctx, number); err != nil {
		if w.err != nil {
			w.refusals++
		}
		return err
	}
	if w.closing {
		return layout.ErrClosed
	}
	w.waiting = append(append(w.grow(w.waiting, size), start...), lines...)
	w.taken += int64(size)
	w.lastTaken = number - 1 + countLines(lines)
	if !w.running {
		w.running = true
		go w.run()
	}
	if len(w.waiting) >= min(w.room, largestWrite) {
		w.endLinger()
	}
	if w.memory.Hold(int(w.taken-w.stored)) != nil {
		_ = w.awaitStored(ctx) // the lines are taken, so the next call returns the error
	}
	return nil
}

// awaitRoom waits until lines may be taken, from a number on. The caller must hold mu.
func (w *writeBehind) awaitRoom(ctx context.Context, number int64) error {
	if number != w.lastTaken+1 { // lines were refused, and only consecutive ones can be counted
		if err := w.awaitStored(ctx); err != nil {
			return err
		}
		w.lastStored = number - 1
	}
	return w.await(ctx, func() bool { return len(w.waiting) < w.room })
}

// resume takes lines again after an error. Nothing is in flight then. The caller must hold mu.
func (w *writeBehind) resume() {
	w.gap = fmt.Errorf("%w; the input has a gap after line %d, but later lines were taken", errors.Unwrap(w.err), w.lastStored)
	w.err = nil
	w.cause = nil
	w.refusals = 0
	w.lastStored = w.lastTaken
	w.pipeline = produce.Pipeline{}
}

func countLines(b []byte) int64 { return int64(bytes.Count(b, []byte("\n"))) }

// grow returns a buffer with room for size more bytes. For a fast writer, it gets its full size at once, which saves copies.
// The caller must hold mu.
func (w *writeBehind) grow(b []byte, size int) []byte {
	if needed := len(b) + size; needed > cap(b) && needed >= largestWrite/2 {
		size = max(needed, w.room+largestWrite) - len(b)
	}
	return recycle.Grow(b, size)
}

// wait returns when all that was written before the call is stored.
func (w *writeBehind) wait(ctx context.Context) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	err := w.awaitStored(ctx)
	return cmp.Or(err, w.gap)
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

// notify wakes the callers that wait. The caller must hold mu.
func (w *writeBehind) notify() {
	close(w.progress)
	w.progress = make(chan struct{})
}

// awaitBehind returns when the complete lines of earlier writes are stored.
func (h *lines) awaitBehind(ctx context.Context, operation string) syscall.Errno {
	if h.behind == nil {
		return 0
	}
	return h.all.mount.Fail(operation, h.node.Path, h.behind.wait(ctx))
}

// awaitBehindAtClose is like awaitBehind, but never returns EINTR. dd would close the file again, and take EBADF for success.
func (h *lines) awaitBehindAtClose(ctx context.Context) syscall.Errno {
	errno := h.awaitBehind(ctx, "append at close")
	if errno == syscall.EINTR {
		err := fmt.Errorf("a signal has ended the wait for the last lines: %w", produce.ErrUnconfirmed)
		return h.all.mount.Fail("append at close", h.node.Path, err)
	}
	return errno
}

// writingBehind returns the handles that write behind.
func (all *Files) writingBehind() (behind []*lines) {
	for _, h := range all.handles() {
		if h, ok := h.kind.(*lines); ok && h.behind != nil {
			behind = append(behind, h)
		}
	}
	return behind
}

// AwaitBehind waits for the lines that the matching files have taken. It returns the first error.
func (all *Files) AwaitBehind(ctx context.Context, matches func(*Node) bool) (errno syscall.Errno) {
	for _, h := range all.writingBehind() {
		if matches(&h.node) {
			errno = cmp.Or(errno, h.awaitBehind(ctx, "fsync"))
		}
	}
	return errno
}

// FinishBehind waits for the lines that open files have taken, because the store is closed next.
func (all *Files) FinishBehind() {
	handles := all.writingBehind()
	for _, h := range handles {
		h.behind.refuseMore()
	}
	for _, h := range handles {
		_ = h.behind.wait(context.Background()) // run has reported the error
	}
}
