package produce

import (
	"bytes"
	"context"
	"errors"
	"hash/maphash"
	"os"

	"klogfs/logstore/partition"
)

// After a failed write(2), programs differ. Python and Java write the same bytes again. C's stdio drops its buffer, and goes
// on in the middle of a line. So a LineWriter keeps its state until the next write shows whether it is a repetition.

// A place is where in a line a write begins.
type place int

const (
	newLine place = iota
	lostLine
	// unknownPlace fails the write. Its first line may be the rest of a lost one, but can't be dropped without an error.
	unknownPlace
)

// blockBytes divides the size of a full buffer of C's stdio.
const blockBytes = 4 << 10

// pieceBytes is the least size of the pieces into which the kernel splits a write(2), except for the last one. It never
// sends those after a failed one.
var pieceBytes = 1<<20 - os.Getpagesize()

var hashSeed = maphash.MakeSeed()

// failedWrite is what a LineWriter remembers of a write that has failed.
type failedWrite struct {
	err   *LostLines
	lines int64
	// A repetition agrees with start, and its first size bytes have this hash. These reach to the first newline, so a write
	// that only looks like a repetition still ends the unfinished line with the right bytes.
	start []byte
	size  int
	hash  uint64
	// next is where another write begins.
	next place
	// cutOff is set if the program was about to write more.
	cutOff bool
	// isBadLine is set if the write was one bad line, and the program has certainly got the error.
	isBadLine bool
}

// skipBadLine returns the size of a refused line that b repeats before more text, or 0. A logger of Python or Java keeps
// such a line in its buffer, and would never store another one.
func (w *LineWriter) skipBadLine(b []byte) int {
	f := w.failed
	if f == nil || !f.isBadLine || len(b) == f.size || !f.isAtStartOf(b) || w.predecessors() > 0 {
		return 0
	}
	w.advance(1)
	return f.size
}

func (f *failedWrite) isAtStartOf(b []byte) bool {
	return f.size > 0 && len(b) >= f.size && maphash.Bytes(hashSeed, b[:f.size]) == f.hash
}

// resume loses the lines of a failed write, unless b repeats it. It returns an error if b must fail, too.
func (w *LineWriter) resume(b []byte) (repeated bool, _ error) {
	f := w.failed
	if f == nil {
		return false, nil
	}
	if f.isBadLine { // the next line of a shell loop may be the same
		w.giveUp(newLine)
		return false, nil
	}
	n := min(len(b), len(f.start))
	sameStart := n > 0 && bytes.Equal(b[:n], f.start[:n])
	sameLine := f.isAtStartOf(b)
	// The program may have changed the write, or try fewer bytes. Then it begins where the failed one did.
	resembles := sameLine && !w.inLostLine || sameStart && len(b) < f.size
	others := w.predecessors()
	next := f.next
	switch {
	case sameStart && sameLine && (others == 0 || w.isAtLineStart()):
		return true, nil
	case sameStart && w.partial != nil: // it could store lines twice
		f.next = unknownPlace
		return false, f.err
	case resembles && w.isAtLineStart() != (next == newLine):
		next = unknownPlace
	case next == newLine || others == 0:
	case others == 1 && f.cutOff && b[0] != '\n': // the rest of the lost line will never come
		next = newLine
	default: // this program has got no error yet
		next = unknownPlace
	}
	w.giveUp(next)
	if next == unknownPlace {
		return false, w.fail(b, f.err)
	}
	return false, nil
}

func (w *LineWriter) isAtLineStart() bool { return len(w.pending) == 0 && !w.inLostLine }

// giveUp drops all that was kept for a repetition.
func (w *LineWriter) giveUp(next place) {
	w.lines += w.failed.lines
	if next == newLine {
		w.lines = w.failed.err.To
	}
	w.inLostLine = next != newLine
	w.pending = nil
	w.partial = nil
	w.begun = 0
}

// finishPartial stores the batches that a failed write has left, and returns how much of its repetition they are.
func (w *LineWriter) finishPartial(ctx context.Context, b []byte) (int, error) {
	e := w.partial
	if e == nil {
		return 0, nil
	}
	if e.lines == nil {
		return 0, w.failed.err
	}
	if err := e.lines.store(ctx, e.partitions); err != nil {
		return 0, e.explain(err)
	}
	w.advance(countLines(b[:e.size]))
	return e.size, nil
}

// fail notes that b was not stored, and returns the error for that.
func (w *LineWriter) fail(b []byte, cause error) error {
	f := &failedWrite{err: w.lostLines(b, cause), lines: countLines(b)}
	isPiece := len(b) >= pieceBytes
	// A buffer gets full within a line, even if it ends with a newline: stdio also drops the text that didn't fit any more.
	// But if the next one has only lines of one length, the program drops whole lines, and all its writes would fail.
	afterFull := w.inLostLine && w.failed.next == unknownPlace && w.failed.lines > 0
	isAligned := afterFull && int64(bytes.IndexByte(b, '\n')+1)*f.lines == int64(len(b))
	isFull := (len(b)%blockBytes == 0 || (w.begun+len(b))%blockBytes == 0) && !isAligned
	switch {
	case !isPiece && !bytes.HasSuffix(b, newline):
		f.next = lostLine
	case isPiece || isFull:
		f.next = unknownPlace
	}
	f.cutOff = f.lines > 0 && (isPiece || isFull)
	isTold := w.begun == 0 || w.failed != nil // else write(2) returns how much it has taken
	f.isBadLine = isTold && w.isAtLineStart() && f.next == newLine && f.lines == 1 && f.err.Line > 0 && !w.isRefused
	f.expect(b, w.partial)
	w.failed = f
	return f.err
}

// expect sets how a repetition of b begins. It must have all lines of partial, unless that is nil.
func (f *failedWrite) expect(b []byte, partial *Encoded) {
	firstLine, _, _ := bytes.Cut(b, newline)
	f.size = min(len(firstLine)+1, len(b), pieceBytes) // the kernel may split it at another place
	if partial != nil {
		f.size = partial.size
	}
	f.hash = maphash.Bytes(hashSeed, b[:f.size])
	f.start = bytes.Clone(b[:min(len(b), blockBytes)])
}

// lostLines returns the error for a write, and passes a bad line to the target.
func (w *LineWriter) lostLines(b []byte, cause error) *LostLines {
	lost := LostLines{Err: cause, From: w.lines + 1}
	if known, ok := errors.AsType[*LostLines](cause); ok {
		lost = *known
	} else if f := w.failed; f != nil && f.err.Err.Error() == cause.Error() {
		lost = *f.err
	}
	lost.To = w.lines + countLines(b[:len(b)-1]) + 1
	lost.InDoubt = lost.InDoubt || w.partial != nil
	if lost.Line > 0 {
		w.to.Refuse(partition.RefusedLine{Format: w.syntax.Format.String(), Line: lost.Line, From: lost.From, To: lost.To, Cause: lost.Err.Error()})
	}
	return &lost
}

// badLine returns the error for the line that follows some lines of the current write.
func (w *LineWriter) badLine(before []byte, cause error) error {
	return &LostLines{Err: cause, Line: w.lines + countLines(before) + 1, From: w.lines + 1, target: w.to.Name()}
}
