package writing

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"klogfs/internal/base/recycle"
	"klogfs/internal/source"
	"klogfs/logstore/produce"
)

// chunksAhead is how many chunks may be in flight while the next one is encoded. They fill the window of a partition.
const chunksAhead = 3

// chunkBytes returns the size of the largest chunk. Each partition gets a batch of each chunk, and a batch costs the broker as much
// as hundreds of records.
func chunkBytes(to source.Target) int {
	if topic, ok := to.(source.TopicLog); ok && len(topic.Partitions()) > 1 {
		return 2 * mostBehind
	}
	return mostBehind
}

// behindChunk is some lines of a writeBehind that are stored together.
type behindChunk struct {
	lines []byte
	begun time.Time
	// encoded is nil if err says why. sent is set if the batches are on their way.
	encoded *produce.Encoded
	err     error
	sent    bool
}

// run produces lines until none wait. It sends each chunk while earlier ones are in flight.
func (w *writeBehind) run() {
	for w.goesOn() {
		select {
		case <-w.hurry:
		case <-time.After(behindLinger):
		}
		c := behindChunk{lines: w.take(), begun: time.Now()}
		if len(c.lines) == 0 {
			continue
		}
		c.encoded, c.err = w.encode(c.lines)
		c.sent = c.err == nil && w.pipeline.Send(c.encoded)
		w.storeInTurn(c)
		if c.sent {
			w.awaitChunks(chunksAhead)
		} else {
			w.awaitChunks(0)
		}
	}
}

// storeInTurn calls store in the background, once the earlier chunks have their results.
func (w *writeBehind) storeInTurn(c behindChunk) {
	earlier := slices.Clone(w.storing)
	done := make(chan struct{})
	w.storing = append(w.storing, done)
	go func() {
		defer close(done)
		for _, chunk := range earlier {
			<-chunk
		}
		w.store(c)
	}()
}

// awaitChunks waits until at most some chunks are in flight.
func (w *writeBehind) awaitChunks(most int) {
	for len(w.storing) > most {
		<-w.storing[0]
		w.storing = w.storing[1:]
	}
}

// goesOn reports whether there are lines to produce. If not, the goroutine must end.
func (w *writeBehind) goesOn() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running = len(w.waiting) > 0 && w.cause == nil
	return w.running
}

// take returns the next lines that wait, or none after a failure.
func (w *writeBehind) take() []byte {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.cause != nil || len(w.waiting) == 0 {
		return nil
	}
	lines := w.waiting
	w.waiting = nil
	end := bytes.LastIndexByte(lines[:min(len(lines), w.most)], '\n') + 1
	if end > 0 && end < len(lines) {
		w.waiting = append(w.grow(nil, len(lines)-end), lines[end:]...)
		lines = lines[:end]
	}
	w.inFlight++
	w.notify()
	return lines
}

// store waits for the result of a chunk. All earlier ones have theirs.
func (w *writeBehind) store(c behindChunk) {
	var stored, reached int
	if c.encoded != nil {
		if c.sent || !w.hasFailed() {
			stored, reached, c.err = c.encoded.Store(context.Background())
		}
		c.encoded.Release()
	}
	count := countLines(c.lines[:stored])
	recycle.Put(c.lines)
	perSecond := float64(stored) / max(time.Since(c.begun), behindLinger).Seconds()

	w.mu.Lock()
	defer w.mu.Unlock()
	w.inFlight--
	w.room = int(min(max(perSecond, leastBehind), float64(w.most)))
	if w.cause == nil {
		w.lastStored += count
		w.stored += int64(stored)
		w.cause = c.err
		w.inDoubt = reached > stored
	} else if reached > 0 {
		w.inDoubt = true
	}
	if w.cause != nil && w.inFlight == 0 {
		w.stop()
	}
	_ = w.memory.Hold(int(w.taken - w.stored)) // if that is more than it has, Queue waits already
	w.notify()
}

func (w *writeBehind) hasFailed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.cause != nil
}

// stop drops the lines that wait, and sets the error of the next calls. The caller must hold mu.
func (w *writeBehind) stop() {
	lost := produce.LostLines{From: w.lastStored + 1, To: w.lastTaken, InDoubt: w.inDoubt}
	stored := fmt.Sprint("the input is stored up to line ", w.lastStored)
	switch {
	case w.gap != nil:
		stored = "the input has another gap"
	case w.inDoubt:
		stored += ", and perhaps some of the later lines"
	case w.lastStored == 0:
		stored = "no line was stored"
	}
	cause := w.cause
	if w.errno(cause) == syscall.EAGAIN { // some programs would try again for ever
		cause = errors.New(cause.Error())
	}
	w.err = fmt.Errorf("%w; %s", cause, stored)
	lost.Err = w.err
	w.report(&lost)
	w.waiting = nil
	w.stored = w.taken
}
