package view

import (
	"runtime"

	"klogfs/batch"
	"klogfs/logstore/format"
	"klogfs/logstore/segment"
)

// lookahead decodes the batches after the one that a stream is at, on other cores. The stream still goes to
// every batch, and takes its text if it is there. It decodes all others itself: those that are large, damaged,
// or unusual in another way. So the text and the errors of a stream don't depend on its lookahead.
//
// Only the stream reads from the disk. So a disk that hangs doesn't occupy the other cores.
//
// The zero value is ready to use. A lookahead is not safe for concurrent use.
type lookahead struct {
	// scanner finds the batches of the next run. ended is set when no run can follow.
	scanner batch.Scanner
	ended   bool
	// runs are in the order of the log. The stream hasn't passed them yet.
	runs []*run
	// size is the memory of all runs in bytes.
	size int64
}

const (
	// runText is about how many bytes of text a run has, or more if it has a single batch.
	runText = 256 << 10
	// lookaheadPerCore is about how much memory all streams of a store together may use to decode ahead, for
	// each core but the first one.
	lookaheadPerCore = 4 << 20
)

// textOf returns the text of the walker's batch, or nil if it wasn't decoded ahead. The text is valid until the
// next call.
func (a *lookahead) textOf(w *segment.Walker) []byte {
	for len(a.runs) > 0 && a.runs[0].to <= w.Pos {
		a.release()
	}
	if len(a.runs) == 0 {
		return nil
	}
	for _, r := range a.runs { // while another core decodes the first one, decode those after it
		if a.runs[0].isDone() {
			break
		}
		r.decode()
	}
	<-a.runs[0].done
	return a.runs[0].textOf(w.Pos, &w.Header)
}

// decodeAhead begins to decode the batches after that of the walker, up to about maxText bytes of text. It
// expects that they are like this one, whose text has size bytes.
func (a *lookahead) decodeAhead(w *segment.Walker, text *segmentText, size, maxText int64) {
	if maxText < format.MaxUnsplit || text.selection != nil && text.selection.byTime() {
		return
	}
	if text.format.Format == format.Values && w.Header.Attributes.Codec() == batch.CodecNone {
		return // the stream can copy these values as fast as their text
	}
	if a.scanner.End() < w.Stop {
		a.scanner.Reset(w.Segment, w.Stop, w.End)
		a.ended = false
	}
	length := w.Stop - w.Pos
	textPerByte := float64(max(size, length)) / float64(length)
	// A stream may use as much memory as it leaves to the others.
	for !a.ended && a.size+runText <= min(maxText, text.views.lookaheadLeft()) {
		a.startRun(text, textPerByte)
	}
}

// lookaheadLeft returns how much memory is left to decode ahead. In total, it is at most an eighth of the memory
// for decoding.
func (v *Views) lookaheadLeft() int64 {
	all := min(int64(runtime.GOMAXPROCS(0)-1)*lookaheadPerCore, v.Log.Shared.Segments.Budget.Size()/8)
	return all - v.opts.lookahead.Load()
}

// startRun reads the next run, and lets another core decode it.
func (a *lookahead) startRun(text *segmentText, textPerByte float64) {
	from := a.scanner.End()
	for end := from + int64(runText/textPerByte); !a.ended && a.scanner.End() <= end; {
		a.ended = !a.scanner.Next()
	}
	r := readRun(text, from, a.scanner.End(), textPerByte)
	if r == nil {
		a.ended = true
		return
	}
	a.runs = append(a.runs, r)
	a.size += r.size
	text.views.opts.lookahead.Add(r.size)
	go r.decodeInTurn()
}

// release frees the first run.
func (a *lookahead) release() {
	r := a.runs[0]
	a.runs = a.runs[1:]
	a.size -= r.size
	r.segment.views.opts.lookahead.Add(-r.size)
	r.free()
}

// stop ends decoding ahead, and frees all runs.
func (a *lookahead) stop() {
	for len(a.runs) > 0 {
		a.release()
	}
	*a = lookahead{}
}
