package produce

import (
	"bytes"
	"errors"
	"os"
)

// After a failed write(2), programs differ. Python and Java write the same bytes again. C's stdio drops its buffer, and goes
// on in the middle of a line. Bash still writes the newline, and unbuffered Python doesn't. Three rules serve them all:
//
//  1. A write that repeats the failed one takes its place. It leaves out what can never be stored, once the program has
//     got the error for that. See repeated_write.go.
//  2. Any other write begins a new line only if the failed one has certainly ended a line. Otherwise it is in a lost line.
//  3. A lost line is dropped up to its newline. That text may be a line of its own, so the write with the newline fails, once.

// A place is where in a line a write begins.
type place int

const (
	// goodLine is the start of a line, or a place in one that lacks nothing.
	goodLine place = iota
	// cutLine is in a lost line that the failed write has left unfinished. A write that goes on after its end needn't fail.
	cutLine
	// doubtfulLine may be in a lost line, or at the start of another one.
	doubtfulLine
	// reportedLine is in a lost line whose end has failed a write already.
	reportedLine
)

// blockBytes divides the size of a program's buffer.
const blockBytes = 4 << 10

// pieceBytes is the least size of the pieces into which the kernel splits a write(2), except for the last one.
var pieceBytes = 1<<20 - os.Getpagesize()

// failedWrite is what a LineWriter remembers of a write that has failed.
type failedWrite struct {
	repetition
	lines int64
	// next is where a write begins that doesn't repeat it.
	next place
	// cutOff is set if the program was about to write more.
	cutOff bool
}

// resume returns the repetition if b repeats the failed write. Otherwise it loses the lines of a failed write, and
// returns nil. It returns an error if b could store lines twice.
func (w *LineWriter) resume(b []byte) (*repetition, error) {
	f := w.failed
	if f == nil {
		return nil, nil
	}
	others := w.predecessors()
	next := f.next
	switch {
	case f.isRepeatedBy(b) && (others == 0 || w.isAtLineStart() && f.done == 0):
		if others > 0 {
			f.told = 0
		}
		if w.loss.Line == 0 || !w.isAtLineStart() || f.lines != 1 || next != goodLine || f.isBuffer(b) {
			return &f.repetition, nil
		}
		// A shell loop has the same bad line twice.
	case f.agreesWith(b) && (w.partial != nil || f.done > 0 && others == 0):
		f.next = doubtfulLine
		return nil, w.loss
	case w.place == goodLine && f.line.isAtStartOf(b), f.agreesWith(b) && len(b) < f.line.size:
		// The program may have changed or shortened the write. Then it begins where the failed one did.
		if next != goodLine || !w.isAtLineStart() {
			next = doubtfulLine
		}
	case others == 1 && f.cutOff && b[0] != '\n': // the rest of the lost line will never come
		next = goodLine
	}
	w.giveUp(next)
	return nil, nil
}

func (w *LineWriter) isAtLineStart() bool { return len(w.pending) == 0 && w.place == goodLine }

// giveUp drops all that was kept for a repetition.
func (w *LineWriter) giveUp(next place) {
	w.lines += w.failed.lines
	if next == goodLine {
		w.lines = w.loss.To
	}
	w.pending = nil
	w.partial = nil
	w.place = next
	w.begun = 0
}

// checkLostLine returns the last error if a write that begins in a lost line must fail.
func (w *LineWriter) checkLostLine(b []byte) error {
	end := bytes.IndexByte(b, '\n') + 1
	switch {
	case w.predecessors() > 0: // this program has got no error yet
		w.place = doubtfulLine
	case end == 0, w.place == reportedLine, w.place == cutLine && end < len(b):
		return nil
	}
	if end > 0 && (w.begun == 0 || w.failed != nil) { // else write(2) returns how much it has taken, and no error
		w.place = reportedLine
	}
	return w.loss
}

// fail notes that b was not stored, except for r.done bytes, and returns the error for that.
func (w *LineWriter) fail(b []byte, r repetition, cause error) error {
	rest := b[r.done:]
	f := &failedWrite{repetition: r, lines: countLines(rest)}
	// Text may be missing after the write, even after a newline. The kernel never sends the pieces after a failed one,
	// and stdio drops what didn't fit into its buffer.
	isPiece := len(b) >= pieceBytes
	hasGap := isPiece || len(b)%blockBytes == 0 || (w.begun+len(b))%blockBytes == 0
	f.cutOff = hasGap && f.lines > 0
	lost := w.lostLines(rest, cause)
	switch {
	case !isPiece && !bytes.HasSuffix(b, newline):
		f.next = cutLine
	case hasGap && w.place == reportedLine && errors.Is(cause, w.loss):
		f.next = reportedLine
		lost.To = w.lines + f.lines + 1
	case hasGap:
		f.next = doubtfulLine
	}
	if lost.Line > 0 {
		w.refuse(lost)
	}
	w.expect(&f.repetition, b, cause)
	w.failed = f
	w.loss = lost
	return lost
}

// lostLines returns the error for a write. It includes the lines of the last error, unless one of the two names a bad line.
func (w *LineWriter) lostLines(b []byte, cause error) *LostLines {
	lost := LostLines{Err: cause, From: w.lines + 1}
	if known, ok := errors.AsType[*LostLines](cause); ok {
		lost = *known
	} else if w.failed != nil && w.loss.Line == 0 {
		lost.From = w.loss.From
		lost.InDoubt = w.loss.InDoubt
	}
	lost.To = w.lines + countLines(b[:len(b)-1]) + 1
	lost.InDoubt = lost.InDoubt || w.partial != nil
	return &lost
}

// badLine returns the error for the line that follows some lines of the current write.
func (w *LineWriter) badLine(before []byte, cause error) error {
	return &LostLines{Err: cause, Line: w.lines + countLines(before) + 1, From: w.lines + 1, target: w.to.Name()}
}
