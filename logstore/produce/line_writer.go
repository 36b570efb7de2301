package produce

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"klogfs/internal/base/usertext"
	"klogfs/logstore/format"
	"klogfs/logstore/partition"
)

// LineWriter appends a record for each line that is written to it. It is not safe for concurrent
// use.
//
// The kernel splits a long write(2) into several requests. If one of them fails, the program only
// learns that fewer bytes were written, and writes the rest again. The LineWriter recognizes this:
// it returns the same error and doesn't count the lines twice.
type LineWriter struct {
	hosted
	to     Target
	format format.Format
	// pending is an unfinished line.
	pending []byte
	trial   trial

	// lines is the number of lines before the current request. refused is the number of lines in the
	// previous request if that was refused.
	lines, refused int64
	// endsInLine is true if the current request ends within a line.
	endsInLine bool
	// afterPiece is true if the previous request may be a part of a longer write(2). If the current
	// one is refused, refusedStart is set to its first bytes.
	afterPiece   bool
	refusedStart []byte

	// skipping is true until the end of a line that is too long, and skipCause says why it is.
	skipping  bool
	skipCause error
	// failed is true if the last write failed. Then pending isn't a line that the user has written.
	failed bool
	// retry is the end of a refused line whose beginning was accepted earlier. If the program writes
	// it again, it isn't a new line, and Write returns retryErr.
	retry    []byte
	retryErr error
	// unheld is the start of the previous request if the host had no memory for it, and unheldErr is the host's error.
	unheld    []byte
	unheldErr error

	// encodingChecked is set after the first line. encodingErr refuses it and all that follows.
	encodingChecked bool
	encodingErr     error
	// warned is set after a warning about a timestamp.
	warned bool
}

const (
	// pieceBytes is less than the size of the requests into which the kernel splits a write(2),
	// except for the last one.
	pieceBytes = 64 << 10
	// startBytes is the size of LineWriter.refusedStart.
	startBytes = 64
)

var newline = []byte("\n")

// NewLineWriter returns a writer that parses lines in the given format.
func NewLineWriter(to Target, f format.Format) *LineWriter { return &LineWriter{to: to, format: f} }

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
	if len(w.retry) > 0 && bytes.HasPrefix(b, w.retry) {
		if errors.Is(w.retryErr, ErrUnconfirmed) {
			w.retry = nil // now the program knows, and may decide to write the lines again
		}
		return 0, w.retryErr
	}
	w.retry = nil
	w.countRefused(b)
	if err := w.checkRepeated(b); err != nil {
		return 0, err
	}
	skipped := 0
	if w.skipping {
		i := bytes.IndexByte(b, '\n')
		if i < 0 {
			return 0, w.refuseUnfinished(nil)
		}
		w.skipping, skipped = false, i+1
		w.lines++
	}
	n, err := w.write(ctx, b[skipped:])
	w.failed = err != nil
	if err != nil && n == 0 {
		w.skipping = w.skipping || skipped > 0 // the program writes the end of the long line again
		if w.afterPiece {
			w.refusedStart = bytes.Clone(b[:min(len(b), startBytes)])
		}
		if w.afterPiece && errors.Is(err, ErrUnconfirmed) { // else the program might store lines twice, unaware
			w.retry, w.retryErr, w.afterPiece = w.refusedStart, err, false
		}
		return 0, err
	}
	w.afterPiece = len(b) >= pieceBytes
	return skipped + n, err
}

// countRefused counts the lines of a refused request, unless b is the same request again.
func (w *LineWriter) countRefused(b []byte) {
	if len(w.refusedStart) == 0 || !bytes.HasPrefix(b, w.refusedStart) {
		w.lines += w.refused
	}
	w.refused, w.refusedStart = 0, nil
}

// checkRepeated refuses a line that has a gap, because the program went on after a request for which there was no
// memory. Bash does so: it still writes the newline.
func (w *LineWriter) checkRepeated(b []byte) error {
	start := w.unheld[:min(len(w.unheld), len(b))]
	if w.unheld = nil; bytes.HasPrefix(b, start) {
		return nil
	}
	w.endsInLine = !bytes.HasSuffix(b, newline)
	w.pending, w.skipping, w.skipCause = nil, w.endsInLine, fmt.Errorf("a part of the line is missing: %w", w.unheldErr)
	return w.refuse(1, b, w.skipCause)
}

func (w *LineWriter) write(ctx context.Context, b []byte) (int, error) {
	last := bytes.LastIndexByte(b, '\n')
	unfinished := len(b) - 1 - last
	if last < 0 {
		unfinished += len(w.pending)
	}
	if cause := w.checkUnfinished(b, last, unfinished); cause != nil {
		w.pending, w.skipping, w.skipCause = nil, true, cause
		err := w.refuseUnfinished(b[:last+1])
		if len(b) >= pieceBytes {
			// The kernel doesn't send the rest of this write(2). The program writes a new line next,
			// or the same bytes again, which the kernel may split at another place.
			w.skipping = false
			w.refused++
			w.retry, w.retryErr = bytes.Clone(b[:min(len(b)/2, pieceBytes)]), err
		}
		return 0, err
	}
	if err := w.hold(max(unfinished, len(w.pending))); err != nil { // as with a full disk, the same write may succeed later
		w.unheld, w.unheldErr = bytes.Clone(b[:min(len(b), startBytes)]), err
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
	most := int(limit.bytes)
	if w.format != format.Values {
		const perByte, names = 6, 4 << 10 // a byte may be written as \u0000
		most = perByte*most + names
	}
	if size > most && (last < 0 && len(w.pending) > most && w.format == format.JSONL || w.hasDecoded(b, last)) {
		most += 2 * format.MaxDecoded // for the key and the value
	}
	if size > most {
		return limit.exceeded("a line")
	}
	if w.format != format.Values || !w.trial.due(&c, size) {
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
	case cause == nil && w.format == format.TSV && w.host != nil:
		w.warnOfSpreadsheet(start)
	case cause == nil:
	case w.format != format.Values:
		w.pending, w.encodingErr = nil, w.refuse(1, lines, fmt.Errorf("%w: %w", format.ErrInvalidLine, cause))
	case w.host != nil:
		w.host.Warn(1, "the lines are stored byte for byte", cause.Error())
	}
	return w.encodingErr
}

// hasDecoded reports whether the line that is unfinished after b has the field "decoded", as records.jsonl writes it. That
// is ignored, but can be far longer than the record. last is the position of the last newline in b.
func (w *LineWriter) hasDecoded(b []byte, last int) bool {
	if w.format != format.JSONL {
		return false
	}
	field, line := []byte(`],"decoded":{`), b[last+1:]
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
	if len(w.pending) == 0 || w.failed {
		w.pending, w.failed = nil, false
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
	p := w.to.Single()
	if few := BatchBytes / 4; p == nil || len(w.pending)+len(lines) > few {
		return w.appendAlone(ctx, lines)
	}
	c, g := p.Env.Config.Load(), &p.gatherings[w.format]
	stored, alone := g.add(w.pending, lines, int(min(BatchBytes, c.MaxMessageBytes, c.SegmentBytes)))
	if alone {
		defer g.finish(p, w.format)
	}
	if !stored {
		return w.appendAlone(ctx, lines)
	}
	w.pending = w.pending[:0]
	w.lines += int64(bytes.Count(lines, newline))
	return len(lines), nil
}

func (w *LineWriter) appendAlone(ctx context.Context, lines []byte) (int, error) {
	e, partitions, err := encodeFor(w.to, w.format, w.pending, lines)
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
	if e.odd.end > 0 && e.odd.end <= n && !w.warned && w.host != nil {
		message, detail := e.odd.warning()
		w.host.Warn(w.lines+int64(bytes.Count(lines[:e.odd.end], newline)), message, detail)
		w.warned = true
	}
	if w.format != format.Values { // blank lines count, too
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
		w.retry, w.retryErr = bytes.Clone(lines[:min(first, pieceBytes)]), err
	}
	return err
}

// refuseUnfinished refuses a request because the line after the given ones is too long.
func (w *LineWriter) refuseUnfinished(before []byte) error {
	w.endsInLine = true
	return w.refuse(bytes.Count(before, newline)+1, before, w.skipCause)
}

// refuse returns the error for an invalid line, and passes it to the target. line is its number in
// the current request, which contains the given lines.
func (w *LineWriter) refuse(line int, lines []byte, cause error) error {
	w.refused = int64(bytes.Count(lines, newline))
	l := partition.RefusedLine{Format: w.format.String(), Line: w.lines + int64(line), From: w.lines + 1, To: w.lines + w.refused, Cause: cause.Error()}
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
