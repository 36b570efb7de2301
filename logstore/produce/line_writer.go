package produce

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"

	"klogfs/internal/base/usertext"
	"klogfs/logstore/format"
	"klogfs/logstore/partition"
)

// LineWriter appends a record for each line that is written to it. It is not safe for concurrent
// use.
type LineWriter struct {
	hosted
	to     Target
	syntax format.Syntax
	// pending is an unfinished line.
	pending []byte
	trial   trial

	// lines is the number of lines before the current request, and endsInLine is true if that ends within a line.
	lines      int64
	endsInLine bool
	// skipped is the reason why the rest of the current line is dropped, or nil.
	skipped error
	last    previous

	// encodingChecked is set after the first line. encodingErr refuses it and all that follows.
	encodingChecked bool
	encodingErr     error
	// warned is set for each kind of warning that was given.
	warned [warningKinds]bool
}

var newline = []byte("\n")

// NewLineWriter returns a writer that parses lines in the given format.
func NewLineWriter(to Target, f format.Format) *LineWriter {
	return &LineWriter{to: to, syntax: format.Syntax{Format: f}}
}

// SetEncoder sets the encoder for the format Decoded, and for the field "decoded". Call it before the first write.
func (w *LineWriter) SetEncoder(e format.Encoder) { w.syntax.Encoder = e }

// NewLineWriter returns a writer that appends each line to the partition as a value.
func (p *Producer) NewLineWriter() *LineWriter { return NewLineWriter(p, format.Values) }

// Write appends all lines that end in b. If a line is invalid, none of them is stored, and Write
// returns ErrInvalidLine, or ErrTooLarge if the record is over max.message.bytes. Except in the
// format Values, blank lines, byte order marks and the CR of CRLF are ignored.
//
// If the disk fails, some lines may have been stored. Then Write returns their size and the error. If the
// lines belong to several partitions, it returns 0, although some partitions may have stored theirs.
func (w *LineWriter) Write(b []byte) (int, error) { return w.WriteContext(context.Background(), b) }

// WriteContext is like Write. The context limits how long it waits for a cluster.
func (w *LineWriter) WriteContext(ctx context.Context, b []byte) (int, error) {
	if w.encodingErr != nil {
		return 0, w.encodingErr
	}
	defer w.releaseMemory()
	last, repeated := w.last, w.last.isRepeatedBy(b)
	if repeated && w.last.failsAgain() {
		return 0, last.err
	}
	if w.last = (previous{mayGoOn: last.mayGoOn}); !repeated {
		w.lines += last.lines
	}
	if !repeated && last.leavesGap() {
		return 0, w.refuseGap(b, last.err)
	}
	skip, cause := 0, w.skipped
	if cause != nil {
		if skip = bytes.IndexByte(b, '\n') + 1; skip == 0 {
			return 0, w.refuseUnfinished(nil)
		}
		w.skipped = nil
		w.lines++
	}
	n, err := w.write(ctx, b[skip:])
	w.last.note(b, n, err)
	if err != nil && n == 0 {
		if refused := w.last.lines > 0 || w.skipped != nil; !refused && (len(w.pending) > 0 || !bytes.HasSuffix(b, newline)) {
			w.last.noteCut(b)
		}
		w.skipped = cmp.Or(w.skipped, cause) // the program writes the end of the long line again
		return 0, err
	}
	return skip + n, err
}

// refuseGap refuses a line that has a gap, because the program went on after a request that has failed. Bash
// does so: it still writes the newline. jq goes on with the rest of its output.
func (w *LineWriter) refuseGap(b []byte, cause error) error {
	cause = fmt.Errorf("a part of the line is missing: %w", cause)
	if w.pending, w.skipped, w.endsInLine = nil, nil, !bytes.HasSuffix(b, newline); w.endsInLine {
		w.skipped = cause
	}
	return w.refuse(1, b, cause)
}

func (w *LineWriter) write(ctx context.Context, b []byte) (int, error) {
	last := bytes.LastIndexByte(b, '\n')
	unfinished := len(b) - 1 - last
	if last < 0 {
		unfinished += len(w.pending)
	}
	if cause := w.checkUnfinished(b, last, unfinished); cause != nil {
		w.pending, w.skipped = nil, cause
		err := w.refuseUnfinished(b[:last+1])
		if len(b) >= pieceBytes {
			// The kernel doesn't send the rest of this write(2). The program writes a new line next,
			// or the same bytes again, which the kernel may split at another place.
			w.skipped = nil
			w.last.lines++
			w.last.expect(b[:min(len(b)/2, pieceBytes)], alwaysFails, err)
		}
		return 0, err
	}
	if err := w.hold(max(unfinished, len(w.pending))); err != nil { // as with a full disk, the same write may succeed later
		w.last.expect(b[:min(len(b), startBytes)], mustRepeat, err)
		return 0, fmt.Errorf("append to %s: %w", w.to.Name(), err)
	}
	if last >= 0 {
		w.endsInLine = last+1 < len(b)
		if n, err := w.append(ctx, b[:last+1]); err != nil {
			return n, err
		}
	}
	w.pending = append(w.pending, b[last+1:]...)
	return len(b), nil
}

// checkUnfinished returns an error if the line that is unfinished after b is too long. last is the position of the last
// newline in b, and size the length of the line.
func (w *LineWriter) checkUnfinished(b []byte, last, size int) error {
	if last >= 0 || len(w.pending) == 0 {
		w.trial = trial{}
	}
	if size == 0 {
		return nil
	}
	c := w.to.Config()
	limit := limitOf(&c)
	most := limit.longestLine(&w.syntax)
	if size > most && (last < 0 && len(w.pending) > most && w.syntax.Format == format.JSONL || w.hasDecoded(b, last)) {
		most += 2 * format.MaxDecoded // for the key and the value
	}
	if size > most {
		return limit.exceeded("a line")
	}
	if w.syntax.Format != format.Values || !w.trial.due(&c, size) {
		return nil
	}
	if last >= 0 {
		return w.trial.try(&c, b[last+1:])
	}
	return w.trial.try(&c, append(w.pending, b...)) // pending keeps its length
}

// releaseMemory frees the buffer of a long line that has ended.
func (w *LineWriter) releaseMemory() {
	const spare = 4 << 10
	if cap(w.pending) > 2*len(w.pending)+spare {
		w.pending = bytes.Clone(w.pending)
	}
	w.holdLess(len(w.pending))
}

// checkEncoding refuses input in UTF-16, or warns if the lines are stored byte for byte. lines are the first ones.
func (w *LineWriter) checkEncoding(lines []byte) error {
	w.encodingChecked = true
	start := append(w.pending, lines[:min(len(lines), pieceBytes)]...) // pending keeps its length
	switch cause := usertext.CheckEncoding(start); {
	case cause == nil && w.syntax.Format == format.TSV && w.host != nil:
		if note := SpreadsheetWarning(start); note.End > 0 {
			w.host.Warn(int64(bytes.Count(start[:note.End-1], newline))+1, note.Message, note.Detail)
		}
	case cause == nil:
	case w.syntax.Format != format.Values:
		w.pending, w.encodingErr = nil, w.refuse(1, lines, fmt.Errorf("%w: %w", format.ErrInvalidLine, cause))
	case w.host != nil:
		w.host.Warn(1, "the lines are stored byte for byte", cause.Error())
	}
	return w.encodingErr
}

// hasDecoded reports whether the line that is unfinished after b has the field "decoded". That can be
// far longer than the record. last is the position of the last newline in b.
func (w *LineWriter) hasDecoded(b []byte, last int) bool {
	if w.syntax.Format != format.JSONL {
		return false
	}
	field, line := []byte(`"decoded":`), b[last+1:]
	if last < 0 {
		line = append(w.pending, b...) // pending keeps its length
	}
	return bytes.Contains(line, field)
}

// Pending reports whether there is an unfinished line.
func (w *LineWriter) Pending() bool { return len(w.pending) > 0 }

// Flush appends an unfinished line as a record.
func (w *LineWriter) Flush() error { return w.FlushContext(context.Background()) }

// FlushContext is like Flush. The context limits how long it waits for a cluster.
func (w *LineWriter) FlushContext(ctx context.Context) error {
	defer w.holdLess(0)
	if len(w.pending) == 0 || w.last.err != nil { // then it isn't a line that the user has written
		w.pending = nil
		return nil
	}
	line := w.pending
	w.pending, w.endsInLine = nil, false
	_, err := w.append(ctx, append(line, '\n'))
	return err
}

// append appends complete lines, the first of which begins with pending. It returns how many bytes of
// lines were stored. If there are only a few lines, they may share a batch with those of other
// writers.
func (w *LineWriter) append(ctx context.Context, lines []byte) (int, error) {
	if !w.encodingChecked {
		if err := w.checkEncoding(lines); err != nil {
			return 0, err
		}
	}
	to, canGather := w.to.(gatherer)
	if few := BatchBytes / 4; !canGather || len(w.pending)+len(lines) > few || w.mayEncode(lines) {
		return w.appendAlone(ctx, lines)
	}
	p := to.producer()
	c, g := p.Env.Config.Load(), &p.gatherings[w.syntax.Format]
	stored, alone := g.add(w.pending, lines, int(min(BatchBytes, c.MaxMessageBytes, c.SegmentBytes)))
	if alone {
		defer g.finish(p, w.syntax.Format)
	}
	if !stored {
		return w.appendAlone(ctx, lines)
	}
	w.pending = w.pending[:0]
	w.lines += int64(bytes.Count(lines, newline))
	return len(lines), nil
}

// mayEncode reports whether lines may need the writer's own encoder. Then they can't share a batch with others.
func (w *LineWriter) mayEncode(lines []byte) bool {
	f := w.syntax.Format
	return f == format.Decoded || f == format.JSONL && bytes.Contains(append(w.pending, lines...), []byte(`"decoded"`)) // pending keeps its length
}

func (w *LineWriter) appendAlone(ctx context.Context, lines []byte) (int, error) {
	e, partitions, err := encodeFor(w.to, &w.syntax, w.pending, lines)
	if input, ok := errors.AsType[*inputError](err); ok {
		return 0, w.refuseInput(input, lines)
	} else if err != nil {
		return 0, err
	}
	defer e.release()
	n, records, err := e.store(ctx, partitions, len(lines))
	if n > 0 {
		w.pending = w.pending[:0]
	}
	for kind, note := range e.warnings {
		if note.End > 0 && note.End <= n && !w.warned[kind] && w.host != nil {
			w.host.Warn(w.lines+int64(bytes.Count(lines[:note.End], newline)), note.Message, note.Detail)
			w.warned[kind] = true
		}
	}
	if w.syntax.Format != format.Values { // blank lines count, too
		records = int64(bytes.Count(lines[:n], newline))
	}
	w.lines += records
	return n, err
}

// refuseInput refuses a request because of an invalid line.
func (w *LineWriter) refuseInput(input *inputError, lines []byte) error {
	err := w.refuse(bytes.Count(lines[:input.end], newline), lines, input.cause)
	if first := bytes.IndexByte(lines, '\n') + 1; len(w.pending) > 0 && input.end == first {
		w.pending = nil // no ending would make it valid
		w.last.expect(lines[:min(first, pieceBytes)], alwaysFails, err)
	}
	return err
}

// refuseUnfinished refuses a request because the line after the given ones is too long.
func (w *LineWriter) refuseUnfinished(before []byte) error {
	w.endsInLine = true
	return w.refuse(bytes.Count(before, newline)+1, before, w.skipped)
}

// refuse returns the error for an invalid line, and passes it to the target. line is its number in
// the current request, which contains the given lines.
func (w *LineWriter) refuse(line int, lines []byte, cause error) error {
	w.last.lines = int64(bytes.Count(lines, newline))
	l := partition.RefusedLine{Format: w.syntax.Format.String(), Line: w.lines + int64(line), From: w.lines + 1, To: w.lines + w.last.lines, Cause: cause.Error()}
	if w.endsInLine {
		l.To++
	}
	w.to.Refuse(l)
	lost := "it was not stored"
	if l.From != l.To {
		lost = fmt.Sprintf("lines %d to %d were not stored", l.From, l.To)
	}
	return fmt.Errorf("append to %s: line %d: %w; %s", w.to.Name(), l.Line, cause, lost)
}
