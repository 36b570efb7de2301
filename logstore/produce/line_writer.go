package produce

import (
	"bytes"
	"context"
	"fmt"

	"klogfs/logstore/format"
)

// LineWriter appends a record for each line that is written to it. Each record is a whole line, whatever the caller does
// after an error:
//
//   - A write that fails loses the lines that it touches: the unfinished line before it, and its own up to the next
//     newline. The error is a *LostLines. Later lines are stored.
//   - A write that repeats the failed one takes its place, and stores no line twice. If that was a single bad line, and
//     more text follows it now, the line is left out.
//
// It is not safe for concurrent use.
type LineWriter struct {
	hosted
	to     Target
	syntax format.Syntax
	// lines is the number of lines before the current write, and pending the unfinished line after them.
	lines   int64
	pending []byte
	trial   trial
	// begun is how much of the program's buffer came before the current write, as far as that is known.
	begun int
	// failed is nil unless the last write has failed. The other fields are then as before that write, so that it can be repeated.
	failed *failedWrite
	// inLostLine is set if the current write begins with the rest of a lost line.
	inLostLine bool
	// partial has the batches of the failed write, if some of them may be stored.
	partial *Encoded

	// startChecked is set after the first line.
	startChecked bool
	// isRefused is set if the input is no text in UTF-8. All writes then fail.
	isRefused bool
	// warned is set for each kind of warning that was given.
	warned [warningKinds]bool
}

var newline = []byte("\n")

func countLines(b []byte) int64 { return int64(bytes.Count(b, newline)) }

// NewLineWriter returns a writer that parses lines in the given format.
func NewLineWriter(to Target, f format.Format) *LineWriter {
	return &LineWriter{to: to, syntax: format.Syntax{Format: f}}
}

// SetEncoder sets the encoder for the format Decoded, and for the field "decoded". Call it before the first write.
func (w *LineWriter) SetEncoder(e format.Encoder) { w.syntax.Encoder = e }

// SetRouter sets the router for records that may have a key. Call it before the first write.
func (w *LineWriter) SetRouter(r format.Router) { w.syntax.Router = r }

// NewLineWriter returns a writer that appends each line to the partition as a value.
func (p *Producer) NewLineWriter() *LineWriter { return NewLineWriter(p, format.Values) }

// Write appends all lines that end in b. If a line is invalid, none of them is stored, and Write
// returns ErrInvalidLine, or ErrTooLarge if the record is over max.message.bytes. Except in the
// format Values, blank lines, byte order marks and the CR of CRLF are ignored. An input that is compressed, an
// archive or another file without lines gets ErrInvalidLine in all formats.
//
// If the disk fails, some lines may have been stored. Then Write returns their size and the error. If the
// lines belong to several partitions, it returns 0, although some partitions may have stored theirs.
func (w *LineWriter) Write(b []byte) (int, error) { return w.WriteContext(context.Background(), b) }

// WriteContext is like Write. The context limits how long it waits for a cluster.
func (w *LineWriter) WriteContext(ctx context.Context, b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	if e, ok := w.syntax.Encoder.(interface{ SetContext(context.Context) }); ok {
		e.SetContext(ctx) // it may wait for a schema
	}
	if skipped := w.skipBadLine(b); skipped > 0 {
		w.begun = skipped
		n, err := w.WriteContext(ctx, b[skipped:])
		return skipped + n, err
	}
	defer w.releaseMemory()
	repeated, err := w.resume(b)
	if err != nil {
		return 0, err
	}
	first := w.lines + 1
	if w.inLostLine {
		first++
	}
	stored, err := w.finishPartial(ctx, b)
	if err == nil && stored < len(b) {
		var n int
		n, err = w.write(ctx, b[stored:])
		stored += n
	}
	w.begun += stored
	if err != nil {
		return stored, w.fail(b[stored:], err)
	}
	if len(b) < pieceBytes {
		w.begun = 0
	}
	if repeated && w.host != nil {
		w.host.Warn(first, "a failed write was repeated", "the input is stored from this line on")
	}
	return stored, nil
}

// write returns how much of b it has taken.
func (w *LineWriter) write(ctx context.Context, b []byte) (int, error) {
	from := 0
	if w.inLostLine {
		from = bytes.IndexByte(b, '\n') + 1
	}
	if onlyLost := w.inLostLine && (from == 0 || from == len(b)); onlyLost || w.isRefused {
		return 0, w.failed.err
	}
	if err := w.checkContainer(b); err != nil {
		return 0, w.badLine(nil, err)
	}
	end := bytes.LastIndexByte(b, '\n') + 1
	unfinished := b[end:]
	if end == 0 {
		unfinished = append(w.pending, b...) // pending keeps its length
	}
	if end > 0 || len(w.pending) == 0 {
		w.trial = trial{}
	}
	if err := w.checkUnfinished(unfinished); err != nil {
		return 0, w.badLine(b[:end], err)
	}
	if err := w.hold(max(len(unfinished), len(w.pending))); err != nil {
		return 0, fmt.Errorf("append to %s: %w", w.to.Name(), err)
	}
	if end == 0 {
		w.pending = unfinished
		w.failed = nil
		return len(b), nil
	}
	if n, err := w.append(ctx, b[:end], from); err != nil {
		return n, err
	}
	w.pending = append(w.pending, unfinished...)
	return len(b), nil
}

// advance notes that a number of lines are done. The first one began with pending.
func (w *LineWriter) advance(lines int64) {
	w.lines += lines
	w.pending = w.pending[:0]
	w.inLostLine = false
	w.failed = nil
	w.partial = nil
}

// Pending reports whether there is an unfinished line that Flush would append.
func (w *LineWriter) Pending() bool { return len(w.pending) > 0 && w.failed == nil }

// Flush ends the line. It appends an unfinished line as a record, unless a write has lost it.
func (w *LineWriter) Flush() error { return w.FlushContext(context.Background()) }

// FlushContext is like Flush. The context limits how long it waits for a cluster.
func (w *LineWriter) FlushContext(ctx context.Context) (err error) {
	if w.Pending() {
		_, err = w.WriteContext(ctx, newline)
	}
	if w.failed != nil && !w.isRefused {
		w.giveUp(newLine)
		w.failed = nil
	}
	w.releaseMemory()
	return err
}

// Discard loses an unfinished line, because its writer can't finish it. It returns a *LostLines with the cause, or nil
// if there is no such line.
func (w *LineWriter) Discard(cause error) error {
	if !w.Pending() {
		return nil
	}
	lost := &LostLines{Err: cause, From: w.lines + 1, To: w.lines + 1}
	w.failed = &failedWrite{err: lost, next: unknownPlace, cutOff: true}
	w.pending = nil
	w.holdLess(0)
	return lost
}

// releaseMemory frees the buffer of a long line that has ended.
func (w *LineWriter) releaseMemory() {
	const spare = 4 << 10
	if cap(w.pending) > 2*len(w.pending)+spare {
		w.pending = bytes.Clone(w.pending)
	}
	if w.partial != nil && w.hold(len(w.pending)+w.partial.size) != nil {
		w.partial.lines = nil // a repetition then fails
	}
	if w.partial == nil {
		w.holdLess(len(w.pending))
	}
}
