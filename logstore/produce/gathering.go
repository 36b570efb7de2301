package produce

import (
	"bytes"
	"context"

	"klogfs/batch"
	"klogfs/logstore/format"
	"klogfs/logstore/locks"
)

// gathering combines the lines of several writers into one record batch. While one writer appends,
// the lines of the others wait. Then they are appended together. So batches grow with the load, and
// a single writer never waits.
type gathering struct {
	mu      locks.Mutex[locks.GatheringMu]
	busy    bool          // whether a writer is appending
	waiting *waitingLines // nil if no lines wait
}

// gatherer is a Target with a gathering: a Producer, or a type that embeds one.
type gatherer interface{ producer() *Producer }

func (p *Producer) producer() *Producer { return p }

// waitingLines are lines of several writers.
type waitingLines struct {
	text []byte
	size int // of their batch, at most
	done chan struct{}
	// stored is valid when done is closed. It is true if all of the lines were stored, and false if
	// none was.
	stored bool
}

// begin reports whether no other writer is appending. The caller must then append its lines, and call finish.
func (g *gathering) begin() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	wasBusy := g.busy
	g.busy = true
	return !wasBusy
}

// add adds lines to the waiting ones and blocks until they are stored. start is the beginning of the
// first line. maxSize is the maximum size of a batch.
//
// If add returns false, the caller must append its lines: the other writers have finished, the lines didn't fit, or one of the
// waiting lines is refused.
func (g *gathering) add(start, lines []byte, maxSize int) (stored bool) {
	const overhead = 32 // upper bound for a record without its value
	size := len(start) + len(lines) + overhead*bytes.Count(lines, newline)
	g.mu.Lock()
	if !g.busy {
		g.mu.Unlock()
		return false
	}
	if g.waiting == nil {
		g.waiting = &waitingLines{size: batch.HeaderSize, done: make(chan struct{})}
	}
	w := g.waiting
	if w.size+size > maxSize {
		g.mu.Unlock()
		return false
	}
	w.size += size
	w.text = append(append(w.text, start...), lines...)
	g.mu.Unlock()
	<-w.done
	return w.stored
}

// finish ends an append. If lines wait, it appends them in the background.
func (g *gathering) finish(p *Producer, f format.Format) {
	g.mu.Lock()
	w := g.waiting
	g.waiting, g.busy = nil, w != nil
	g.mu.Unlock()
	if w == nil {
		return
	}
	go func() {
		defer g.finish(p, f)
		defer close(w.done)
		e, err := encodeFor(p, &format.Syntax{Format: f}, nil, w.text, false)
		if err != nil {
			return
		}
		defer e.lines.release()
		w.stored = e.lines.store(context.Background(), e.partitions) == nil
	}()
}
