package produce

import (
	"bytes"
	"context"
	"fmt"

	"klogfs/logstore/format"
	"klogfs/logstore/partition"
)

// LineWriter appends a record for each line that is written to it. Each record is a whole line, whatever the caller does
// after an error:
//
//   - A write that fails loses the lines that it touches: the unfinished line before it, and its own up to the next
//     newline. The error is a *LostLines. Later lines are stored.
//   - A write that repeats the failed one takes its place, and stores no line twice. Lines that keep being refused are left
//     out of it, once it has grown, or if it has at least 4 KiB. Otherwise the caller could never empty its buffer.
//   - Once the cause of a failure has passed, at most two more writes fail, and a logger loses at most one good line.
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
	// loss is the last error, and place tells whether the current write begins with the rest of a line that it has lost.
	loss  *LostLines
	place place
	// refused is what the writer has last put into the status.
	refused partition.RefusedLine
	// partial has the batches of the failed write, if some of them may be stored.
	partial *Encoded

	// notText is set if the input has begun like a file that is no text in UTF-8. Only lines of text are then taken.
	notText error
	// flushed is the number of lines up to the last one that Flush has ended.
	flushed int64
}

var newline = []byte("\n")

func countLines(b []byte) int64 { return int64(bytes.Count(b, newline)) }

// NewLineWriter returns a writer that parses lines in the given format.
func NewLineWriter(to Target, f format.Format) *LineWriter {
	return &LineWriter{to: to, syntax: format.Syntax{Format: f}}
}

// SetEncoder sets the encoder for the format Decoded, and for the field "decoded". Call it before the first write.
func (w *LineWriter) SetEncoder(e format.Encoder) { w.syntax.Encoder = e }

// SetRouter sets the router, or none for nil. Call it before the first write.
func (w *LineWriter) SetRouter(r format.Router) { w.syntax.Router = r }

// Write appends all lines that end in b. If a line is invalid, none of them is stored, and Write
// returns ErrInvalidLine, or ErrTooLarge if the record is over max.message.bytes. Except in the
// format Values, blank lines, byte order marks and the CR of CRLF are ignored. An input that is compressed, an
// archive, a workbook or Parquet gets ErrInvalidLine in all formats.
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
	defer w.releaseMemory()
	taken := w.takenBefore(b)
	b = b[taken:]
	repeated, err := w.resume(b)
	if err != nil {
		return 0, err
	}
	if repeated != nil {
		n, err := w.repeat(ctx, b, repeated)
		return taken + n, err
	}
	n, err := w.write(ctx, b)
	n, err = w.endWrite(b, n, repetition{}, err)
	return taken + n, err
}

// endWrite notes the result of a write, and returns it.
func (w *LineWriter) endWrite(b []byte, stored int, r repetition, err error) (int, error) {
	w.begun += stored
	if err != nil {
		if stored > 0 {
			r = repetition{taken: r.taken.with(b[:stored])}
		}
		return stored, w.fail(b[stored:], r, err)
	}
	w.failed = nil
	if len(b) < pieceBytes {
		w.begun = 0
	}
	return stored, nil
}

// write returns how much of b it has taken.
func (w *LineWriter) write(ctx context.Context, b []byte) (int, error) {
	from := 0
	if w.place != goodLine {
		if err := w.checkLostLine(b); err != nil {
			return 0, err
		}
		from = bytes.IndexByte(b, '\n') + 1
		if from == 0 {
			return len(b), nil
		}
	}
	if err := w.checkText(b, from); err != nil {
		return 0, err
	}
	if err := w.checkStart(b); err != nil {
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
	w.place = goodLine
	w.failed = nil
	w.partial = nil
}

// Pending reports whether there is an unfinished line that Flush would append, or report as lost.
func (w *LineWriter) Pending() bool { return !w.isAtLineStart() && w.failed == nil }

// Flush ends the line. It appends an unfinished line as a record, unless a write has lost it. If whole lines came
// before, it warns that the input may be cut off.
func (w *LineWriter) Flush() error { return w.FlushContext(context.Background()) }

// FlushContext is like Flush. The context limits how long it waits for a cluster.
func (w *LineWriter) FlushContext(ctx context.Context) (err error) {
	if w.Pending() {
		err = w.endLine(ctx)
	}
	if w.failed != nil {
		w.giveUp(goodLine)
		w.failed = nil
	}
	w.releaseMemory()
	return err
}

// endLine supplies the newline that the input lacks.
func (w *LineWriter) endLine(ctx context.Context) error {
	text := bytes.TrimLeft(w.pending, "\x00") // in UTF-16, that is the rest of the last newline
	mayBeCut := w.lines > w.flushed && len(text) > 0 && !w.syntax.IsBlank(text)
	w.flushed = w.lines + 1
	_, err := w.WriteContext(ctx, newline)
	if err == nil && mayBeCut && w.host.Warn != nil {
		w.host.Warn(w.lines, "the input ends within a line", "the last line has no newline, and is stored as it is; "+
			"if its writer was interrupted, that record is cut off")
	}
	return err
}

// Discard loses an unfinished line, because its writer can't finish it. It returns a *LostLines with the cause, or nil
// if there is no such line.
func (w *LineWriter) Discard(cause error) error {
	if !w.Pending() {
		return nil
	}
	lost := &LostLines{Err: cause, From: w.lines + 1, To: w.lines + 1}
	w.loss = lost
	w.failed = &failedWrite{next: doubtfulLine, cutOff: true}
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
